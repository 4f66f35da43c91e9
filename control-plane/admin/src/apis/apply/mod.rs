//! Storing documents as drafts, all or none: what each becomes, every violation, and the operations.

mod answer;
mod identity;
mod properties;
mod prune;
mod rehearsal;
mod shared;
mod subscribed;

use std::{
    cell::OnceCell,
    collections::{BTreeMap, BTreeSet},
};

use serde_json::Value;
use tidegate_model::{
    AssetKind, Notice, Violation,
    document::{ApiDocument, SourceDocument, parse_source, resolve_references, unsupported},
    validate::ListenerClaim,
};
use tidegate_proto::admin::v1::{
    ApplyMode, ApplyRequest, ApplyResult, Deployment, apply_result::Outcome,
};
use tidegate_sealing::SealingKey;
use tidegate_state::{ApiRecord, Op, Resource, ResourceKind, StateReader};

use super::{
    definition::deployed_part,
    deploy::{self, Remarks},
    domains::RestrictedDomains,
    draft::{self, CheckedDraft},
    history::unified,
    render,
};
use crate::{Decision, Fault, applications, assets::NewGroup, etag, lookup, mint};

pub(super) use self::answer::{complete, updated_applications};

/// Files of one request.
const FILES_MAX: usize = 1000;
/// Documents of one request, all files together.
const DOCUMENTS_MAX: usize = 500;
/// Bytes of all drafts and published objects of one request: it must fit one log entry.
const BYTES_MAX: usize = tidegate_state::TXN_BYTES_MAX - (1 << 20);

/// A request whose files were parsed.
#[derive(Debug)]
pub(super) struct Parsed {
    pub environment: String,
    /// Source name and document.
    documents: Vec<(String, SourceDocument)>,
    deploy: bool,
    if_match: String,
    remarks: Remarks,
    dry_run: bool,
    mode: ApplyMode,
    /// Who manages what the documents describe; may be empty.
    managed_by: String,
    /// Whose encrypted properties the documents may hold beside their own; may be empty.
    copied_from: String,
    /// What may be deleted because no document describes it.
    prunable: Option<Vec<String>>,
    /// Seed of the ids that are made.
    seed: String,
    /// Seals properties.
    key: SealingKey,
}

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

/// Parses all files; violations of all files are reported together.
pub(super) fn parse(
    environment: String,
    key: SealingKey,
    request: &ApplyRequest,
    seed: String,
) -> Result<Parsed, Fault> {
    if request.documents.len() > FILES_MAX {
        return Err(Fault::field(
            "documents",
            &format!("at most {FILES_MAX} files"),
        ));
    }
    let remarks = Remarks::parse(&request.label, &request.message)?;
    let prunable = prune::requested(request)?;
    let mut documents = Vec::new();
    let mut violations = Vec::new();
    for (index, file) in request.documents.iter().enumerate() {
        let name = if file.name.is_empty() {
            format!("documents[{index}]")
        } else {
            file.name.chars().take(256).collect()
        };
        match parse_source(&name, &file.content) {
            Ok(found) => documents.extend(found.into_iter().map(|one| (name.clone(), one))),
            Err(found) => violations.extend(found),
        }
    }
    if !violations.is_empty() {
        return Err(Fault::Invalid(violations));
    }
    resolve_references(&mut documents);
    if documents.is_empty() || documents.len() > DOCUMENTS_MAX {
        return Err(Fault::field(
            "documents",
            &format!("1 to {DOCUMENTS_MAX} documents, not {}", documents.len()),
        ));
    }
    let apis = documents
        .iter()
        .filter(|(_, one)| matches!(one, SourceDocument::Api(_)))
        .count();
    if !request.if_match.is_empty() && apis != 1 {
        return Err(Fault::field(
            "if_match",
            "an etag only when exactly one API is applied",
        ));
    }
    Ok(Parsed {
        environment,
        documents,
        deploy: request.deploy,
        if_match: request.if_match.clone(),
        remarks,
        dry_run: request.dry_run,
        mode: request.mode(),
        managed_by: request.managed_by.clone(),
        copied_from: request.copied_from.clone(),
        prunable,
        seed,
        key,
    })
}

impl Parsed {
    /// Holds the listeners of APIs to the domains of this installation.
    pub(super) fn restricted(mut self, domains: &RestrictedDomains) -> Result<Self, Fault> {
        let mut violations = Vec::new();
        for (source, document) in &mut self.documents {
            let SourceDocument::Api(api) = document else {
                continue;
            };
            let (found, notices) = domains.apply(&mut api.canonical);
            api.notices.extend(notices);
            violations.extend(found.into_iter().map(|violation| Violation {
                source: source.clone(),
                ..violation
            }));
        }
        if violations.is_empty() {
            Ok(self)
        } else {
            Err(Fault::Invalid(violations))
        }
    }
}

/// Decides what a parsed request does; the answer says what becomes of each document. A dry run decides the same,
/// and describes the changes.
pub(super) fn decide(state: &dyn StateReader, parsed: &Parsed) -> Result<Decision, Fault> {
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
    let decision = batch.finish()?;
    if parsed.dry_run {
        rehearsal::check(state, &decision)?;
    }
    Ok(decision)
}

struct Batch<'a> {
    state: &'a dyn StateReader,
    parsed: &'a Parsed,
    decision: Decision,
    /// With the position of each document: what is shared is decided first, and answered in its place.
    results: Vec<(usize, ApplyResult)>,
    violations: Vec<Violation>,
    /// What the documents before this one take.
    claims: Vec<ListenerClaim>,
    groups: Vec<NewGroup>,
    assets: BTreeSet<(AssetKind, String)>,
    names: BTreeSet<String>,
    ids: BTreeSet<String>,
    plans: BTreeMap<String, String>,
    /// Ids of the stored APIs by cross id, read when the first document needs them.
    cross_ids: OnceCell<BTreeMap<String, String>>,
    bytes: usize,
}

/// An API document with the API it is about.
struct Wanted {
    stored: Option<Resource<ApiRecord>>,
    before: Option<Value>,
    /// With all ids.
    document: Value,
    started: bool,
    notices: Vec<Notice>,
}

impl Wanted {
    /// What changes, for people: the document, and the state if that changes too.
    fn diff(&self, draft: &CheckedDraft, source: &str) -> String {
        let (before, after) = (self.before.as_ref(), &draft.document);
        let was_started = self.stored.as_ref().map(|stored| stored.value.started);
        match (before, was_started) {
            (Some(before), Some(was_started)) if was_started != self.started => {
                let (before, after) = (stated(before, was_started), stated(after, self.started));
                unified(&before, &after, "stored", source)
            }
            (before, _) => unified(before.unwrap_or(&Value::Null), after, "stored", source),
        }
    }
}

/// A document that says whether its API is started.
fn stated(document: &Value, is_started: bool) -> Value {
    let mut stated = document.clone();
    if let Value::Object(members) = &mut stated {
        let state = if is_started { "started" } else { "stopped" };
        members.insert("state".to_owned(), Value::from(state));
    }
    stated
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
            assets: BTreeSet::new(),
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

    fn push(&mut self, index: usize, source: &str, result: ApplyResult, deploys: Deploys) {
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
        self.results.push(index, result);
    }

    fn add(&mut self, index: usize, source: &str, document: &SourceDocument) -> Result<(), Fault> {
        let seed = format!("{}/{index}", self.parsed.seed);
        match document {
            SourceDocument::Api(api) => self.add_api(index, source, api)?,
            SourceDocument::Asset(asset) => self.add_asset(index, source, asset, &seed)?,
            SourceDocument::Application(application) => {
                let applied = applications::apply(
                    self.state,
                    &mut self.decision,
                    &self.parsed.environment,
                    application,
                    &mint::resource_id("application", &seed),
                )?;
                match applied {
                    Ok(result) => self.push(index, source, result, Deploys::No),
                    Err(violations) => self.violations.extend(violations),
                }
            }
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

    fn add_api(&mut self, index: usize, source: &str, api: &ApiDocument) -> Result<(), Fault> {
        let Some(wanted) = self.identify(index, api)? else {
            return Ok(());
        };
        let (document, started) = (wanted.document.clone(), wanted.started);
        match draft::check(self.groups(), document, started, &self.claims)? {
            Ok(checked) => self.add_draft(index, source, &wanted, &checked),
            Err(violations) => {
                self.violations.extend(violations);
                Ok(())
            }
        }
    }

    /// Finds out which API a document is about and gives it ids; `None` after a violation.
    fn identify(&mut self, index: usize, api: &ApiDocument) -> Result<Option<Wanted>, Fault> {
        let stored = match self.target(api)? {
            Ok(stored) => stored,
            Err(violation) => {
                self.violations.push(violation);
                return Ok(None);
            }
        };
        let seed = format!("{}/{index}", self.parsed.seed);
        let id = match (&stored, &api.id) {
            (Some(stored), _) => stored.value.id.clone(),
            (None, Some(id)) => id.clone(),
            (None, None) => mint::resource_id("api", &seed),
        };
        for (set, member, value) in [
            (&mut self.ids, "id", &id),
            (&mut self.names, "name", &api.name),
        ] {
            if !set.insert(value.clone()) {
                let expected = "an API that no other document of the request describes";
                self.violations
                    .push(Violation::new(member, value, expected));
                return Ok(None);
            }
        }
        let before = stored
            .as_ref()
            .map(|stored| lookup::document(&stored.value))
            .transpose()?;
        self.check_mode(api, stored.as_ref(), before.as_ref())?;
        let (document, remarks) = match self.prepare(api, &id, &seed, before.as_ref())? {
            Ok(prepared) => prepared,
            Err(violations) => {
                self.violations.extend(violations);
                return Ok(None);
            }
        };
        let mut notices = [api.notices.as_slice(), &remarks].concat();
        // Who only creates an API starts it with a call of its own, whatever the document says.
        let creates = self.parsed.mode == ApplyMode::Create;
        let started = match (api.desired_started.filter(|_| !creates), &stored) {
            (Some(started), _) => started,
            (None, Some(stored)) => stored.value.started,
            (None, None) => !creates,
        };
        let same_state = stored
            .as_ref()
            .is_some_and(|stored| stored.value.started == started);
        if before.as_ref() != Some(&document) || !same_state {
            self.check_etag(
                api,
                stored.as_ref(),
                before.as_ref(),
                &document,
                &mut notices,
            )?;
        }
        Ok(Some(Wanted {
            stored,
            before,
            document,
            started,
            notices,
        }))
    }

    fn add_draft(
        &mut self,
        index: usize,
        source: &str,
        wanted: &Wanted,
        checked: &CheckedDraft,
    ) -> Result<(), Fault> {
        let stored = wanted.stored.as_ref();
        let unchanged = wanted.before.as_ref() == Some(&checked.document);
        let id = &checked.record.id;
        self.claims.extend(checked.claims.iter().cloned());
        let plan_ids = checked.record.plan_ids.iter();
        self.plans
            .extend(plan_ids.map(|plan| (plan.clone(), id.clone())));
        self.bytes += checked.record.document.len();
        // A file that lists a plan as closed closes it for good, even if a rollback has closed it already.
        let was_rolled_back =
            stored.is_some_and(|stored| !stored.value.rolled_back_plan_ids.is_empty());
        if !unchanged || was_rolled_back {
            let revision = stored.map_or(0, |stored| stored.revision);
            let environment = &self.parsed.environment;
            draft::put(&mut self.decision, environment, checked, revision);
        }
        let deploys = self.add_deployment(checked, stored, unchanged)?;
        let outcome = match stored {
            None => Outcome::Created,
            Some(stored) if unchanged && stored.value.started == checked.record.started => {
                Outcome::Unchanged
            }
            Some(_) => Outcome::Updated,
        };
        let diff = match self.parsed.dry_run {
            true => wanted.diff(checked, source),
            false => String::new(),
        };
        let notices = wanted.notices.iter().chain(&checked.notices);
        // Equal documents may be written in another order: what counts is what is stored.
        let kept = stored.filter(|_| unchanged).map(|stored| &stored.value);
        let result = ApplyResult {
            kind: "Api".to_owned(),
            name: checked.record.name.clone(),
            id: id.clone(),
            outcome: outcome.into(),
            etag: etag::of_api(kept.unwrap_or(&checked.record), checked.record.started),
            notices: notices.map(render::notice).collect(),
            diff,
            ..ApplyResult::default()
        };
        self.push(index, source, result, deploys);
        Ok(())
    }

    /// Adds what changes on edges: a deployment if one is asked for and there is something new to
    /// deploy, and the state if the document wants another one.
    fn add_deployment(
        &mut self,
        draft: &CheckedDraft,
        stored: Option<&Resource<ApiRecord>>,
        unchanged: bool,
    ) -> Result<Deploys, Fault> {
        let environment = &self.parsed.environment;
        let record = &draft.record;
        let live = lookup::live_object(self.state, environment, &record.id)?;
        let number = stored.map_or(0, |stored| stored.value.deployed_number);
        let definition = deployed_part(&draft.document);
        let same = live
            .as_ref()
            .is_some_and(|live| live.definition == definition)
            && self.runs_same_groups(&definition, live.as_ref())?;
        let deploys = match (self.parsed.deploy, same) {
            (false, true) => Deploys::No,
            (false, false) => Deploys::Later,
            (true, true) => Deploys::Already(number),
            (true, false) => Deploys::Now(number + 1),
        };
        let deploys_now = matches!(deploys, Deploys::Now(_));
        let stored_differs =
            unchanged && stored.is_some_and(|stored| stored.value.started != record.started);
        let live_differs = live
            .as_ref()
            .is_some_and(|live| live.started != record.started);
        let mut ops: Vec<Op> = Vec::new();
        if stored_differs || (live_differs && !deploys_now) {
            ops.push(deploy::state_change(environment, &record.id, live, record.started)?.into());
        }
        if deploys_now {
            let remarks = &self.parsed.remarks;
            match deploy::deployment(self.groups(), record, &draft.document, number + 1, remarks)? {
                Err(violations) => self.violations.extend(violations),
                Ok(deployed) => {
                    self.bytes += deployed.object.len();
                    ops.push(deployed.into());
                }
            }
        }
        if let Some(stored) = stored.filter(|_| unchanged && !ops.is_empty()) {
            let kind = ResourceKind::Api;
            self.decision
                .relies_on(kind, environment, &record.id, stored.revision);
        }
        self.decision.ops.extend(ops);
        Ok(deploys)
    }
}
