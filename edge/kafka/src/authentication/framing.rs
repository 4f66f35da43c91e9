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
    handshake::{HANDSHAKE_VERSIONS, RETRY_DELAY},
    step::{AuthError, AuthStep},
};

/// Framing of a SASL response.
#[derive(Clone, Copy)]
pub(super) enum Framing {
    Raw,
    Response { version: i16, correlation: i32 },
}

impl Framing {
    /// Frames a server token; `lifetime_ms` is the remaining session lifetime.
    pub(super) fn token_response(self, token: Vec<u8>, lifetime_ms: Option<i64>) -> Option<Frame> {
        match self {
            Self::Raw => Some(Frame::unchanged(token.into())),
            Self::Response { .. } => {
                let response = SaslAuthenticateResponse::default().with_auth_bytes(token.into());
                self.response(response.with_session_lifetime_ms(lifetime_ms.unwrap_or(0)))
            }
        }
    }

    /// Builds the response to a failed authentication. Raw framing cannot carry an error, so the
    /// connection just closes.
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

/// Builds the handshake response with the supported mechanisms. It is the same in all versions.
pub(super) fn handshake_response(head: &RequestHead, access: &Access, error: i16) -> Option<Frame> {
    let mechanisms = access.mechanisms().iter();
    let mechanisms = mechanisms.map(|mechanism| KafkaText::from_static_str(mechanism.name()));
    let response = SaslHandshakeResponse::default()
        .with_error_code(error)
        .with_mechanisms(mechanisms.collect());
    let version = head
        .version
        .clamp(*HANDSHAKE_VERSIONS.start(), *HANDSHAKE_VERSIONS.end());
    typed::response::<SaslHandshakeRequest>(version, head.correlation, &response).ok()
}

pub(super) fn rejected(reason: AuthError) -> AuthStep {
    let is_retryable = reason == AuthError::Unavailable;
    AuthStep::Rejected {
        response: None,
        delay: if is_retryable {
            RETRY_DELAY
        } else {
            Duration::ZERO
        },
        reason,
    }
}
