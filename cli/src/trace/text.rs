//! Renders a trace as text, in execution order: plans, request flows, endpoint, response flows,
//! final response.

use tidegate_proto::{
    admin::v1::DebugApiResponse,
    report::v1::{
        Change, EndpointTrace, FailureTrace, FlowTrace, StepTrace, Trace, TracedMessage,
        step_trace::Outcome,
    },
};

use super::json::millis;

/// Maximum length of a value; `-o wide` and `-o json` do not truncate.
const VALUE_CHARS_MAX: usize = 100;

/// Text buffer for a trace.
struct TraceWriter {
    text: String,
    is_wide: bool,
}

/// Writes a trace of the request `line`; a wide one shows all messages whole.
pub(crate) fn text(reply: &DebugApiResponse, line: &str, is_wide: bool) -> String {
    let trace = reply.trace.clone().unwrap_or_default();
    let mut writer = TraceWriter {
        text: String::new(),
        is_wide,
    };
    let took = millis(trace.duration_us);
    let status = match &trace.response {
        Some(response) => response.status.to_string(),
        None => "no response".to_owned(),
    };
    writer.line(
        0,
        &format!("{line} on {}: {status} in {took} ms", reply.edge),
    );
    writer.plans(&trace);
    writer.phase("request", "REQUEST", &trace);
    if let Some(endpoint) = &trace.endpoint {
        writer.endpoint(endpoint);
    }
    writer.phase("response", "RESPONSE", &trace);
    if let Some(response) = &trace.response {
        writer.title("response to the client");
        writer.line(1, &response.status.to_string());
        writer.message(response, true);
    }
    if let Some(failure) = &trace.failure {
        writer.line(1, &format!("error: {}", format_failure(failure)));
    }
    writer.text
}

impl TraceWriter {
    fn line(&mut self, depth: usize, text: &str) {
        if !self.text.is_empty() {
            self.text.push('\n');
        }
        self.text.push_str(&"  ".repeat(depth));
        // Replace control characters, so that endpoints and clients cannot inject terminal escapes.
        let shown = text
            .chars()
            .map(|c| if c.is_control() { '\u{fffd}' } else { c });
        self.text.extend(shown);
    }

    fn title(&mut self, text: &str) {
        self.line(0, "");
        self.line(0, text);
    }

    fn plans(&mut self, trace: &Trace) {
        self.title("plans");
        for plan in &trace.plans {
            let detail = if plan.chosen { "chosen" } else { &plan.reason };
            self.line(1, &format!("{} ({}): {detail}", plan.name, plan.security));
        }
    }

    /// Writes the flows of a phase with their steps. Skipped flows are listed only in the request
    /// phase.
    fn phase(&mut self, title: &str, phase: &str, trace: &Trace) {
        let steps = || trace.steps.iter().filter(|step| step.phase == phase);
        let is_request = phase == "REQUEST";
        let is_listed =
            |flow: &&FlowTrace| is_request || steps().any(|step| step.flow == flow.place);
        let flows: Vec<&FlowTrace> = trace.flows.iter().filter(is_listed).collect();
        if flows.is_empty() {
            return;
        }
        self.title(title);
        for flow in flows {
            let name = match flow.name.as_str() {
                "" => flow.place.clone(),
                name => format!("{name} ({})", flow.place),
            };
            if !flow.chosen {
                self.line(1, &format!("flow {name}: not run, {}", flow.reason));
                continue;
            }
            self.line(1, &format!("flow {name}"));
            for step in steps().filter(|step| step.flow == flow.place) {
                self.step(step);
            }
        }
        if is_request && trace.steps_left_out > 0 {
            self.line(1, &format!("{} more steps", trace.steps_left_out));
        }
    }

    fn step(&mut self, step: &StepTrace) {
        let name = if step.name == step.policy {
            step.policy.clone()
        } else {
            format!("{} ({})", step.name, step.policy)
        };
        // Indent the steps of a shared policy group below the step that references it.
        let depth = 2 + step.place.matches(".steps[").count();
        let took = format!("{} ms", millis(step.duration_us));
        let detail = match step.outcome() {
            Outcome::Unspecified => "unfinished".to_owned(),
            Outcome::Continued => took,
            Outcome::Skipped if step.condition_error.is_empty() => {
                "skipped, its condition does not hold".to_owned()
            }
            Outcome::Skipped => {
                let error = &step.condition_error;
                format!("skipped, its condition cannot be evaluated: {error}")
            }
            Outcome::Answered => format!("{took}, responded directly"),
            Outcome::Failed => {
                let failure = step
                    .failure
                    .as_ref()
                    .map(format_failure)
                    .unwrap_or_default();
                format!("{took}, failed: {failure}")
            }
        };
        self.line(depth, &format!("{name}: {detail}"));
        for change in &step.changes {
            let text = self.format_change(change);
            self.line(depth + 1, &text);
        }
    }

    fn format_change(&self, change: &Change) -> String {
        let Change {
            part,
            name,
            before,
            after,
        } = change;
        let what = format!("{part} {name}");
        let what = what.trim_end();
        let value = |text: &str| self.value(text);
        match (before, after) {
            (None, Some(after)) => format!("+ {what}: {}", value(after)),
            (Some(before), None) => format!("- {what}: {}", value(before)),
            (Some(before), Some(after)) => {
                format!("~ {what}: {} -> {}", value(before), value(after))
            }
            (None, None) => what.to_owned(),
        }
    }

    /// One line of a text, shortened unless the page is wide.
    fn value(&self, text: &str) -> String {
        let line = text.split_whitespace().collect::<Vec<_>>().join(" ");
        match line.char_indices().nth(VALUE_CHARS_MAX) {
            Some((end, _)) if !self.is_wide => {
                format!("{}…", line.get(..end).unwrap_or_default())
            }
            _ => line,
        }
    }

    fn endpoint(&mut self, endpoint: &EndpointTrace) {
        self.title("endpoint");
        let method = endpoint.request.as_ref();
        let method = method.map_or("", |request| request.method.as_str());
        let status = match &endpoint.response {
            Some(response) => response.status.to_string(),
            None => "no response".to_owned(),
        };
        let took = millis(endpoint.duration_us);
        self.line(
            1,
            &format!("{method} {}: {status} in {took} ms", endpoint.url),
        );
        let was_retried = endpoint.attempts.len() > 1
            || endpoint
                .attempts
                .iter()
                .any(|one| one.answered + one.unanswered > 1);
        for one in endpoint.attempts.iter().filter(|_| was_retried) {
            let (responses, failures) = (one.answered, one.unanswered);
            let name = format!("{}/{}", one.group, one.endpoint);
            self.line(
                2,
                &format!("{name}: {responses} with a response, {failures} without"),
            );
        }
        if let Some(request) = &endpoint.request {
            self.message(request, self.is_wide);
        }
        if let Some(response) = endpoint.response.as_ref().filter(|_| self.is_wide) {
            self.line(1, &response.status.to_string());
            self.message(response, true);
        }
    }

    fn message(&mut self, message: &TracedMessage, with_body: bool) {
        for field in &message.headers {
            let value = self.value(&field.value);
            self.line(2, &format!("{}: {value}", field.name));
        }
        if with_body && !message.body.is_empty() {
            self.line(0, "");
            for line in message.body.lines() {
                self.line(2, &line.replace('\t', "  "));
            }
        }
    }
}

fn format_failure(failure: &FailureTrace) -> String {
    let status = failure.status.to_string();
    let parts = [&status, &failure.key, &failure.message, &failure.cause];
    let parts = parts.into_iter().filter(|part| !part.is_empty());
    parts.cloned().collect::<Vec<_>>().join(", ")
}
