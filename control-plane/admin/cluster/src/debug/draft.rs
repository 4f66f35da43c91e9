//! The draft that a debug request runs.

use bytes::Bytes;
use tidegate_control_admin_apis::{
    apis::{deployment, groups, undeployable},
    isolation,
};
use tidegate_control_admin_core::{AdminError, lookup, resource::DeploymentAnnotation};
use tidegate_model::{
    ErrorCode, ShardingTags,
    api::{Api, Listener},
    deployed_part::deployed_part,
};
use tidegate_state::{ApiId, ApiRecord, EnvironmentId, StateReader};

/// A draft in deployed form, for a debug request.
#[derive(Debug)]
pub(crate) struct DebugDraft {
    pub(crate) api_id: ApiId,
    pub(crate) api_name: String,
    /// IDs of the shared policy groups that it runs.
    pub(crate) groups: Vec<String>,
    /// The object that edges would receive, marked as started.
    pub(crate) object: Bytes,
    pub(crate) tags: Vec<String>,
    /// Tags of each plan.
    pub(crate) plan_tags: Vec<ShardingTags>,
}

impl DebugDraft {
    /// Validates the draft as a deployment would.
    pub(crate) fn of_draft(
        state: &dyn StateReader,
        environment: &EnvironmentId,
        api: &str,
    ) -> Result<Self, AdminError> {
        let stored = lookup::api(state, environment, api)?.value;
        let document = lookup::document(&stored)?;
        let record = ApiRecord {
            started: true,
            ..stored
        };
        let groups = groups(state, environment);
        let number = record.deployed_number + 1;
        let deploy = deployment(
            groups,
            &record,
            &document,
            number,
            &DeploymentAnnotation::default(),
        )?
        .map_err(undeployable)?;
        let api = Api::from_canonical(&deployed_part(&document)).map_err(undeployable)?;
        let is_http = |listener: &Listener| matches!(listener, Listener::Http(_));
        if !api.kind.is_proxy() || !api.listeners.iter().any(is_http) {
            let message = match api.route_listener() {
                Some(_) => {
                    "an API with only a route listener cannot be debugged: add an HTTP listener and an endpoint to its draft"
                }
                None => "only HTTP proxy APIs can be debugged",
            };
            return Err(AdminError::precondition(ErrorCode::NotDebuggable, message));
        }
        let owner = isolation::owner_group(state, environment, &record.id)?;
        Ok(Self {
            api_id: record.id,
            api_name: record.name,
            object: isolation::with_owner_group(deploy.object, owner)?,
            groups: deploy.groups,
            tags: deploy.tags,
            plan_tags: deploy
                .plan_tags
                .into_iter()
                .map(|plan| ShardingTags::new(plan.tags, plan.required))
                .collect(),
        })
    }
}
