//! Converts a trace to the JSON value that `-o json` prints.

use serde_json::{Value, json};
use tidegate_proto::{admin::v1::DebugApiResponse, report::v1 as pb};

/// The shape of `debug -o json`.
pub(crate) fn value(reply: &DebugApiResponse) -> Value {
    let trace = reply.trace.clone().unwrap_or_default();
    json!({
        "edge": reply.edge,
        "api": reply.api,
        "durationMs": millis(trace.duration_us),
        "timedOut": trace.timed_out,
        "plans": trace.plans.iter().map(plan).collect::<Vec<_>>(),
        "flows": trace.flows.iter().map(flow).collect::<Vec<_>>(),
        "steps": trace.steps.iter().map(step).collect::<Vec<_>>(),
        "stepsLeftOut": trace.steps_left_out,
        "endpoint": trace.endpoint.as_ref().map(endpoint),
        "response": trace.response.as_ref().map(response),
        "failure": trace.failure.as_ref().map(failure),
    })
}

#[expect(
    clippy::cast_precision_loss,
    clippy::as_conversions,
    reason = "times of requests are far below 2^52 microseconds"
)]
pub(super) fn millis(micros: u64) -> f64 {
    micros as f64 / 1000.0
}

fn optional(text: &str) -> Option<&str> {
    (!text.is_empty()).then_some(text)
}

fn plan(plan: &pb::PlanTrace) -> Value {
    json!({
        "id": plan.id,
        "name": plan.name,
        "security": plan.security,
        "chosen": plan.chosen,
        "reason": optional(&plan.reason),
    })
}

fn flow(flow: &pb::FlowTrace) -> Value {
    json!({
        "place": flow.place,
        "name": flow.name,
        "chosen": flow.chosen,
        "reason": optional(&flow.reason),
    })
}

/// Returns the JSON name of a step's outcome.
fn outcome(step: &pb::StepTrace) -> &'static str {
    use pb::step_trace::Outcome;
    match step.outcome() {
        Outcome::Unspecified => "UNFINISHED",
        Outcome::Continued => "CONTINUED",
        Outcome::Skipped => "SKIPPED",
        Outcome::Answered => "ANSWERED",
        Outcome::Failed => "FAILED",
    }
}

fn step(step: &pb::StepTrace) -> Value {
    let changes = step.changes.iter().map(|change| {
        json!({
            "part": change.part,
            "name": optional(&change.name),
            "before": change.before,
            "after": change.after,
        })
    });
    json!({
        "phase": step.phase,
        "flow": step.flow,
        "place": step.place,
        "policy": step.policy,
        "name": step.name,
        "condition": step.condition,
        "conditionError": optional(&step.condition_error),
        "outcome": outcome(step),
        "durationMs": millis(step.duration_us),
        "changes": changes.collect::<Vec<_>>(),
        "failure": step.failure.as_ref().map(failure),
    })
}

fn headers(message: &pb::TracedMessage) -> Vec<Value> {
    let headers = message.headers.iter();
    headers
        .map(|field| json!({"name": field.name, "value": field.value}))
        .collect()
}

fn response(message: &pb::TracedMessage) -> Value {
    json!({
        "status": message.status,
        "headers": headers(message),
        "body": message.body,
    })
}

fn endpoint(endpoint: &pb::EndpointTrace) -> Value {
    let request = endpoint.request.as_ref().map(|message| {
        json!({
            "method": message.method,
            "headers": headers(message),
            "body": message.body,
        })
    });
    let attempts = endpoint.attempts.iter().map(|attempts| {
        json!({
            "group": attempts.group,
            "endpoint": attempts.endpoint,
            "answered": attempts.answered,
            "unanswered": attempts.unanswered,
        })
    });
    json!({
        "url": endpoint.url,
        "durationMs": millis(endpoint.duration_us),
        "request": request,
        "response": endpoint.response.as_ref().map(response),
        "attempts": attempts.collect::<Vec<_>>(),
    })
}

fn failure(failure: &pb::FailureTrace) -> Value {
    json!({
        "status": failure.status,
        "key": optional(&failure.key),
        "message": optional(&failure.message),
        "cause": optional(&failure.cause),
    })
}
