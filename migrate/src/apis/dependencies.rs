//! Finds the assets without which an API must not run.

use std::collections::BTreeMap;

use serde_json::Value;
use tidegate_check::{
    DictionaryPath, DictionaryRead, SharedFlows, Verdict, check_expanded, dictionary_reads,
};
use tidegate_migration_item::{ItemKey, ItemKind, WAITS_FOR_ASSET};
use tidegate_model::{
    Api, Asset, NoticeCode,
    asset::{DictionarySource, SharedPolicyGroup},
    deployed_part::deployed_part,
};

use super::findings::Findings;
use crate::source::Unread;

/// The code of the finding that a step names a shared policy group which Gravitee does not run.
pub(crate) const MISSING_GROUP: &str = "missing-shared-group";

/// An asset, as APIs see it.
pub(super) struct Dependency {
    key: ItemKey,
    name: String,
    /// Whether Gravitee runs it, or may do so.
    is_running: bool,
    reads: Vec<DictionaryPath>,
    /// The version that is deployed here.
    pub asset: Option<Asset>,
}

impl Dependency {
    /// `running` is the document that Gravitee runs.
    pub(super) fn new(key: ItemKey, name: &str, running: Option<&Value>) -> Self {
        Self {
            key,
            name: name.to_owned(),
            is_running: running.is_some(),
            reads: running.map(DictionaryPath::in_document).unwrap_or_default(),
            asset: None,
        }
    }

    fn require(&self, path: &str, findings: &mut Findings<'_>) {
        findings.needs.insert(self.key.clone());
        if self.asset.is_none() {
            let message = format!(
                "it runs only while the {} {:?} runs here as in Gravitee: see to that first, and run again",
                self.key.kind, self.name
            );
            findings.needs_work(WAITS_FOR_ASSET, path, &message);
        }
    }
}

/// All assets, by the names that definitions use for them.
#[derive(Default)]
pub(super) struct Dependencies {
    dictionaries: Vec<([DictionaryRead; 1], Dependency)>,
    /// Their keys are unknown.
    unread_dictionaries: Vec<Dependency>,
    groups: BTreeMap<String, Dependency>,
    has_unread_groups: bool,
    deployed_groups: BTreeMap<String, SharedPolicyGroup>,
    organization: Option<Dependency>,
}

impl Dependencies {
    /// Starts with the assets that could not be read. A node itself rejects an API whose shared policy group it lacks.
    pub(super) fn new(unread: &[Unread]) -> Self {
        let mut all = Self::default();
        for one in unread {
            let id = one.id.as_deref().unwrap_or("(unread)");
            let dependency = || Dependency::new(ItemKey::new(one.kind, id), id, None);
            match one.kind {
                ItemKind::Dictionary => all.unread_dictionaries.push(dependency()),
                ItemKind::Organization => all.organization = Some(dependency()),
                ItemKind::SharedPolicyGroup => all.has_unread_groups = true,
                _ => {}
            }
        }
        all
    }

    pub(super) fn add_dictionary(&mut self, key: &str, dictionary: Dependency) {
        let read = DictionaryRead {
            dictionary: key.to_owned(),
            entry: None,
        };
        self.dictionaries.push(([read], dictionary));
    }

    pub(super) fn add_group(&mut self, reference: &str, group: Dependency) {
        if let Some(Asset::SharedPolicyGroup(deployed)) = &group.asset {
            self.deployed_groups
                .insert(reference.to_owned(), deployed.clone());
        }
        self.groups.insert(reference.to_owned(), group);
    }

    pub(super) fn set_organization(&mut self, organization: Dependency) {
        self.organization = Some(organization);
    }

    /// Returns whether Gravitee certainly has no such group. Groups are read after APIs, so it is not a new one.
    pub(super) fn is_deleted_group(&self, reference: &str) -> bool {
        !self.has_unread_groups
            && !reference.is_empty()
            && !self.groups.contains_key(reference)
            && self.groups.values().all(|group| group.key.id != reference)
    }

    /// Checks the steps that the assets add to an API.
    pub(super) fn check(&self, api: &Api) -> Verdict {
        let organization = match self
            .organization
            .as_ref()
            .and_then(|one| one.asset.as_ref())
        {
            Some(Asset::Organization(organization)) => Some(organization),
            _ => None,
        };
        check_expanded(
            api,
            SharedFlows {
                groups: &self.deployed_groups,
                organization,
            },
        )
        .shared
    }

    /// Adds the assets that the valid definition `deployed` uses to its needs.
    pub(super) fn require(&self, deployed: &Value, findings: &mut Findings<'_>) {
        let definition = deployed_part(deployed);
        let Ok(api) = Api::from_canonical(&definition) else {
            return;
        };
        let own = DictionaryPath::in_document(&definition);
        let mut reads = Vec::from_iter(&own);
        if let Some(organization) = &self.organization
            && api.runs_organization_flows()
        {
            organization.require("", findings);
            reads.extend(&organization.reads);
        }
        for (path, step) in api.enabled_steps() {
            let Some(reference) = step.shared_policy_group() else {
                continue;
            };
            if let Some(group) = self.groups.get(reference).filter(|group| group.is_running) {
                group.require(&path, findings);
                reads.extend(&group.reads);
            } else if self.has_unread_groups && !self.groups.contains_key(reference) {
                let message = format!(
                    "it needs the shared policy group {reference:?}, which was not read: run again"
                );
                findings.needs_work(WAITS_FOR_ASSET, &path, &message);
            } else {
                let name = self
                    .groups
                    .get(reference)
                    .map_or(reference, |group| group.name.as_str());
                let message = format!(
                    "Gravitee skips this step, because the shared policy group {name:?} is not deployed. Here the step still runs if the group has moved earlier, and otherwise the API is a stopped draft: deploy the group or remove the step"
                );
                findings.needs_work(MISSING_GROUP, &path, &message);
            }
        }
        self.report_missing_entries(deployed, findings);
        reads.sort();
        reads.dedup();
        for read in reads {
            self.require_dictionaries(read, findings);
        }
    }

    fn report_missing_entries(&self, deployed: &Value, findings: &mut Findings<'_>) {
        for (read, path) in dictionary_reads(deployed) {
            let found = self
                .dictionaries
                .iter()
                .find(|([key], one)| one.is_running && key.dictionary == read.dictionary);
            let is_missing = match (found.map(|(_, one)| &one.asset), &read.entry) {
                (None, None) => self.unread_dictionaries.is_empty(),
                (Some(Some(Asset::Dictionary(dictionary))), Some(entry)) => {
                    matches!(&dictionary.source, DictionarySource::Manual(all) if !all.contains_key(entry))
                }
                _ => false,
            };
            if is_missing {
                let message = format!(
                    "{read} is not deployed in Gravitee, so the expression may fail: deploy it, or correct the expression"
                );
                findings.differs(NoticeCode::MissingDictionary.as_str(), &path, &message);
            }
        }
    }

    /// An optional read counts too: a missing list of blocked callers would block none.
    fn require_dictionaries(&self, read: &DictionaryPath, findings: &mut Findings<'_>) {
        let mut is_known = false;
        for (_, dictionary) in self
            .dictionaries
            .iter()
            .filter(|(key, _)| read.reaches(key))
        {
            is_known = true;
            if dictionary.is_running {
                dictionary.require("", findings);
            }
        }
        // Only a read with a computed key reaches a dictionary without one.
        let is_computed = read.reaches(&[DictionaryRead {
            dictionary: String::new(),
            entry: None,
        }]);
        if !is_known || is_computed {
            for dictionary in &self.unread_dictionaries {
                dictionary.require("", findings);
            }
        }
    }
}
