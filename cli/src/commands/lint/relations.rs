//! Checks a document against the others that are linted with it.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::Value;
use tidegate_check::{SharedFlows, check_expanded};
use tidegate_model::{
    Api, Asset, ListenerClaim, Notice, NoticeCode, Violation,
    asset::{Organization, SharedPolicyGroup},
    document::{ApiDocument, SourceDocument, entry_key},
    listener_claims,
    page::{PAGE, Page, PageType},
};

use super::document::Findings;

const UNIQUE: &str =
    "one that no other document has; check the files of each environment separately";

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct PlanWithTerms<'a> {
    general_conditions: &'a str,
    #[serde(default)]
    status: Value,
}

#[derive(Deserialize)]
struct EmbeddedPage<'a> {
    #[serde(default)]
    id: Value,
    published: bool,
    #[serde(rename = "type")]
    kind: &'a str,
}

/// What the documents refer to, and what those checked so far have taken.
#[derive(Default)]
pub(super) struct Relations<'a> {
    /// By ID and by cross ID.
    groups: BTreeMap<String, SharedPolicyGroup>,
    organization: Option<Organization>,
    /// The published Markdown pages.
    terms: Vec<Page>,
    /// The file of each kind, field and value that identifies a resource.
    identities: BTreeMap<[&'a str; 3], &'a str>,
    routes: Vec<ListenerClaim>,
}

impl<'a> Relations<'a> {
    /// Skips invalid documents, which are reported by themselves.
    pub(super) fn of(documents: &[(String, SourceDocument)]) -> Self {
        let mut all = Self::default();
        for (_, document) in documents {
            match document {
                SourceDocument::Asset(asset) => {
                    match Asset::from_canonical(asset.kind, &asset.canonical) {
                        Ok(Asset::SharedPolicyGroup(group)) => {
                            let references = [&group.cross_id, &group.id]
                                .into_iter()
                                .filter(|id| !id.is_empty());
                            all.groups
                                .extend(references.map(|id| (id.clone(), group.clone())));
                        }
                        Ok(Asset::Organization(organization)) => {
                            all.organization = Some(organization)
                        }
                        Ok(Asset::Dictionary(_)) | Err(_) => {}
                    }
                }
                SourceDocument::Manifest(manifest) if manifest.kind == PAGE.manifest_kind() => {
                    let page = PAGE
                        .read(manifest)
                        .and_then(|page| Page::read(&page.canonical))
                        .ok();
                    all.terms.extend(
                        page.filter(|page| page.published && page.kind == PageType::Markdown),
                    );
                }
                _ => {}
            }
        }
        all
    }

    pub(super) fn check(
        &mut self,
        source: &'a str,
        document: &'a SourceDocument,
        found: &mut Findings,
    ) {
        let duplicate = self.duplicate(source, document);
        let is_unique = duplicate.is_none();
        found.undeployable.extend(duplicate);
        if let SourceDocument::Api(document) = document
            && let Ok(api) = Api::from_canonical(&document.canonical)
        {
            let flows = SharedFlows {
                groups: &self.groups,
                organization: self.organization.as_ref(),
            };
            let shared = check_expanded(&api, flows).shared;
            found.undeployable.extend(shared.undeployable);
            found.notices.extend(shared.notices);
            found.notices.extend(self.missing_terms(document));
            if is_unique {
                found.undeployable.extend(self.taken_route(&api));
            }
        }
    }

    fn duplicate(&mut self, source: &'a str, document: &'a SourceDocument) -> Option<Violation> {
        let id = match document {
            SourceDocument::Api(api) => api.id.as_deref(),
            SourceDocument::Asset(asset) => asset.id.as_deref(),
            _ => return None,
        };
        let (kind, name) = document.kind_and_name();
        [("name", Some(name)), ("id", id)]
            .into_iter()
            .find_map(|(field, value)| {
                let other = self.identities.insert([kind, field, value?], source)?;
                let message = format!("a document in {other} has the same {field}");
                Some(Violation::with_reason(field, &message, UNIQUE))
            })
    }

    fn taken_route(&mut self, api: &Api) -> Option<Violation> {
        let own = listener_claims(api);
        let message = own.iter().find_map(|claim| {
            let other = self
                .routes
                .iter()
                .find(|other| other.conflicts_with(claim))?;
            Some(format!(
                "{claim} overlaps {other} of the API {:?}",
                other.api_name
            ))
        });
        self.routes.extend(own);
        Some(Violation::with_reason("listeners", &message?, UNIQUE))
    }

    fn missing_terms(&self, api: &ApiDocument) -> Vec<Notice> {
        let plans = api.canonical["plans"].as_array().into_iter().flatten();
        let notices = plans.enumerate().filter_map(|(index, plan)| {
            let plan = PlanWithTerms::deserialize(plan).ok()?;
            let page = plan.general_conditions;
            (!page.is_empty() && plan.status != "closed" && !self.has_terms(api, page)).then(|| {
                let message =
                    format!("{page:?} is not a published Markdown page of the API in these files");
                Notice::new(
                    NoticeCode::NoTerms,
                    format!("plans[{index}].generalConditions"),
                    message,
                )
                .with_remedy("Name such a page, and check its file together with the API.")
            })
        });
        notices.collect()
    }

    fn has_terms(&self, api: &ApiDocument, reference: &str) -> bool {
        let is_embedded = |entry: &Value| {
            entry.is_object()
                && EmbeddedPage::deserialize(entry).is_ok_and(|page| {
                    (page.id == reference || entry_key(entry).is_some_and(|key| key == reference))
                        && page.published
                        && page.kind.eq_ignore_ascii_case("markdown")
                })
        };
        let is_separate = |page: &Page| {
            (page.id == reference || page.name == reference)
                && (page.api.as_str() == api.name || Some(page.api.as_str()) == api.id.as_deref())
        };
        let mut embedded = api.canonical["pages"].as_array().into_iter().flatten();
        embedded.any(is_embedded) || self.terms.iter().any(is_separate)
    }
}
