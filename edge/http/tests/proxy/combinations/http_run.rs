//! Sends an input through the HTTP data plane.

use serde_json::{Value, json};
use tidegate_policy::Phase;

use super::{
    api_type::ApiType,
    deployment::{Deployment, Outcome},
    mocks::settings,
};
use crate::{
    client::send,
    edge::{Edge, LogFile},
};

const PUBLISHED: &str = "would be published:";

impl Deployment<'_> {
    pub fn run_http(mut self) -> Outcome {
        let (api_type, phase) = (self.case.api_type, self.case.phase);
        let is_published = api_type == ApiType::Message && phase == Phase::MessageRequest;
        if is_published {
            self.api["flows"]
                .as_array_mut()
                .unwrap()
                .push(message_echo());
        }
        let (log, file) = LogFile::start();
        let edge = Edge::with(&self.snapshot(), settings(), Some(log));
        let request = api_type.request(phase, self.input);
        let headers = Vec::from_iter(
            request
                .headers
                .iter()
                .map(|(name, value)| (name.as_str(), value.as_str())),
        );
        let (mut lines, mut is_forwarded) = (Vec::new(), false);
        for _ in 0..self.input.times {
            let response = send(
                edge.address,
                &request.method,
                &request.target,
                &headers,
                &request.body,
            );
            let received = Vec::from_iter(self.example.mocks.received.try_iter());
            is_forwarded = match api_type {
                ApiType::Message if is_published => response.body.contains(PUBLISHED),
                ApiType::Message => {
                    response.status == 202
                        || ["event: message", "event: binary"]
                            .iter()
                            .any(|event| response.body.contains(event))
                }
                _ => !received.is_empty(),
            };
            for request in received {
                lines.push(format!("endpoint: {}{}", request.head, request.body));
            }
            lines.push(format!("client: {}\n\n{}", response.head, response.body));
        }
        let logged = |record: &Value| {
            let fields = ["status", "outcome", "error-key", "user", "custom-metrics"];
            format!("log: {}", json!(fields.map(|field| &record[field])))
        };
        let mut records = Vec::from_iter(file.records(edge).iter().map(logged));
        // Two workers write them.
        records.sort();
        Outcome {
            is_forwarded,
            transcript: [lines, records].concat().join("\n"),
        }
    }
}

/// A last flow that returns each message to its publisher, because the endpoint `mock` shows none.
fn message_echo() -> Value {
    let message = format!("{PUBLISHED} {{#message.headers}} {{#message.content}}");
    let configuration = json!({"schema": r#"{"not": {}}"#, "errorMessage": message});
    json!({"publish": [{"policy": "json-validation", "configuration": configuration}]})
}
