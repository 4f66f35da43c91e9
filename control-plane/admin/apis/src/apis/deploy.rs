//! Prepares the writes that deploy, start and stop APIs. Nothing is proposed here.

use std::collections::BTreeSet;

use bytes::Bytes;
use serde_json::Value;
use tidegate_control_admin_core::{
    AdminError, PreparedWrite, definition::plans_of, etag, lookup, resource::DeploymentAnnotation,
};
use tidegate_model::{
    ApiId, ApiObject, ErrorCode, Violation, api::Api, asset::DynamicValueSource,
    deployed_part::map_to_draft, validate::operator_templates,
};
use tidegate_proto::admin::v1::DeployApiRequest;
use tidegate_state::{
    ApiRecord, EnvironmentId, ResourceKind, RolloutSubject, StateReader, TagSet,
    op::{Deploy, SetApiState},
};
use tidegate_telemetry::clock::now_ms;

use super::{definition::deployed_part, safe_defaults::draft_to_deploy};
use crate::{
    assets::{Groups, References},
    deployments,
    deployments::{
        StrategyChoice, exempting_definition, object_bytes, only_changes_access, without_known,
    },
};

/// Prepares the deployment of the stored draft. The response data is the API ID.
pub(super) fn deploy_draft(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    request: &DeployApiRequest,
    annotation: &DeploymentAnnotation,
    strategy: &StrategyChoice,
) -> Result<PreparedWrite, AdminError> {
    let (api, if_match) = (&request.api, &request.if_match);
    let stored = lookup::api(state, environment, api)?;
    let subject = format!("API {:?}", stored.value.name);
    etag::check(
        &subject,
        etag::of_api(&stored.value, stored.value.started),
        if_match,
    )?;
    let mut write = PreparedWrite {
        response: stored.value.id.to_string().into(),
        ..PreparedWrite::default()
    };
    write.require_revision(
        ResourceKind::Api,
        environment,
        &stored.value.id,
        stored.revision,
    );
    let document = draft_to_deploy(state, environment, &stored.value, &mut write)?;
    let number = stored.value.deployed_number + 1;
    let groups = groups(state, environment);
    let deploy =
        deployment(groups, &stored.value, &document, number, annotation)?.map_err(undeployable)?;
    if !request.force {
        deployments::require_not_withdrawn(
            state,
            &deploy.environment,
            RolloutSubject::api(&deploy.api_id),
            deploy.number,
            &deploy.object,
        )?;
    }
    write
        .ops
        .extend(deployments::stage(state, deploy, strategy)?);
    Ok(write)
}

/// Returns whether deploying the draft would remove plans and change nothing else. Edges serve a closed keyless plan
/// until that deployment.
pub(super) fn only_removes_plans(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    api: &str,
) -> Result<bool, AdminError> {
    let stored = lookup::api(state, environment, api)?;
    let Some(mut live) = lookup::live_object(state, environment, &stored.value.id)? else {
        return Ok(false);
    };
    let next = deployed_part(&lookup::document(&stored.value)?);
    let has_fewer = plans_of(&next).len() < plans_of(&live.definition).len();
    if let Some(Value::Array(plans)) = live.definition.get_mut("plans") {
        plans.retain(|plan| plans_of(&next).contains(plan));
    }
    Ok(has_fewer && live.definition == next)
}

/// Prepares starting or stopping an API. Starting one that was never deployed deploys it (as in
/// Gravitee APIM 4.6).
pub(super) fn set_started(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    api: &str,
    started: bool,
) -> Result<PreparedWrite, AdminError> {
    let stored = lookup::api(state, environment, api)?;
    let mut write = PreparedWrite::default();
    let live = lookup::live_object(state, environment, &stored.value.id)?;
    let never_deployed = live.is_none();
    if stored.value.started == started && !(started && never_deployed) {
        return Ok(write);
    }
    write.require_revision(
        ResourceKind::Api,
        environment,
        &stored.value.id,
        stored.revision,
    );
    if stored.value.started != started {
        write
            .ops
            .push(state_change(environment, &stored.value.id, live, started)?.into());
    }
    if started && never_deployed {
        let record = ApiRecord {
            started,
            ..stored.value
        };
        let document = draft_to_deploy(state, environment, &record, &mut write)?;
        let groups = groups(state, environment);
        let deploy = deployment(
            groups,
            &record,
            &document,
            1,
            &DeploymentAnnotation::default(),
        )?
        .map_err(undeployable)?;
        write.ops.push(deploy.into());
    }
    Ok(write)
}

/// Returns the operation that starts or stops an API. `live` is its deployed object.
pub fn state_change(
    environment: &EnvironmentId,
    api_id: &ApiId,
    live: Option<ApiObject<Value>>,
    started: bool,
) -> Result<SetApiState, AdminError> {
    let object = match live {
        Some(live) => object_bytes(&ApiObject { started, ..live })?,
        None => Bytes::new(),
    };
    Ok(SetApiState {
        environment: environment.to_owned(),
        api_id: api_id.to_owned(),
        started,
        object,
    })
}

/// Returns a resolver over the stored groups only.
pub fn groups<'a>(state: &'a dyn StateReader, environment: &'a EnvironmentId) -> Groups<'a> {
    Groups {
        state,
        environment,
        new: &[],
    }
}

/// Returns the operation that deploys `document` as `number`, or all violations that prevent it.
pub fn deployment(
    groups: Groups<'_>,
    record: &ApiRecord,
    document: &Value,
    number: u64,
    annotation: &DeploymentAnnotation,
) -> Result<Result<Deploy, Vec<Violation>>, AdminError> {
    deployment_of(groups, record, document, number, annotation, None)
}

/// As [`deployment`]. A rollback passes the definition that it has `restored`, whose blockers do not count.
pub(super) fn deployment_of(
    groups: Groups<'_>,
    record: &ApiRecord,
    document: &Value,
    number: u64,
    annotation: &DeploymentAnnotation,
    restored: Option<Value>,
) -> Result<Result<Deploy, Vec<Violation>>, AdminError> {
    let definition = deployed_part(document);
    let reject = |reasons| Ok(Err(map_to_draft(document, reasons)));
    // An unresolved template may hide a value that is needed to parse the definition.
    let templates = operator_templates(&definition);
    if !templates.is_empty() {
        return reject(templates);
    }
    let api = match Api::from_canonical(&definition) {
        Ok(api) => api,
        Err(violations) => return reject(violations),
    };
    let mut reasons = blockers(groups, record, &definition, &api, restored)?;
    let references = match groups.of_deployment(&api)? {
        Ok(references) => references,
        Err(missing) => {
            reasons.extend(missing);
            References::new()
        }
    };
    if !reasons.is_empty() {
        return reject(reasons);
    }
    let environment = groups.environment;
    let group_ids: BTreeSet<String> = references.values().cloned().collect();
    let id = ApiId::parse(record.id.as_str())
        .map_err(|error| AdminError::Internal(format!("stored API id: {error}")))?;
    let object = ApiObject {
        id,
        environment: environment.to_string(),
        definition,
        started: record.started,
        deployment_number: number,
        deployed_ms: now_ms(),
        groups: references,
        // The write rules add both, because the same write may change the owner, and a rollback reuses an object.
        owner_group: None,
        messaging: None,
    };
    Ok(Ok(Deploy {
        groups: group_ids.into_iter().collect(),
        has_dynamic_values: dynamic_source_of(&api).is_ok_and(|feed| feed.is_some()),
        environment: environment.to_owned(),
        api_id: record.id.clone(),
        number,
        label: annotation.label.clone(),
        message: annotation.message.clone(),
        rollback_of: 0,
        is_candidate: false,
        object: object_bytes(&object)?,
        tags: api.tags.iter().cloned().collect(),
        plan_tags: plan_tags(&api),
    }))
}

/// Returns what selects the edges of each plan. An edge needs a plan, so the plans also carry what the API requires.
fn plan_tags(api: &Api) -> Vec<TagSet> {
    let plans = api.plans.iter().map(|plan| {
        let required = api.tags.required().union(plan.tags.required());
        TagSet {
            tags: plan.tags.iter().cloned().collect(),
            required: required.cloned().collect(),
        }
    });
    plans.collect()
}

/// Returns what keeps edges from running a definition, except what the `restored` or an exempting definition has too.
fn blockers(
    groups: Groups<'_>,
    record: &ApiRecord,
    definition: &Value,
    api: &Api,
    restored: Option<Value>,
) -> Result<Vec<Violation>, AdminError> {
    let blockers = tidegate_check::undeployable(definition, api);
    if blockers.is_empty() {
        return Ok(blockers);
    }
    let earlier = match restored {
        None => exempting_definition(
            groups.state,
            groups.environment,
            &record.id,
            definition,
            only_changes_access,
        )?,
        restored => restored,
    };
    let known = earlier.and_then(|earlier| {
        let api = Api::from_canonical(&earlier).ok()?;
        Some(tidegate_check::undeployable(&earlier, &api))
    });
    Ok(without_known(blockers, known.unwrap_or_default()))
}

/// Returns the dynamic property source of an API, or the violations in its configuration.
pub(crate) fn dynamic_source_of(api: &Api) -> Result<Option<DynamicValueSource>, Vec<Violation>> {
    let Some(service) = &api.services.dynamic_property else {
        return Ok(None);
    };
    DynamicValueSource::from_service(service).map_err(|violations| {
        let path = "services.dynamicProperty";
        violations
            .into_iter()
            .map(|violation| violation.under(path))
            .collect()
    })
}

pub fn undeployable(violations: Vec<Violation>) -> AdminError {
    let subject = "the API cannot be deployed";
    AdminError::precondition_with(ErrorCode::ApiNotDeployable, subject, violations)
}
