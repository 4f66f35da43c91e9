//! Organisation flows, which wrap the flows of every API.

use crate::{
    api::{Flow, FlowExecution, FlowMode, SHARED_POLICY_GROUP},
    limits,
    read::JsonCursor,
    validate::instead_of_second_selector,
};

/// The ID of the only organisation.
pub const ORGANIZATION_ID: &str = "DEFAULT";
/// Phases that organisation flows must not use: they only handle requests and responses.
const UNSUPPORTED_PHASES: &[&str] = &["publish", "subscribe", "connect", "interact"];

/// The organisation settings that edges need.
#[derive(Debug, Clone, PartialEq)]
pub struct Organization {
    /// Its name.
    pub name: String,
    /// How flows are chosen.
    pub mode: FlowMode,
    /// Its flows; one with tags runs on edges that accept them.
    pub flows: Vec<Flow>,
}

impl Organization {
    pub(super) fn read(at: &JsonCursor<'_>) -> Option<Self> {
        at.fields()?;
        let id = super::definition::identifier(at, "id");
        if !id.is_empty()
            && id != ORGANIZATION_ID
            && let Some(field) = at.field("id")
        {
            field.fail(format!("{ORGANIZATION_ID}, the only organisation"));
        }
        let flows = at.list("flows", limits::FLOWS);
        for flow in &flows {
            check(flow);
        }
        let execution = at.field("flowExecution");
        let execution = execution.map(|at| FlowExecution::read(&at));
        Some(Self {
            name: at.resource_name(at.text("name", limits::NAME).unwrap_or_default()),
            mode: execution.unwrap_or_default().mode,
            flows: flows.iter().filter_map(Flow::read).collect(),
        })
    }
}

fn check(flow: &JsonCursor<'_>) {
    for phase in UNSUPPORTED_PHASES {
        if let Some(steps) = flow.field(phase)
            && steps
                .value()
                .as_array()
                .is_some_and(|steps| !steps.is_empty())
        {
            steps.fail("no steps: an organisation's flows have request and response");
        }
    }
    let mut seen = Vec::new();
    if let Some(group) = flow.field("endpointGroup") {
        group.fail("no endpoint group: only an API has those");
    }
    for selector in flow.list("selectors", limits::SELECTORS) {
        let Some(kind) = selector.field("type") else {
            continue;
        };
        let text = kind.value().as_str().unwrap_or_default().to_lowercase();
        if text == "channel" {
            kind.fail("http or condition");
        }
        if seen.contains(&text) {
            kind.fail(instead_of_second_selector(&text));
        }
        seen.push(text);
    }
    for phase in ["request", "response"] {
        for step in flow.list(phase, limits::STEPS) {
            if let Some(policy) = step.field("policy")
                && policy.value() == SHARED_POLICY_GROUP
            {
                policy.fail("a policy other than a shared policy group: those belong to APIs");
            }
        }
    }
}
