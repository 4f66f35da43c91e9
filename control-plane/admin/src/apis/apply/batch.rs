//! Decides the operations for all documents of one apply request.

use std::{
    cell::OnceCell,
    collections::{BTreeMap, BTreeSet},
};

use tidegate_model::{
    Violation,
    document::{SourceDocument, unsupported},
    validate::ListenerClaim,
};
use tidegate_proto::admin::v1::{ApplyResult, Deployment, apply_result::Outcome};
use tidegate_state::{Applications, StateReader};

use super::{answer, rehearsal, request::Parsed, resources::Pending};
use crate::{
    Decision, Fault,
    apis::render,
    assets::{NewGroup, group_of},
    lookup,
};

/// Bytes of all drafts and published objects of one request: it must fit one log entry.
const BYTES_MAX: usize = tidegate_state::TXN_BYTES_MAX - (1 << 20);

/// Whether a document is deployed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Deploys {
    /// Nothing that is deployed, or nothing new.
    No,
    /// Not asked for, and edges run something else.
    Later,
    /// Under this number, the next.
    Now(u64),
    /// The live deployment already holds exactly this.
    Already(u64),
}

impl Deploys {
    fn number(self) -> Option<u64> {
        match self {
            Self::No | Self::Later => None,
            Self::Already(number) | Self::Now(number) => Some(number),
        }
    }
}

/// Decides what a parsed request does; the answer says what becomes of each document. A dry run decides the same,
/// and describes the changes.
pub(in crate::apis) fn decide(state: &dyn StateReader, parsed: &Parsed) -> Result<Decision, Fault> {
    lookup::environment(state, &parsed.environment)?;
    let mut batch = Batch::new(state, parsed);
    batch.prune_apis()?;
    let left = rehearsal::after(state, &batch.decision)?;
    let mut batch = Batch {
        state: &left,
        ..batch
    };
    let documents = || parsed.documents.iter().enumerate();
    // What APIs share comes first, whatever the order of the files: APIs may name it.
    let (shared, others): (Vec<_>, Vec<_>) =
        documents().partition(|(_, (_, one))| matches!(one, SourceDocument::Asset(_)));
    for (index, (source, document)) in shared.into_iter().chain(others) {
        let before = batch.violations.len();
        batch.add(index, source, document)?;
        for violation in batch.violations.iter_mut().skip(before) {
            if violation.source.is_empty() {
                violation.source.clone_from(source);
            }
        }
    }
    batch.prune_assets()?;
    batch.add_subscriptions(state)?;
    batch.add_plain(state)?;
    let decision = batch.finish()?;
    if parsed.dry_run {
        rehearsal::check(state, &decision)?;
    }
    Ok(decision)
}

pub(super) struct Batch<'a> {
    pub(super) state: &'a dyn StateReader,
    pub(super) parsed: &'a Parsed,
    pub(super) decision: Decision,
    /// With the position of each document: what is shared is decided first, and answered in its place.
    pub(super) results: Vec<(usize, ApplyResult)>,
    pub(super) violations: Vec<Violation>,
    /// What the documents before this one take.
    pub(super) claims: Vec<ListenerClaim>,
    pub(super) groups: Vec<NewGroup>,
    /// Kind and id of the resources that documents describe, other than APIs.
    pub(super) described: BTreeSet<(&'static str, String)>,
    pub(super) pending: Vec<Pending>,
    pub(super) names: BTreeSet<String>,
    pub(super) ids: BTreeSet<String>,
    pub(super) plans: BTreeMap<String, String>,
    /// Ids of the stored APIs by cross id, read when the first document needs them.
    pub(super) cross_ids: OnceCell<BTreeMap<String, String>>,
    pub(super) bytes: usize,
}

impl<'a> Batch<'a> {
    fn new(state: &'a dyn StateReader, parsed: &'a Parsed) -> Self {
        Self {
            state,
            parsed,
            decision: Decision::default(),
            results: Vec::new(),
            violations: Vec::new(),
            claims: Vec::new(),
            groups: Vec::new(),
            described: BTreeSet::new(),
            pending: Vec::new(),
            names: BTreeSet::new(),
            ids: BTreeSet::new(),
            plans: BTreeMap::new(),
            cross_ids: OnceCell::new(),
            bytes: 0,
        }
    }

    fn finish(mut self) -> Result<Decision, Fault> {
        if !self.violations.is_empty() {
            return Err(Fault::Invalid(self.violations));
        }
        self.results.sort_by_key(|(index, _)| *index);
        let results = self.results.into_iter().map(|(_, result)| result);
        let answer = answer::encode(results.collect());
        // What a dry run says is not stored.
        let bytes = match self.parsed.dry_run {
            true => self.bytes,
            false => self.bytes + answer.len(),
        };
        if bytes > BYTES_MAX {
            let expected = format!("at most {BYTES_MAX} bytes in one request, not {bytes}");
            return Err(Fault::field("documents", &expected));
        }
        Ok(Decision {
            answer,
            ..self.decision
        })
    }

    pub(super) fn push(
        &mut self,
        index: usize,
        source: &str,
        result: ApplyResult,
        deploys: Deploys,
    ) {
        let remarks = &self.parsed.remarks;
        let deployment = deploys.number().map(|number| Deployment {
            api_id: result.id.clone(),
            number,
            label: remarks.label.clone(),
            message: remarks.message.clone(),
            ..Deployment::default()
        });
        let result = ApplyResult {
            source: source.to_owned(),
            deployment,
            awaits_deployment: deploys == Deploys::Later,
            ..result
        };
        self.results.push((index, result));
    }

    fn add(&mut self, index: usize, source: &str, document: &SourceDocument) -> Result<(), Fault> {
        match document {
            SourceDocument::Api(api) => self.add_api(index, source, api)?,
            SourceDocument::Asset(asset) => {
                let applied = self.add_resource(index, source, asset.kind, asset)?;
                self.groups.extend(applied.and_then(group_of));
            }
            SourceDocument::Application(application) => {
                self.add_resource(index, source, Applications, application)?;
            }
            SourceDocument::Manifest(manifest) => self.add_manifest(index, source, manifest),
            // A resource stands in the APIs that refer to it; subscriptions are decided last.
            SourceDocument::Resource(_) | SourceDocument::Subscription(_) => {}
            SourceDocument::LeftOut { kind, name, notice } => {
                let result = ApplyResult {
                    kind: kind.clone(),
                    name: name.clone(),
                    outcome: Outcome::Unchanged.into(),
                    notices: vec![render::notice(notice)],
                    ..ApplyResult::default()
                };
                self.push(index, source, result, Deploys::No);
            }
            SourceDocument::Unsupported { kind, name } => {
                self.violations.push(unsupported(kind, name));
            }
        }
        Ok(())
    }
}
