//! Computes the patches that bring statuses up to date.

mod class;
mod conditions;
mod gateway;
mod listeners;
mod patch;
mod policy;
mod route;

use std::collections::BTreeMap;

pub use patch::StatusPatch;
pub use route::route_status;
use tidegate_model::gateway::Problem;

use super::{context::Context, routes::RouteSummary};
use crate::objects::Key;

/// Returns the patches of GatewayClasses, Gateways, ListenerSets and BackendTLSPolicies.
///
/// `gateway_problems` has the problems of each manifest by its name, and those of the controller
/// under the empty name. `now` is a time in RFC 3339.
pub fn other_statuses(
    ctx: &Context<'_>,
    routes: &BTreeMap<Key, RouteSummary>,
    gateway_problems: &BTreeMap<String, Vec<Problem>>,
    now: &str,
) -> Vec<StatusPatch> {
    let own_problem = gateway_problems.get("").and_then(|all| all.first());
    let mut patches = class::patches(ctx, own_problem, now);
    patches.extend(gateway::patches(ctx, routes, gateway_problems, now));
    patches.extend(policy::patches(ctx, routes, now));
    patches
}
