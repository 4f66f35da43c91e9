//! Iterates over the flows of an API and their phases, and recognises the steps that protect it.

use tidegate_model::api::{Api, Flow, Step};
use tidegate_policy::{Phase, Placement};

use crate::{configuration::normalized, registry::find};

/// What is expected of an API that has a step or a selector for MCP calls.
pub(super) const NEEDS_MCP: &str = "an API with the entrypoint mcp-proxy or mcp";

/// Returns the flows of the API and of its plans with their paths.
pub(super) fn flows(api: &Api) -> Vec<(&Flow, String)> {
    let of_api = api.flows.iter().enumerate();
    let of_api = of_api.map(|(index, flow)| (flow, format!("flows[{index}]")));
    let of_plans = api.plans.iter().enumerate().flat_map(|(plan_index, plan)| {
        let flows = plan.flows.iter().enumerate();
        flows.map(move |(index, flow)| (flow, format!("plans[{plan_index}].flows[{index}]")))
    });
    of_api.chain(of_plans).collect()
}

/// Returns the steps of each phase of a flow.
pub fn phases(flow: &Flow) -> [(Phase, &[Step]); 7] {
    [
        (Phase::Request, &flow.request),
        (Phase::Response, &flow.response),
        (Phase::MessageRequest, &flow.publish),
        (Phase::MessageResponse, &flow.subscribe),
        (Phase::EntrypointConnect, &flow.entrypoint_connect),
        (Phase::Connect, &flow.connect),
        (Phase::Interact, &flow.interact),
    ]
}

/// Returns whether a step protects an API, by its policy or as it is configured. A shared policy group counts, because it can
/// get such a step without a deployment of the API.
pub(super) fn is_guard(step: &Step) -> bool {
    step.shared_policy_group().is_some()
        || find(&step.policy).is_some_and(|policy| {
            policy.declaration().protection.is_protective() || {
                let configuration = normalized(&step.configuration).unwrap_or_default();
                let report = policy.check(&configuration, &Placement::default());
                report.protection.is_protective()
            }
        })
}
