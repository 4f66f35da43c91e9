//! Writes SASL responses in the form that the client uses.

use std::time::Duration;

use tidegate_kafka_codec::{
    Frame, RequestHead, Text as KafkaText,
    typed::{
        self, ResponseError,
        messages::{
            SaslAuthenticateRequest, SaslAuthenticateResponse, SaslHandshakeRequest,
            SaslHandshakeResponse,
        },
    },
};

use super::{
    access::Access,
    handshake::{AGAIN_LATER, HANDSHAKES},
    step::{Refusal, Step},
};

/// How a reply is wrapped.
#[derive(Clone, Copy)]
pub(super) enum Form {
    Raw,
    Response { version: i16, correlation: i32 },
}

impl Form {
    /// A token of the server; `lifetime_ms` is how long the client is known now.
    pub(super) fn answer(self, token: Vec<u8>, lifetime_ms: Option<i64>) -> Option<Frame> {
        match self {
            Self::Raw => Some(Frame::unchanged(token.into())),
            Self::Response { .. } => {
                let response = SaslAuthenticateResponse::default().with_auth_bytes(token.into());
                self.response(response.with_session_lifetime_ms(lifetime_ms.unwrap_or(0)))
            }
        }
    }

    /// The end of an authentication that failed. Tokens without heads have no place for it: the connection just ends.
    pub(super) fn failure(self, error: ResponseError) -> Option<Frame> {
        let message = KafkaText::from_static_str(match error {
            ResponseError::SaslAuthenticationFailed => "Authentication failed",
            _ => "Unexpected request",
        });
        let response = SaslAuthenticateResponse::default()
            .with_error_code(error.code())
            .with_error_message(Some(message));
        self.response(response)
    }

    fn response(self, mut response: SaslAuthenticateResponse) -> Option<Frame> {
        let Self::Response {
            version,
            correlation,
        } = self
        else {
            return None;
        };
        if version == 0 {
            response.session_lifetime_ms = 0;
        }
        typed::response::<SaslAuthenticateRequest>(version, correlation, &response).ok()
    }
}

/// The answer to a handshake: what a client may ask for. It looks the same in all versions.
pub(super) fn offer(head: &RequestHead, access: &Access, error: i16) -> Option<Frame> {
    let mechanisms = access.mechanisms().iter();
    let mechanisms = mechanisms.map(|mechanism| KafkaText::from_static_str(mechanism.name()));
    let response = SaslHandshakeResponse::default()
        .with_error_code(error)
        .with_mechanisms(mechanisms.collect());
    let version = head.version.clamp(*HANDSHAKES.start(), *HANDSHAKES.end());
    typed::response::<SaslHandshakeRequest>(version, head.correlation, &response).ok()
}

pub(super) fn refused(reason: Refusal) -> Step {
    let is_welcome = reason == Refusal::Undecided;
    Step::Refused {
        answer: None,
        delay: if is_welcome {
            AGAIN_LATER
        } else {
            Duration::ZERO
        },
        reason,
    }
}
