//! A trace for people: plans, request, endpoint, response, answer, in the order in which it happened.

use tidegate_proto::{
    admin::v1::DebugApiResponse,
    report::v1::{
        Change, EndpointTrace, FailureTrace, FlowTrace, StepTrace, Trace, TracedMessage,
        step_trace::Outcome,
    },
};

use super::json::millis;

/// Longest value that stands in one line; `-o wide` and `-o json` show all of it.
const VALUE_CHARS_MAX: usize = 100;

/// Lines of text that grow.
struct Page {
    text: String,
    is_wide: bool,
}

/// Writes a trace of the request `line`; a wide one shows all messages whole.
pub(crate) fn text(answer: &DebugApiResponse, line: &str, is_wide: bool) -> String {
    let trace = answer.trace.clone().unwrap_or_default();
    let mut page = Page {
        text: String::new(),
        is_wide,
    };
    let took = millis(trace.duration_us);
    let status = match &trace.response {
        Some(response) => response.status.to_string(),
        None => "no response".to_owned(),
    };
    page.line(
        0,
        &format!("{line} on {}: {status} in {took} ms", answer.edge),
    );
    page.plans(&trace);
    page.phase("request", "REQUEST", &trace);
    if let Some(endpoint) = &trace.endpoint {
        page.endpoint(endpoint);
    }
    page.phase("response", "RESPONSE", &trace);
    if let Some(response) = &trace.response {
        page.title("answer");
        page.line(1, &response.status.to_string());
        page.message(response, true);
    }
    if let Some(failure) = &trace.failure {
        page.line(1, &format!("error: {}", described(failure)));
    }
    page.text
}

impl Page {
    fn line(&mut self, depth: usize, text: &str) {
        if !self.text.is_empty() {
            self.text.push('\n');
        }
        self.text.push_str(&"  ".repeat(depth));
        // What endpoints and clients send must not steer the terminal.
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
            let said = if plan.chosen { "chosen" } else { &plan.reason };
            self.line(1, &format!("{} ({}): {said}", plan.name, plan.security));
        }
    }

    /// The flows of a phase with their steps. What did not run is told once, with the request.
    fn phase(&mut self, title: &str, phase: &str, trace: &Trace) {
        let steps = || trace.steps.iter().filter(|step| step.phase == phase);
        let is_request = phase == "REQUEST";
        let is_told = |flow: &&FlowTrace| is_request || steps().any(|step| step.flow == flow.place);
        let flows: Vec<&FlowTrace> = trace.flows.iter().filter(is_told).collect();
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
        // Steps of a shared policy group stand below the one that names it.
        let depth = 2 + step.place.matches(".steps[").count();
        let took = format!("{} ms", millis(step.duration_us));
        let said = match step.outcome() {
            Outcome::Unspecified => "has not ended".to_owned(),
            Outcome::Continued => took,
            Outcome::Skipped if step.condition_error.is_empty() => {
                "skipped, its condition does not hold".to_owned()
            }
            Outcome::Skipped => {
                let error = &step.condition_error;
                format!("skipped, its condition cannot be evaluated: {error}")
            }
            Outcome::Answered => format!("{took}, gave the answer itself"),
            Outcome::Failed => {
                let failure = step.failure.as_ref().map(described).unwrap_or_default();
                format!("{took}, failed: {failure}")
            }
        };
        self.line(depth, &format!("{name}: {said}"));
        for change in &step.changes {
            let text = self.changed(change);
            self.line(depth + 1, &text);
        }
    }

    fn changed(&self, change: &Change) -> String {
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
            None => "no answer".to_owned(),
        };
        let took = millis(endpoint.duration_us);
        self.line(
            1,
            &format!("{method} {}: {status} in {took} ms", endpoint.url),
        );
        let is_telling = endpoint.attempts.len() > 1
            || endpoint
                .attempts
                .iter()
                .any(|one| one.answered + one.unanswered > 1);
        for one in endpoint.attempts.iter().filter(|_| is_telling) {
            let (answered, unanswered) = (one.answered, one.unanswered);
            let name = format!("{}/{}", one.group, one.endpoint);
            self.line(2, &format!("{name}: {answered} answered, {unanswered} not"));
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

fn described(failure: &FailureTrace) -> String {
    let status = failure.status.to_string();
    let parts = [&status, &failure.key, &failure.message, &failure.cause];
    let parts = parts.into_iter().filter(|part| !part.is_empty());
    parts.cloned().collect::<Vec<_>>().join(", ")
}
