//! Resolves the API that a document describes, checks that the request may change it, and assigns
//! IDs.

use std::collections::BTreeSet;

use serde_json::Value;
use tidegate_control_admin_apis::{
    apis,
    apis::{assign_ids, updated},
};
use tidegate_control_admin_core::{
    AdminError,
    authorization::require_api,
    definition::{plan_id, plans_of, text},
    error::EditConflict,
    etag, lookup, mint,
};
use tidegate_control_rights::{AccessError, Target};
use tidegate_model::{
    ApiId, ErrorCode, Kind, Notice, NoticeCode, PlanId, Violation,
    access::{Action, Permission},
    deployment::{Difference, differences},
    document::{ApiDocument, DocumentFormat, set_manager},
};
use tidegate_proto::admin::v1::ApplyMode;
use tidegate_state::{ApiRecord, Resource, query};

use super::{
    batch::Batch,
    members::{Import, Manifest},
    promoted, properties,
    request::ParsedApply,
};

/// Maximum number of changes listed in a conflict.
const CHANGES_MAX: usize = 20;

/// A document with its notices, or its violations.
type Prepared = Result<(Value, Vec<Notice>), Vec<Violation>>;

impl Batch<'_> {
    /// Finds the stored API that a document describes: by ID if it has one, otherwise by cross ID
    /// and then by name.
    pub(super) fn target(
        &self,
        api: &ApiDocument,
    ) -> Result<Result<Option<Resource<ApiRecord>>, Violation>, AdminError> {
        let environment = &self.parsed.environment;
        let by_name = if api.name.is_empty() {
            None
        } else {
            query::api_by_name(self.state, environment, &api.name)?
        };
        let Some(id) = &api.id else {
            let by_cross_id = match text(&api.canonical, "crossId") {
                Some(cross_id) => self.by_cross_id(cross_id)?,
                None => None,
            };
            return Ok(match (by_cross_id, by_name) {
                (Some(matched), Some(other)) if matched.value.id != other.value.id => {
                    Err(self.taken_name(api, &other)?)
                }
                (Some(matched), _) => Ok(Some(matched)),
                (None, by_name) => Ok(by_name),
            });
        };
        let id = match ApiId::parse(id.as_str()) {
            Ok(id) => id,
            Err(error) => return Ok(Err(Violation::new("id", id, error.to_string()))),
        };
        if let Some(other) = by_name.filter(|other| other.value.id != id) {
            return Ok(Err(self.taken_name(api, &other)?));
        }
        Ok(Ok(query::api(self.state, environment, &id)?))
    }

    fn taken_name(
        &self,
        api: &ApiDocument,
        other: &Resource<ApiRecord>,
    ) -> Result<Violation, AdminError> {
        let id = &other.value.id;
        let holder = if self.principal.may(
            &Target::api(&self.parsed.environment, id),
            Permission::Definition,
            Action::Read,
        )? {
            format!("API {id:?}")
        } else {
            "another API".to_owned()
        };
        Ok(Violation::new(
            "name",
            &api.name,
            format!("a unique name: {holder} already has this one"),
        ))
    }

    /// The API whose draft has this cross ID.
    fn by_cross_id(&self, cross_id: &str) -> Result<Option<Resource<ApiRecord>>, AdminError> {
        let environment = &self.parsed.environment;
        match lookup::api_by_cross_id(self.state, environment, cross_id)? {
            Some(id) => Ok(query::api(self.state, environment, &id)?),
            None => Ok(None),
        }
    }

    /// Requires the rights without which errors and diffs would reveal the API that a document
    /// replaces or copies. The operations are checked later.
    pub(super) fn require_access(
        &self,
        api: &ApiDocument,
        stored: Option<&Resource<ApiRecord>>,
    ) -> Result<(), AdminError> {
        let ParsedApply {
            environment,
            copied_from,
            mode,
            ..
        } = self.parsed;
        let is_read_only = self.parsed.is_read_only();
        // The conflicts of a new API reveal the paths of others.
        let reads_all = is_read_only
            && self.principal.may(
                &Target::AllApis(environment.clone()),
                Permission::Definition,
                Action::Read,
            )?;
        if stored.is_none() && *mode != ApplyMode::Update && !reads_all {
            self.principal.require(
                &Target::in_environment(environment),
                Permission::Api,
                Action::Create,
            )?;
        }
        let replaced = stored.map(|stored| {
            (
                stored.value.id.clone(),
                api.id.as_ref().unwrap_or(&api.name),
            )
        });
        for (id, name) in replaced
            .into_iter()
            .chain((!copied_from.is_empty()).then(|| (ApiId::unchecked(copied_from), copied_from)))
        {
            let rights =
                require_api(self.principal, environment, &id, name).map_err(
                    |error| match error {
                        AdminError::NotFound { .. } if *mode != ApplyMode::Update => {
                            AccessError::Denied(format!(
                                "API {name:?} exists, and you are not a member of it"
                            ))
                            .into()
                        }
                        error => error,
                    },
                )?;
            if !is_read_only {
                rights.require(Permission::Definition, Action::Update)?;
            }
            rights.require(Permission::GatewayDefinition, Action::Read)?;
        }
        if let (Some(original), Some(stored)) = (&self.parsed.promoted_from, stored) {
            let copy = Target::api(environment, &stored.value.id);
            promoted::require_trusted_members(self.state, self.principal, original, &copy)?;
        }
        Ok(())
    }

    /// Checks the shared policy groups that a promotion adds to an API.
    pub(super) fn require_trusted_groups(
        &self,
        record: &ApiRecord,
        stored: Option<&Resource<ApiRecord>>,
    ) -> Result<(), AdminError> {
        let Some(original) = &self.parsed.promoted_from else {
            return Ok(());
        };
        let added = record
            .groups
            .iter()
            .filter(|id| stored.is_none_or(|stored| !stored.value.groups.contains(id)));
        promoted::require_trusted_groups(
            self.state,
            self.principal,
            original,
            &self.parsed.environment,
            added,
        )
    }

    /// Returns a document with its preserved fields, and without the entries that become memberships.
    pub(super) fn take_members(
        &self,
        api: &ApiDocument,
        before: Option<&Value>,
    ) -> Result<(Value, Import), AdminError> {
        let mut canonical = api.canonical.clone();
        let replaced = before.filter(|_| self.parsed.mode == ApplyMode::Update);
        if let Some(fields) = canonical.as_object_mut().filter(|_| replaced.is_some()) {
            fields.shift_remove("members");
        }
        let mut members = Import::take(self.state, &mut canonical, before)?;
        if let Some(original) = &self.parsed.promoted_from {
            promoted::keep_audience(&mut canonical, before);
            let copy = before
                .and_then(|before| text(before, "id"))
                .map(|id| Target::api(&self.parsed.environment, &ApiId::unchecked(id)));
            members.copy_from(
                self.state,
                self.principal,
                self.parsed.registry,
                original,
                (&self.parsed.environment, copy.as_ref()),
            )?;
        } else if replaced.is_none()
            && matches!(api.format, DocumentFormat::Native | DocumentFormat::Gko)
        {
            let is_export = api.etag.is_some() || !self.parsed.if_match.is_empty();
            members.manifest = Some(Manifest::new(&api.canonical, is_export));
        }
        Ok((
            replaced
                .map(|before| updated(&canonical, before))
                .unwrap_or(canonical),
            members,
        ))
    }

    /// Returns the document to store and its notices: with manager and IDs added, and properties sealed.
    pub(super) fn prepare(
        &self,
        mut canonical: Value,
        id: &ApiId,
        seed: &str,
        before: Option<&Value>,
    ) -> Result<Prepared, AdminError> {
        if let Err(violation) = set_manager(&mut canonical, before, &self.parsed.managed_by) {
            return Ok(Err(vec![violation]));
        }
        let (mut document, mut notices) = self.with_ids(id, seed, canonical, before)?;
        if let Some(before) = before
            && self.parsed.promoted_from.is_some()
            && !self.parsed.consent.closes_plans
        {
            let environment = &self.parsed.environment;
            notices.extend(promoted::keep_subscribed_plans(
                self.state,
                environment,
                id,
                &mut document,
                before,
            )?);
        }
        let ParsedApply {
            copied_from, key, ..
        } = self.parsed;
        let written = self.parsed.is_read_only().then(|| document.clone());
        let sealed = properties::seal(&mut document, id, copied_from, key);
        if let Some(written) = written {
            let secrets = self.parsed.sealed_values();
            let hidden = secrets.apply(&mut document, &written, before);
            notices.extend(hidden.or(secrets.apply_to_plain_text(
                Kind::Api,
                &mut document,
                before,
            )));
        }
        Ok(sealed.map(|warnings| {
            notices.extend(warnings);
            (document, notices)
        }))
    }

    fn with_ids(
        &self,
        id: &ApiId,
        seed: &str,
        mut document: Value,
        before: Option<&Value>,
    ) -> Result<(Value, Vec<Notice>), AdminError> {
        let mut taken = BTreeSet::new();
        let plans = document.get("plans").and_then(Value::as_array);
        for plan in plans.into_iter().flatten().filter_map(plan_id) {
            if plan.chars().any(char::is_control) {
                continue;
            }
            let holder = query::api_of_plan(
                self.state,
                &self.parsed.environment,
                &PlanId::unchecked(plan),
            )?;
            let earlier = self.plans.get(plan).is_some_and(|holder| holder != id);
            if earlier || holder.is_some_and(|holder| holder.value.id != *id) {
                taken.insert(plan.to_owned());
            }
        }
        let mut generated = 0;
        let mut new_id = || {
            generated += 1;
            mint::resource_id("plan", &format!("{seed}/{generated}"))
        };
        let mut stored = before.map(plans_of).unwrap_or_default().to_vec();
        if before.is_some() {
            let record = lookup::api(self.state, &self.parsed.environment, id)?.value;
            stored.extend(apis::removed(&record)?);
        }
        let notices = assign_ids(
            &mut document,
            id,
            &stored,
            &|plan| taken.contains(plan),
            &mut new_id,
        );
        Ok((document, notices))
    }

    /// Rejects an existing API in create mode, and a missing one in update mode.
    pub(super) fn check_mode(
        &self,
        api: &ApiDocument,
        stored: Option<&Resource<ApiRecord>>,
        before: Option<&Value>,
    ) -> Result<(), AdminError> {
        match (self.parsed.mode, stored) {
            (ApplyMode::Create, Some(stored)) => {
                let cross_id = text(&api.canonical, "crossId");
                let matches_cross_id = api.id.is_none()
                    && cross_id.is_some()
                    && before.and_then(|before| text(before, "crossId")) == cross_id;
                if matches_cross_id {
                    return Ok(());
                }
                let ApiRecord { id, name, .. } = &stored.value;
                Err(AdminError::Exists {
                    code: ErrorCode::ApiExists,
                    message: format!("API {name:?} already exists, with the id {id:?}"),
                })
            }
            (ApplyMode::Update, None) => {
                let name = api.id.as_deref().unwrap_or(&api.name);
                Err(AdminError::not_found("API", name))
            }
            _ => Ok(()),
        }
    }

    /// Rejects a write that would overwrite changes which the document's author has not seen.
    pub(super) fn check_etag(
        &self,
        api: &ApiDocument,
        stored: Option<&Resource<ApiRecord>>,
        before: Option<&Value>,
        after: &Value,
        notices: &mut Vec<Notice>,
    ) -> Result<(), AdminError> {
        let if_match = &self.parsed.if_match;
        let expected = if if_match.is_empty() {
            api.etag.as_ref()
        } else {
            Some(if_match)
        };
        let Some(expected) = expected else {
            return Ok(());
        };
        let with_state = |started| {
            let etag = stored.map(|stored| etag::of_api(&stored.value, started));
            etag.unwrap_or_default()
        };
        let state = stored.is_some_and(|stored| stored.value.started);
        let current = with_state(state);
        // A document without a state does not change the API's, so accept the etag of either state.
        if *expected == current
            || (api.desired_started.is_none() && *expected == with_state(!state))
        {
            return Ok(());
        }
        if stored.is_none() && if_match.is_empty() {
            let message = "the document carries an etag, but the API does not exist here";
            notices.push(Notice::new(NoticeCode::StaleEtag, "metadata.etag", message));
            return Ok(());
        }
        let changes = differences(before.unwrap_or(&Value::Null), after);
        let mut changes: Vec<_> = changes.iter().take(CHANGES_MAX).map(describe).collect();
        if let Some(started) = api.desired_started.filter(|started| *started != state) {
            let name = |started| if started { "started" } else { "stopped" };
            changes.push(format!(
                "state: stored {}, yours {}",
                name(state),
                name(started)
            ));
        }
        Err(AdminError::Conflict(Box::new(EditConflict {
            resource: format!("API {:?}", api.name),
            current,
            expected_etag: expected.clone(),
            changes,
        })))
    }
}

fn describe(change: &Difference) -> String {
    let side = |value: &Option<Value>| {
        let text = value
            .as_ref()
            .map_or_else(|| "nothing".to_owned(), Value::to_string);
        match text.char_indices().nth(80) {
            Some((end, _)) => format!("{}…", &text[..end]),
            None => text,
        }
    };
    format!(
        "{}: stored {}, yours {}",
        change.path,
        side(&change.from),
        side(&change.to)
    )
}
