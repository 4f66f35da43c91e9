//! Publishing drafts: deployments, start and stop. Decisions only; nothing is written here.

use std::collections::BTreeSet;

use bytes::Bytes;
use serde_json::Value;
use tidegate_model::{
    ApiId, ApiObject, Violation,
    api::{Api, ApiKind, Listener},
    asset::Feed,
    deployed_part::in_draft,
    validate::operator_templates,
};
use tidegate_state::{
    ApiRecord, ResourceKind, StateReader,
    op::{Deploy, SetApiState},
};
use tidegate_telemetry::clock::now_ms;

use super::{definition::deployed_part, draft::to_bytes};
use crate::{
    Decision, Fault,
    assets::{Groups, References, check_transformation},
    etag, lookup,
};

/// What a person says about a deployment.
#[derive(Debug, Clone, Default)]
pub(crate) struct Remarks {
    pub label: String,
    pub message: String,
}

/// Most characters of a label (as in Gravitee APIM 4.6).
const LABEL_CHARS_MAX: usize = 32;
/// Most characters of a message, so that it fits its bytes in any script.
const MESSAGE_CHARS_MAX: usize = 1024;

impl Remarks {
    /// Checks the lengths of both texts.
    pub(crate) fn parse(label: &str, message: &str) -> Result<Self, Fault> {
        crate::bounded("label", label, 0, LABEL_CHARS_MAX)?;
        crate::bounded("message", message, 0, MESSAGE_CHARS_MAX)?;
        Ok(Self {
            label: label.to_owned(),
            message: message.to_owned(),
        })
    }
}

/// Decides the deployment of the stored draft. The answer is the API's id.
pub(super) fn deploy_draft(
    state: &dyn StateReader,
    environment: &str,
    api: &str,
    if_match: &str,
    remarks: &Remarks,
) -> Result<Decision, Fault> {
    let stored = lookup::api(state, environment, api)?;
    let what = format!("API {:?}", stored.value.name);
    etag::check(
        &what,
        etag::of_api(&stored.value, stored.value.started),
        if_match,
    )?;
    let document = lookup::document(&stored.value)?;
    let mut decision = Decision {
        answer: stored.value.id.clone().into(),
        ..Decision::default()
    };
    decision.relies_on(
        ResourceKind::Api,
        environment,
        &stored.value.id,
        stored.revision,
    );
    let number = stored.value.deployed_number + 1;
    let groups = groups(state, environment);
    let deploy =
        deployment(groups, &stored.value, &document, number, remarks)?.map_err(undeployable)?;
    decision.ops.push(deploy.into());
    Ok(decision)
}

/// Decides that an API starts or stops. Starting one that was never deployed deploys it
/// (as in Gravitee APIM 4.6).
pub(super) fn set_started(
    state: &dyn StateReader,
    environment: &str,
    api: &str,
    started: bool,
) -> Result<Decision, Fault> {
    let stored = lookup::api(state, environment, api)?;
    let mut decision = Decision::default();
    let live = lookup::live_object(state, environment, &stored.value.id)?;
    let never_deployed = live.is_none();
    if stored.value.started == started && !(started && never_deployed) {
        return Ok(decision);
    }
    decision.relies_on(
        ResourceKind::Api,
        environment,
        &stored.value.id,
        stored.revision,
    );
    if stored.value.started != started {
        decision
            .ops
            .push(state_change(environment, &stored.value.id, live, started)?.into());
    }
    if started && never_deployed {
        let document = lookup::document(&stored.value)?;
        let record = ApiRecord {
            started,
            ..stored.value
        };
        let groups = groups(state, environment);
        let deploy = deployment(groups, &record, &document, 1, &Remarks::default())?
            .map_err(undeployable)?;
        decision.ops.push(deploy.into());
    }
    Ok(decision)
}

/// The draft of an API as it would be deployed, to be tried.
#[derive(Debug)]
pub(crate) struct Trial {
    pub(crate) api_id: String,
    /// What edges would get, started.
    pub(crate) object: Bytes,
    pub(crate) tags: Vec<String>,
    /// Tags of each plan.
    pub(crate) plan_tags: Vec<Vec<String>>,
}

impl Trial {
    /// Checks the draft as a deployment does.
    pub(crate) fn of_draft(
        state: &dyn StateReader,
        environment: &str,
        api: &str,
    ) -> Result<Self, Fault> {
        let stored = lookup::api(state, environment, api)?.value;
        let document = lookup::document(&stored)?;
        let record = ApiRecord {
            started: true,
            ..stored
        };
        let groups = groups(state, environment);
        let number = record.deployed_number + 1;
        let deploy = deployment(groups, &record, &document, number, &Remarks::default())?
            .map_err(undeployable)?;
        let api = Api::from_canonical(&deployed_part(&document)).map_err(undeployable)?;
        let is_http = |listener: &Listener| matches!(listener, Listener::Http(_));
        if api.kind != ApiKind::Proxy || !api.listeners.iter().any(is_http) {
            let message = "only HTTP proxy APIs can be debugged";
            return Err(Fault::refused("NOT_DEBUGGABLE", message));
        }
        Ok(Self {
            api_id: record.id,
            object: deploy.object,
            tags: deploy.tags,
            plan_tags: deploy.plan_tags.into_iter().map(|set| set.tags).collect(),
        })
    }
}

/// The operation that starts or stops an API; `live` is what edges have of it.
pub(super) fn state_change(
    environment: &str,
    api_id: &str,
    live: Option<ApiObject<Value>>,
    started: bool,
) -> Result<SetApiState, Fault> {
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

/// The groups that are stored, and no others.
pub(super) fn groups<'a>(state: &'a dyn StateReader, environment: &'a str) -> Groups<'a> {
    Groups {
        state,
        environment,
        new: &[],
    }
}

/// The operation that publishes `document` under `number`, or every reason why no edge could run it.
pub(super) fn deployment(
    groups: Groups<'_>,
    record: &ApiRecord,
    document: &Value,
    number: u64,
    remarks: &Remarks,
) -> Result<Result<Deploy, Vec<Violation>>, Fault> {
    let definition = deployed_part(document);
    let refused = |reasons| Ok(Err(in_draft(document, reasons)));
    // A template stands for a value that may be needed to read the definition at all.
    let templates = operator_templates(&definition);
    if !templates.is_empty() {
        return refused(templates);
    }
    let api = match Api::from_canonical(&definition) {
        Ok(api) => api,
        Err(violations) => return refused(violations),
    };
    let mut reasons = reasons_against(&definition, &api);
    let references = match groups.of_deployment(&api)? {
        Ok(references) => references,
        Err(missing) => {
            reasons.extend(missing);
            References::new()
        }
    };
    if !reasons.is_empty() {
        return refused(reasons);
    }
    let environment = groups.environment;
    let group_ids: BTreeSet<String> = references.values().cloned().collect();
    let id = ApiId::parse(record.id.as_str())
        .map_err(|error| Fault::Internal(format!("stored API id: {error}")))?;
    let object = ApiObject {
        id,
        environment: environment.to_owned(),
        definition,
        started: record.started,
        deployment_number: number,
        deployed_ms: now_ms(),
        groups: references,
    };
    Ok(Ok(Deploy {
        groups: group_ids.into_iter().collect(),
        has_feed: feed_of(&api).is_ok_and(|feed| feed.is_some()),
        environment: environment.to_owned(),
        api_id: record.id.clone(),
        number,
        label: remarks.label.clone(),
        message: remarks.message.clone(),
        rollback_of: 0,
        object: object_bytes(&object)?,
        tags: api.tags.iter().cloned().collect(),
        plan_tags: api
            .plans
            .iter()
            .map(|plan| plan.tags.iter().cloned().collect::<Vec<_>>().into())
            .collect(),
    }))
}

fn reasons_against(definition: &Value, api: &Api) -> Vec<Violation> {
    let mut reasons = tidegate_check::undeployable(definition, api);
    match feed_of(api) {
        Ok(None) => {}
        Ok(Some(feed)) => {
            let place = "services.dynamicProperty.configuration";
            reasons.extend(check_transformation(
                &feed,
                &format!("{place}.transformation"),
            ));
        }
        Err(violations) => reasons.extend(violations),
    }
    reasons
}

/// Where properties of an API are fetched, or what is wrong with the service that says so.
pub(crate) fn feed_of(api: &Api) -> Result<Option<Feed>, Vec<Violation>> {
    let Some(service) = &api.services.dynamic_property else {
        return Ok(None);
    };
    Feed::of_service(service).map_err(|violations| {
        let place = "services.dynamicProperty";
        violations
            .into_iter()
            .map(|violation| violation.under(place))
            .collect()
    })
}

pub(super) fn undeployable(violations: Vec<Violation>) -> Fault {
    let what = "the API cannot be deployed";
    Fault::refused_for("API_NOT_DEPLOYABLE", what, violations)
}

fn object_bytes(object: &ApiObject<Value>) -> Result<Bytes, Fault> {
    serde_json::to_value(object)
        .map_err(|error| Fault::Internal(format!("an object does not serialise: {error}")))
        .and_then(|value| to_bytes(&value))
}
