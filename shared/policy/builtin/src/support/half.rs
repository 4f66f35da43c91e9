//! Access to the request or response side of an exchange, and body replacement.

use bytes::Bytes;
use http::{
    HeaderMap, HeaderValue,
    header::{CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_TYPE},
};
use tidegate_expression::Requirements;
use tidegate_json::LazyDocument;
use tidegate_policy::{
    AsyncPolicy, Compiled, Content, Exchange, Headers, Phase, Progress, Services,
};

/// The phases of a policy that works on requests, responses and messages.
pub(crate) const WITH_MESSAGES: &[Phase] = &[
    Phase::Request,
    Phase::Response,
    Phase::MessageRequest,
    Phase::MessageResponse,
];

/// The request or the response. In a message phase, bodies and media types are those of the current message, which
/// is a request if it is published.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum MessageSide {
    Request,
    Response,
}

impl MessageSide {
    /// Returns the needs of a step that reads the body of its phase.
    pub(crate) fn needs_in(phase: Phase) -> Requirements {
        Requirements {
            request_content: phase == Phase::Request,
            response_content: phase == Phase::Response,
            ..Requirements::NONE
        }
    }

    pub(crate) fn headers(self, exchange: &Exchange) -> &HeaderMap {
        match self {
            Self::Request => &exchange.request.headers,
            Self::Response => &exchange.response.headers,
        }
    }

    pub(crate) fn headers_mut(self, exchange: &mut Exchange) -> &mut Headers {
        match self {
            Self::Request => &mut exchange.request.headers,
            Self::Response => &mut exchange.response.headers,
        }
    }

    /// Returns the media type as text, without checking its form.
    pub(crate) fn content_type(self, exchange: &Exchange) -> Option<&str> {
        if let Some(message) = &exchange.message {
            return message.headers.text(CONTENT_TYPE.as_str());
        }
        self.headers(exchange)
            .get(CONTENT_TYPE)
            .and_then(|value| value.to_str().ok())
    }

    /// Returns the body, unless there is none or it is empty.
    pub(crate) fn body(self, exchange: &Exchange) -> Option<&Bytes> {
        self.content(exchange)
            .bytes()
            .filter(|bytes| !bytes.is_empty())
    }

    /// Like [`Self::body`], as the JSON document that steps share.
    pub(crate) fn json_body(self, exchange: &Exchange) -> Option<LazyDocument> {
        self.body(exchange)
            .map(|_| self.content(exchange).document().clone())
    }

    fn content(self, exchange: &Exchange) -> &Content {
        match (&exchange.message, self) {
            (Some(message), _) => &message.content,
            (None, Self::Request) => &exchange.request.content,
            (None, Self::Response) => &exchange.response.content,
        }
    }

    /// Replaces the body, and drops the headers that described the old one.
    pub(crate) fn replace_body(self, exchange: &mut Exchange, body: Bytes) {
        if let Some(message) = &mut exchange.message {
            message.headers.remove(CONTENT_LENGTH.as_str());
            message.headers.remove(CONTENT_ENCODING.as_str());
            return message.content.set(body);
        }
        let headers = self.headers_mut(exchange);
        headers.remove(CONTENT_LENGTH);
        headers.remove(CONTENT_ENCODING);
        self.content_mut(exchange).set(body);
    }

    /// Replaces the body and sets its media type.
    ///
    /// # Errors
    /// Fails if the message has too many headers to add `Content-Type`.
    pub(crate) fn convert_body(
        self,
        exchange: &mut Exchange,
        body: impl Into<Bytes>,
        media_type: HeaderValue,
    ) -> Result<(), String> {
        self.replace_body(exchange, body.into());
        if let Some(message) = &mut exchange.message {
            message
                .headers
                .set(CONTENT_TYPE.as_str(), Bytes::from_owner(media_type));
            return Ok(());
        }
        let headers = self.headers_mut(exchange);
        match headers.try_insert(CONTENT_TYPE, media_type) {
            Ok(_) => Ok(()),
            Err(_full) => Err("too many headers".to_owned()),
        }
    }

    fn content_mut(self, exchange: &mut Exchange) -> &mut Content {
        match self {
            Self::Request => &mut exchange.request.content,
            Self::Response => &mut exchange.response.content,
        }
    }
}

/// A policy that does the same to requests and to responses, and may wait.
pub(crate) trait EitherHalf: Send + Sync {
    /// See [`AsyncPolicy::ignores_body`].
    fn ignores_body(&self, _half: MessageSide, _exchange: &Exchange) -> bool {
        false
    }

    /// Runs in the phase of `half`.
    fn run<'a>(
        &'a self,
        half: MessageSide,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Progress<'a>;
}

/// Wraps a policy for both phases.
pub(crate) fn on_either_half(policy: impl EitherHalf + 'static, needs: Requirements) -> Compiled {
    Compiled::asynchronous(OnEitherHalf(policy), needs)
}

struct OnEitherHalf<P>(P);

impl<P: EitherHalf> AsyncPolicy for OnEitherHalf<P> {
    fn ignores_body(&self, phase: Phase, exchange: &Exchange) -> bool {
        let half = if phase == Phase::Request {
            MessageSide::Request
        } else {
            MessageSide::Response
        };
        self.0.ignores_body(half, exchange)
    }

    fn on_request<'a>(
        &'a self,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Progress<'a> {
        self.0.run(MessageSide::Request, exchange, services)
    }

    fn on_response<'a>(
        &'a self,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Progress<'a> {
        self.0.run(MessageSide::Response, exchange, services)
    }

    fn on_message<'a>(
        &'a self,
        phase: Phase,
        exchange: &'a mut Exchange,
        services: &'a Services,
    ) -> Progress<'a> {
        match phase {
            Phase::MessageRequest => self.on_request(exchange, services),
            _ => self.on_response(exchange, services),
        }
    }
}
