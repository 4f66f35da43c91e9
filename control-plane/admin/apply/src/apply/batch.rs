//! Prepares the operations for all documents of one apply request.

use std::collections::{BTreeMap, BTreeSet};

use tidegate_control_admin_apis::assets::{Assets, NewGroup, group_of};
use tidegate_control_admin_core::{
    AdminError, PreparedWrite, dry_run, lookup, render, resource::DeployOutcome,
};
use tidegate_control_rights::Principal;
use tidegate_model::{
    Violation,
    document::{SourceDocument, SubscriptionDocument, unsupported},
};
use tidegate_proto::admin::v1::{ApplyResult, Deployment, apply_result::Outcome};
use tidegate_state::{ApiId, ApplicationId, ApplicationRecord, PlanId, StateReader, query};

use super::{
    claims::Claims,
    contents::{Contents, Rejected},
    request::{Extent, ParsedApply},
    resources::Pending,
    response,
};

/// Maximum total size of the drafts and published objects of a request, which must fit into one log
/// entry.
const BYTES_MAX: usize = tidegate_state::TXN_BYTES_MAX - (1 << 20);

/// Maximum number of times that a request is prepared, each without more of its pages and files.
const ATTEMPTS_MAX: usize = 4;

/// Prepares a parsed request. The response data holds the result of each document. A dry run does
/// the same and adds diffs.
pub fn prepare(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    parsed: &ParsedApply,
) -> Result<PreparedWrite, AdminError> {
    let mut rejected = Rejected::new();
    // One attempt finds the files that cannot be stored, and one the pages.
    for _ in 0..ATTEMPTS_MAX {
        match attempt(state, principal, parsed, &rejected)? {
            Ok(mut write) => {
                if parsed.is_read_only() {
                    write.impact.assumed.append(&mut write.ops);
                }
                return Ok(write);
            }
            Err(more) => rejected.extend(more),
        }
    }
    Err(AdminError::field(
        "documents",
        "pages and media that fit together",
    ))
}

/// Prepares the request without the `rejected` pages and files. Returns those that turn out to be rejected too.
fn attempt(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    parsed: &ParsedApply,
    rejected: &Rejected,
) -> Result<Result<PreparedWrite, Rejected>, AdminError> {
    let mut batch = Batch::new(state, principal, parsed, rejected);
    if parsed.extent == Extent::PrunedApis {
        batch.prune_apis()?;
        return batch.finish().map(Ok);
    }
    // APIs may refer to the groups and roles of the same request.
    batch.add_global(state)?;
    batch.add_users(state)?;
    batch.prune_apis()?;
    batch.prune_replaced_apis()?;
    let pruned = dry_run::after(state, &batch.write)?;
    // The request may have created it.
    if batch.violations.is_empty() {
        lookup::environment(&pruned, &parsed.environment)?;
    } else if query::environment(&pruned, &parsed.environment)?.is_none() {
        return Err(AdminError::Invalid(batch.violations));
    }
    let mut batch = Batch {
        state: &pruned,
        ..batch
    };
    let documents = || parsed.documents.iter().enumerate();
    // Assets come first, whatever the file order, because APIs may refer to them.
    let (asset_documents, others): (Vec<_>, Vec<_>) =
        documents().partition(|(_, (_, one))| matches!(one, SourceDocument::Asset(_)));
    for (index, (source, document)) in asset_documents.into_iter().chain(others) {
        let before = batch.violations.len();
        batch.add(index, source, document)?;
        for violation in batch.violations.iter_mut().skip(before) {
            if violation.source.is_empty() {
                parsed.lines.locate_violation(source, document, violation);
            }
        }
    }
    batch.explain_held_paths();
    batch.check_applications()?;
    batch.check_removed_plans()?;
    batch.prune_assets()?;
    batch.add_subscriptions(state)?;
    batch.prune_subscriptions(state)?;
    batch.add_media(state)?;
    batch.add_plain(state)?;
    if !batch.newly_rejected.is_empty() {
        return Ok(Err(batch.newly_rejected));
    }
    let member_targets = batch.add_members(state)?;
    batch.prune_members(state, &member_targets)?;
    batch.report_terms(state)?;
    batch.report_managers(state)?;
    batch.name_denied_document(state)?;
    let write = batch.finish()?;
    if parsed.dry_run && parsed.extent == Extent::Atomic {
        dry_run::check(state, &write)?;
    } else if parsed.dry_run {
        dry_run::after(state, &write)?;
    }
    Ok(Ok(write))
}

pub(super) struct Batch<'a> {
    pub(super) state: &'a dyn StateReader,
    /// The caller's rights before the request.
    pub(super) principal: &'a Principal<'a>,
    pub(super) parsed: &'a ParsedApply,
    pub(super) write: PreparedWrite,
    /// Results with their document index: assets are processed first, but reported in document
    /// order.
    pub(super) results: Vec<(usize, ApplyResult)>,
    pub(super) violations: Vec<Violation>,
    /// Claims of the preceding documents.
    pub(super) claims: Claims,
    /// The positions of the violations about a stored API's path, with the ID of that API.
    pub(super) held_paths: Vec<(usize, String)>,
    /// The described applications, with the index of the last document of each.
    pub(super) applications: BTreeMap<ApplicationId, (usize, ApplicationRecord)>,
    /// The subscription documents, by what they call their application.
    pub(super) subscriptions: BTreeMap<&'a str, Vec<&'a SubscriptionDocument>>,
    pub(super) groups: Vec<NewGroup>,
    /// Kind and ID of the non-API resources that the request's documents describe.
    pub(super) described: BTreeSet<(&'static str, String)>,
    pub(super) pending: Vec<Pending>,
    /// The pages and files of the API documents.
    pub(super) contents: Vec<Contents>,
    /// The IDs of those pages.
    pub(super) page_ids: BTreeSet<String>,
    /// How many operations they may still add.
    pub(super) content_ops_left: usize,
    /// Those that earlier attempts could not store.
    pub(super) rejected: &'a Rejected,
    pub(super) newly_rejected: Rejected,
    pub(super) names: BTreeSet<String>,
    pub(super) ids: BTreeSet<String>,
    pub(super) plans: BTreeMap<PlanId, ApiId>,
    pub(super) bytes: usize,
}

impl<'a> Batch<'a> {
    fn new(
        state: &'a dyn StateReader,
        principal: &'a Principal<'a>,
        parsed: &'a ParsedApply,
        rejected: &'a Rejected,
    ) -> Self {
        let mut subscriptions = BTreeMap::<&str, Vec<&SubscriptionDocument>>::new();
        for (_, document) in &parsed.documents {
            if let SourceDocument::Subscription(one) = document {
                subscriptions
                    .entry(one.application.name.as_str())
                    .or_default()
                    .push(one);
            }
        }
        Self {
            state,
            principal,
            parsed,
            write: PreparedWrite::default(),
            results: Vec::new(),
            violations: Vec::new(),
            claims: Claims::default(),
            held_paths: Vec::new(),
            applications: BTreeMap::new(),
            subscriptions,
            groups: Vec::new(),
            described: BTreeSet::new(),
            pending: Vec::new(),
            contents: Vec::new(),
            page_ids: BTreeSet::new(),
            content_ops_left: 0,
            rejected,
            newly_rejected: Rejected::new(),
            names: BTreeSet::new(),
            ids: BTreeSet::new(),
            plans: BTreeMap::new(),
            bytes: 0,
        }
    }

    fn finish(mut self) -> Result<PreparedWrite, AdminError> {
        if !self.violations.is_empty() {
            return Err(AdminError::Invalid(self.violations));
        }
        self.scope_impact()?;
        self.compare_with_live()?;
        self.results.sort_by_key(|(index, _)| *index);
        let results = self.results.into_iter().map(|(_, result)| result);
        let response = response::encode(results.collect());
        // The response of a dry run is not stored.
        let bytes = if self.parsed.dry_run {
            self.bytes
        } else {
            self.bytes + response.len()
        };
        if bytes > BYTES_MAX && self.parsed.extent == Extent::Atomic {
            let expected = format!(
                "at most {BYTES_MAX} bytes in one request, not {bytes}; `--batch` takes more, in several transactions"
            );
            return Err(AdminError::field("documents", &expected));
        }
        Ok(PreparedWrite {
            response,
            ..self.write
        })
    }

    pub(super) fn push(
        &mut self,
        index: usize,
        source: &str,
        result: ApplyResult,
        deploys: DeployOutcome,
    ) {
        let annotation = &self.parsed.annotation;
        let deployment = deploys.number().map(|number| Deployment {
            api_id: result.id.clone(),
            number,
            label: annotation.label.clone(),
            message: annotation.message.clone(),
            ..Deployment::default()
        });
        let result = ApplyResult {
            source: source.to_owned(),
            deployment,
            awaits_deployment: deploys == DeployOutcome::Pending,
            ..result
        };
        self.results.push((index, result));
    }

    fn add(
        &mut self,
        index: usize,
        source: &str,
        document: &SourceDocument,
    ) -> Result<(), AdminError> {
        match document {
            SourceDocument::Api(api) => self.add_api(index, source, api)?,
            SourceDocument::Asset(asset) => {
                let applied = self.add_resource(index, source, Assets(asset.kind), asset)?;
                self.groups.extend(applied.and_then(group_of));
            }
            SourceDocument::Application(application) => {
                self.add_application(index, source, application)?;
            }
            // Resources are inlined into the APIs that refer to them; the others have their own steps.
            SourceDocument::Resource(_)
            | SourceDocument::Subscription(_)
            | SourceDocument::Manifest(_) => {}
            SourceDocument::LeftOut { kind, name, notice } => {
                let result = ApplyResult {
                    kind: kind.clone(),
                    name: name.clone(),
                    outcome: Outcome::Unchanged.into(),
                    notices: vec![render::notice(notice)],
                    ..ApplyResult::default()
                };
                self.push(index, source, result, DeployOutcome::Skipped);
            }
            SourceDocument::Unsupported { kind, name } => {
                self.violations.push(unsupported(kind, name));
            }
        }
        Ok(())
    }
}
