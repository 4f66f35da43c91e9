//! Keeps older edges from serving a deployment without its new settings.

use std::sync::Arc;

use serde_json::Value;
use tidegate_control_admin_core::{
    AdminError, PendingWrite, WriteRule, document_text::to_bytes, resource::check_level,
};
use tidegate_control_distribution::edges::EdgeDirectory;
use tidegate_model::{
    ErrorCode,
    api::{NATIVE_KAFKA, RouteListener},
    edge_requirement,
    ignored_tenants::has_ignorable_tenants,
    lenient::Lenient as _,
    outline::{DeployedObject, EndpointGroup, Outline},
    release::numbers,
};
use tidegate_policies::policies_with_new_settings;
use tidegate_state::{AssetKind, EnvironmentId, Op, level};

/// The write rule that marks such objects. It must follow every rule that rewrites an object, which drops the mark.
#[derive(Default)]
pub struct EdgeRequirements(pub Option<Arc<EdgeDirectory>>);

impl EdgeRequirements {
    /// Such flows of the organisation make an older edge deny every request.
    fn require_new_edges(&self, environment: &EnvironmentId, what: &str) -> Result<(), AdminError> {
        let mut older = self.0.iter().flat_map(|edges| {
            edges.filter_map_known(|edge| {
                let is_older = numbers(&edge.version) < numbers("0.3.0");
                (is_older && edge.connected && edge.environment == environment.as_str())
                    .then(|| edge.edge_id.clone())
            })
        });
        older.next().map_or(Ok(()), |edge| {
            let message = format!("in the organisation's flows, {what} needs edges of release 0.3.0 or later: upgrade the edge {edge}");
            Err(AdminError::precondition(ErrorCode::AssetNotDeployable, message))
        })
    }
}

impl WriteRule for EdgeRequirements {
    fn apply(&self, write: &mut PendingWrite<'_>) -> Result<(), AdminError> {
        for op in &mut write.prepared.ops {
            let organization = match op {
                Op::DeployAsset(op) if op.kind() == AssetKind::Organization => {
                    Some(op.environment.clone())
                }
                _ => None,
            };
            let bytes = match op {
                Op::Deploy(op) => &mut op.object,
                Op::DeployAsset(op) => &mut op.object,
                Op::SetApiState(op) if !op.object.is_empty() => &mut op.object,
                _ => continue,
            };
            let mut object: Value = serde_json::from_slice(bytes)
                .map_err(|error| AdminError::Internal(format!("a new object: {error}")))?;
            let deployed = DeployedObject::of(&object);
            let mut settings = new_settings(deployed.definition);
            if deployed.enforces_tenants != Some(true) && has_ignorable_tenants(deployed.definition)
            {
                settings.retain(|it| *it != NATIVE_KAFKA);
            }
            // Every edge must be able to read that an API is stopped.
            if deployed.started != Some(false)
                && let Some(policy) = settings.first()
            {
                let what = format!("this configuration of {policy}");
                // The author of a manifest may not have written the setting.
                let cause = format!(
                    "a setting of release 0.3.0, such as a default of tidegate/v2, cannot be deployed before `tidegate cluster raise-level`: {what}"
                );
                check_level(write.state, &cause, level::EDGE_REQUIREMENTS)?;
                if let Some(environment) = &organization {
                    self.require_new_edges(environment, &what)?;
                    edge_requirement::deny_on_older_edges(&mut object);
                } else {
                    edge_requirement::mark(&mut object);
                }
                *bytes = to_bytes(&object)?;
            }
        }
        Ok(())
    }
}

/// Names each place in a definition that has a setting which older edges would ignore.
pub fn new_settings(definition: &Value) -> Vec<&'static str> {
    let mut found = policies_with_new_settings(definition);
    found.extend(kafka_endpoint_choice(definition));
    found.extend(RouteListener::of_definition(definition).map(|_| "the route listener"));
    found
}

/// Returns the type of Kafka endpoints that have tenants or alternatives. Older edges use the first whatever their tenant.
fn kafka_endpoint_choice(definition: &Value) -> Option<&'static str> {
    let group = EndpointGroup::of(Outline::of(definition).endpoint_groups.first());
    let endpoint = group.endpoints.first();
    let has_choice = endpoint.tenants.first().is_string() || group.endpoints.iter().count() > 1;
    (endpoint.kind == NATIVE_KAFKA && has_choice).then_some(NATIVE_KAFKA)
}
