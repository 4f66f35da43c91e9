//! Decides what follows a failed request to a callback.

use std::time::Duration;

use http::StatusCode;
use tidegate_model::{
    api::{FailureClass, WebhookOptions},
    webhook::RetryPolicy,
};
use tidegate_policy::budget::Shed;

/// Why an attempt has failed. No text holds a credential, a URL or the body of a response.
#[derive(Clone, Debug, thiserror::Error)]
pub(super) enum AttemptError {
    #[error("the callback responded with status {}{}", status.as_u16(), explain(*status))]
    Status {
        status: StatusCode,
        retry_after: Option<Duration>,
    },
    #[error("{0}")]
    NoResponse(String),
    /// Nothing was sent, so it does not count as an attempt.
    #[error(transparent)]
    Overloaded(Shed),
    /// No message can be delivered until the configuration changes.
    #[error("{0}")]
    Misconfigured(String),
    #[error("authentication failed at the token endpoint: {cause}")]
    Token { cause: String, is_transient: bool },
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Decision {
    Retry(Duration),
    DeadLetter,
    Skip,
    Fail,
}

fn explain(status: StatusCode) -> &'static str {
    match status.as_u16() {
        300..=399 => ": redirects are not followed",
        401 | 403 => ": authentication failed",
        410 => ": it wants no more messages",
        _ => "",
    }
}

/// Whether a status asks for another attempt.
pub(super) fn is_transient(status: StatusCode) -> bool {
    status.is_server_error() || matches!(status.as_u16(), 408 | 425 | 429)
}

impl AttemptError {
    pub(super) fn status(&self) -> Option<StatusCode> {
        match self {
            Self::Status { status, .. } => Some(*status),
            _ => None,
        }
    }

    /// Decides after the attempt `attempt`, counted from 1. `random` is from 0 to 1.
    pub(super) fn decide(
        &self,
        attempt: u32,
        retry: &RetryPolicy,
        options: &WebhookOptions,
        random: f64,
    ) -> Decision {
        // Without a class it would fail for every message, and must not drain the topic into the dead-letter endpoint.
        let (is_retried, class, retry_after) = match self {
            Self::Status { status, .. } if matches!(status.as_u16(), 401 | 403 | 410) => {
                (false, None, None)
            }
            Self::Status {
                status,
                retry_after,
            } if is_transient(*status) => (true, Some(FailureClass::ServerError), *retry_after),
            Self::Status { .. } => (false, Some(FailureClass::ClientError), None),
            Self::NoResponse(_) => (true, Some(FailureClass::Exception), None),
            Self::Overloaded(_) => (true, None, None),
            Self::Misconfigured(_) => (false, None, None),
            Self::Token { is_transient, .. } => (*is_transient, None, None),
        };
        match (
            retry
                .delay(attempt, retry_after, random)
                .filter(|_| is_retried),
            class,
        ) {
            (Some(delay), _) => Decision::Retry(delay),
            (None, Some(class)) if options.dead_letter_on.contains(&class) => Decision::DeadLetter,
            (None, Some(class)) if !options.fails_on.contains(&class) => Decision::Skip,
            (None, _) => Decision::Fail,
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};
    use tidegate_model::api::Api;

    use super::{Decision::*, *};

    const SECOND: Duration = Duration::from_secs(1);

    fn options(mut entrypoint: Value) -> WebhookOptions {
        entrypoint["type"] = "webhook".into();
        let api = json!({"id": "a", "name": "A", "type": "message", "listeners": [{"type": "subscription", "entrypoints": [entrypoint]}]});
        Api::from_canonical(&api)
            .unwrap()
            .webhook()
            .unwrap()
            .1
            .webhook_options("")
            .unwrap()
    }

    #[test]
    fn decisions_follow_the_table() {
        let retry = RetryPolicy {
            retries: 1,
            is_exponential: false,
            initial_delay: SECOND,
            max_delay: SECOND,
        };
        let columns = [
            json!({}),
            json!({"dlq": {"endpoint": "dead"}}),
            json!({"dlq": {"endpoint": "dead", "on": ["4xx"]}}),
            json!({"configuration": {"interruptConsumptionOnServerError": false}}),
            json!({"configuration": {"interruptConsumptionOnException": false}}),
        ]
        .map(options);
        let statuses = |codes: &[u16]| -> Vec<_> {
            codes
                .iter()
                .map(|code| AttemptError::Status {
                    status: StatusCode::from_u16(*code).unwrap(),
                    retry_after: None,
                })
                .collect()
        };
        let token = |is_transient| AttemptError::Token {
            cause: String::new(),
            is_transient,
        };
        for (errors, is_retried, last) in [
            (
                statuses(&[301, 307, 400, 404, 422]),
                false,
                [Fail, DeadLetter, DeadLetter, Fail, Fail],
            ),
            (statuses(&[401, 403, 410]), false, [Fail; 5]),
            (
                statuses(&[408, 425, 429, 500, 503]),
                true,
                [Fail, DeadLetter, Fail, Skip, Fail],
            ),
            (
                vec![AttemptError::NoResponse(String::new())],
                true,
                [Fail, DeadLetter, Fail, Fail, Skip],
            ),
            (
                vec![AttemptError::Misconfigured(String::new()), token(false)],
                false,
                [Fail; 5],
            ),
            (vec![token(true)], true, [Fail; 5]),
        ] {
            for error in errors {
                let decisions = |attempt| {
                    columns
                        .each_ref()
                        .map(|options| error.decide(attempt, &retry, options, 0.5))
                };
                assert_eq!(
                    decisions(1),
                    if is_retried { [Retry(SECOND); 5] } else { last },
                    "{error:?}"
                );
                assert_eq!(decisions(2), last, "{error:?}");
            }
        }
    }
}
