//! Adds one API document to a batch: its draft and its deployment.

use serde_json::Value;
use tidegate_control_admin_apis::{apis, apis::CheckedDraft, deployments, isolation};
use tidegate_control_admin_core::{
    AdminError, diff::masked_diff, etag, lookup, mint, render, resource::DeployOutcome,
};
use tidegate_control_rights::Target;
use tidegate_model::{
    Edition, Kind, Notice, Violation,
    access::{Action, Permission},
    deployed_part::deployed_part,
    document::ApiDocument,
};
use tidegate_proto::admin::v1::{ApplyMode, ApplyResult, apply_result::Outcome};
use tidegate_state::{ApiId, ApiRecord, Op, Resource, ResourceKind, RolloutSubject, op::Deploy};

use super::{batch::Batch, exclusions::unknown_groups, members::Import, request::Extent};

/// The desired state of an API, with its stored version.
struct DesiredApi {
    stored: Option<Resource<ApiRecord>>,
    before: Option<Value>,
    /// The document, with all IDs assigned.
    document: Value,
    started: bool,
    members: Import,
    notices: Vec<Notice>,
}

impl DesiredApi {
    /// Returns a readable diff of the document, including the started state if that changes.
    fn diff(&self, draft: &CheckedDraft, source: &str) -> String {
        let (before, after) = (self.before.as_ref(), &draft.document);
        let was_started = self.stored.as_ref().map(|stored| stored.value.started);
        match (before, was_started) {
            (Some(before), Some(was_started)) if was_started != self.started => {
                let (before, after) = (
                    with_state(before, was_started),
                    with_state(after, self.started),
                );
                masked_diff(Kind::Api, &before, &after, "stored", source)
            }
            (before, _) => masked_diff(
                Kind::Api,
                before.unwrap_or(&Value::Null),
                after,
                "stored",
                source,
            ),
        }
    }
}

/// Returns the document with a `state` field.
pub(super) fn with_state(document: &Value, is_started: bool) -> Value {
    let mut with_state = document.clone();
    if let Value::Object(fields) = &mut with_state {
        let state = if is_started { "started" } else { "stopped" };
        fields.insert("state".to_owned(), Value::from(state));
    }
    with_state
}

impl<'a> Batch<'a> {
    pub(super) fn add_api(
        &mut self,
        index: usize,
        source: &str,
        api: &ApiDocument,
    ) -> Result<(), AdminError> {
        let Some(desired) = self.identify(index, api)? else {
            return Ok(());
        };
        let (document, started) = (desired.document.clone(), desired.started);
        let claims = match self.parsed.extent {
            Extent::Unlimited => self.claims.competing_with(&document),
            // One transaction also has a limit on all its claims together.
            Extent::Atomic | Extent::PrunedApis => self.claims.all(),
        };
        match apis::check(self.groups(), self.principal, document, started, &claims)? {
            Ok(checked) => self.add_draft(index, source, &desired, &checked),
            Err(violations) => self.reject_api(&desired.document, violations),
        }
    }

    /// Resolves the API that a document describes and assigns IDs. Returns `None` after a
    /// violation.
    fn identify(
        &mut self,
        index: usize,
        api: &ApiDocument,
    ) -> Result<Option<DesiredApi>, AdminError> {
        let stored = match self.target(api)? {
            Ok(stored) => stored,
            Err(violation) => {
                self.violations.push(violation);
                return Ok(None);
            }
        };
        self.require_access(api, stored.as_ref())?;
        let seed = format!("{}/{index}", self.parsed.seed);
        let id = match (&stored, &api.id) {
            (Some(stored), _) => stored.value.id.clone(),
            (None, Some(id)) => ApiId::unchecked(id),
            (None, None) => ApiId::unchecked(mint::resource_id("api", &seed)),
        };
        for (set, field, value) in [
            (&mut self.ids, "id", &id.to_string()),
            (&mut self.names, "name", &api.name),
        ] {
            if !set.insert(value.clone()) {
                let expected = "an API that no other document of the request describes";
                self.violations.push(Violation::new(field, value, expected));
                return Ok(None);
            }
        }
        let before = stored
            .as_ref()
            .map(|stored| lookup::document(&stored.value))
            .transpose()?;
        self.check_mode(api, stored.as_ref(), before.as_ref())?;
        let (canonical, members) = self.take_members(api, before.as_ref())?;
        let canonical = self.preserving_meaning(api, canonical, &id, &seed, before.as_ref())?;
        let (mut document, warnings) = match self.prepare(canonical, &id, &seed, before.as_ref())? {
            Ok(prepared) => prepared,
            Err(violations) => {
                self.violations.extend(violations);
                return Ok(None);
            }
        };
        let mut notices = [api.notices.as_slice(), &warnings, &members.notices].concat();
        notices.extend(self.take_contents(index, &mut document, before.as_ref())?);
        let tolerated = before.as_ref().filter(|_| api.edition != Edition::V2);
        let unknown = unknown_groups(self.state, &document, tolerated, &mut self.violations);
        notices.extend(unknown?);
        let started = self.is_started(api, stored.as_ref());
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
        Ok(Some(DesiredApi {
            stored,
            before,
            document,
            started,
            members,
            notices,
        }))
    }

    /// Returns whether the API runs after this request.
    fn is_started(&self, api: &ApiDocument, stored: Option<&Resource<ApiRecord>>) -> bool {
        // In create mode an API is started by a separate call, whatever the document says.
        let creates = self.parsed.mode == ApplyMode::Create;
        match (api.desired_started.filter(|_| !creates), stored) {
            (Some(started), _) => started,
            (None, Some(stored)) => stored.value.started,
            (None, None) => !creates,
        }
    }

    fn add_draft(
        &mut self,
        index: usize,
        source: &str,
        desired: &DesiredApi,
        checked: &CheckedDraft,
    ) -> Result<(), AdminError> {
        let stored = desired.stored.as_ref();
        let unchanged = desired.before.as_ref() == Some(&checked.document);
        let id = &checked.record.id;
        self.claims.add(&checked.claims);
        let plan_ids = checked.record.plan_ids.iter();
        self.plans
            .extend(plan_ids.map(|plan| (plan.clone(), id.clone())));
        self.bytes += checked.record.document.len();
        // A file that lists a plan as closed closes it permanently, even if a rollback has already
        // closed it.
        let was_rolled_back =
            stored.is_some_and(|stored| !stored.value.rolled_back_plan_ids.is_empty());
        if !unchanged || was_rolled_back {
            let revision = stored.map_or(0, |stored| stored.revision);
            let environment = &self.parsed.environment;
            apis::put(&mut self.write, environment, checked, revision);
        }
        self.require_trusted_groups(&checked.record, stored)?;
        let deploys = self.add_deployment(checked, stored, unchanged)?;
        let members = self.import_members(desired, id)?;
        let outcome = match stored {
            None => Outcome::Created,
            Some(stored)
                if unchanged
                    && members.is_empty()
                    && stored.value.started == checked.record.started =>
            {
                Outcome::Unchanged
            }
            Some(_) => Outcome::Updated,
        };
        let diff = if self.parsed.dry_run {
            members
                .iter()
                .fold(desired.diff(checked, source), |diff, change| {
                    diff + "# " + change + "\n"
                })
        } else {
            String::new()
        };
        let notices = desired.notices.iter().chain(&checked.notices);
        // Equal documents may differ in field order, so take the etag from the stored one.
        let existing = stored.filter(|_| unchanged).map(|stored| &stored.value);
        let result = ApplyResult {
            kind: "Api".to_owned(),
            name: checked.record.name.clone(),
            id: id.to_string(),
            outcome: outcome.into(),
            etag: etag::of_api(existing.unwrap_or(&checked.record), checked.record.started),
            notices: notices.map(render::notice).collect(),
            diff,
            ..ApplyResult::default()
        };
        self.push(index, source, result, deploys);
        Ok(())
    }

    /// Returns a line for each membership that changes, unless that would show members to a reader who may not list them.
    fn import_members(
        &mut self,
        desired: &DesiredApi,
        id: &ApiId,
    ) -> Result<Vec<String>, AdminError> {
        let target = Target::api(&self.parsed.environment, id);
        if self.parsed.is_read_only()
            && !self
                .principal
                .may(&target, Permission::Member, Action::Read)?
        {
            return Ok(Vec::new());
        }
        let is_new = desired.stored.is_none();
        desired.members.apply(
            self.state,
            self.principal,
            self.parsed.registry,
            (&target, is_new),
            &mut self.write,
        )
    }

    /// Adds the changes that reach edges: a deployment if requested and there is something new, and
    /// a start or stop if the document requests one.
    fn add_deployment(
        &mut self,
        draft: &CheckedDraft,
        stored: Option<&Resource<ApiRecord>>,
        unchanged: bool,
    ) -> Result<DeployOutcome, AdminError> {
        let environment = &self.parsed.environment;
        let record = &draft.record;
        let newest = lookup::newest_object(self.state, environment, &record.id)?;
        let number = stored.map_or(0, |stored| stored.value.deployed_number);
        let definition = deployed_part(&draft.document);
        let same = match &newest {
            Some(newest) if newest.definition == definition => {
                self.runs_same_groups(&definition, Some(newest))?
                    && newest.owner_group
                        == isolation::owner_group(self.state, environment, &record.id)?
            }
            _ => false,
        };
        let deploys = match (self.parsed.deploy, same) {
            (false, true) => DeployOutcome::Skipped,
            (false, false) => DeployOutcome::Pending,
            (true, true) => DeployOutcome::UpToDate(number),
            (true, false) => DeployOutcome::Deployed(number + 1),
        };
        let deploys_now = matches!(deploys, DeployOutcome::Deployed(_));
        let stored_differs =
            unchanged && stored.is_some_and(|stored| stored.value.started != record.started);
        let live_differs = newest.is_some_and(|newest| newest.started != record.started);
        let mut ops: Vec<Op> = Vec::new();
        if stored_differs || (live_differs && !deploys_now) {
            let live = lookup::live_object(self.state, environment, &record.id)?;
            ops.push(apis::state_change(environment, &record.id, live, record.started)?.into());
        }
        if deploys_now {
            let annotation = &self.parsed.annotation;
            match apis::deployment(
                self.groups(),
                record,
                &draft.document,
                number + 1,
                annotation,
            )? {
                Err(violations) => self.violations.extend(violations),
                Ok(deployed) => ops.extend(self.stage_deployment(deployed)?),
            }
        }
        if let Some(stored) = stored.filter(|_| unchanged && !ops.is_empty()) {
            let kind = ResourceKind::Api;
            self.write
                .require_revision(kind, environment, &record.id, stored.revision);
        }
        self.write.ops.extend(ops);
        Ok(deploys)
    }

    fn stage_deployment(&mut self, deployed: Deploy) -> Result<Vec<Op>, AdminError> {
        if !self.parsed.is_forced {
            deployments::require_not_withdrawn(
                self.state,
                &deployed.environment,
                RolloutSubject::api(&deployed.api_id),
                deployed.number,
                &deployed.object,
            )?;
        }
        self.bytes += deployed.object.len();
        deployments::stage(self.state, deployed, &self.parsed.strategy)
    }
}
