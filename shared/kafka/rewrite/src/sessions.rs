//! Fetch and share sessions, in which a client sends only the changes since its last request
//! (KIP-227, KIP-932).
//!
//! The partitions that such a request omits were authorised when the session started, for the
//! client that started it. Brokers re-check permissions, but only the gateway's, and let any
//! connection continue any session whose ID it knows or guesses. So a client may continue only the
//! sessions of its own connection. Otherwise it must start a new one, as when a broker has evicted
//! its session.

use bytes::Bytes;
use tidegate_kafka_codec::{ApiKey, ReadError, Struct, Value, peek_response, typed::ResponseError};

use crate::{PendingRequest, pending_request::ShareSession, rejections::Rejections};

/// The latest sessions started on one connection.
#[derive(Debug, Default)]
pub(crate) struct Sessions {
    /// The ID of the fetch session; 0 is none.
    fetch: i64,
    share: Option<ShareSession>,
}

impl Sessions {
    /// Prevents a request, which has client-side names, from using another connection's session.
    /// Returns true if the request changed.
    ///
    /// # Errors
    /// The request continues such a session; this code makes the client start a new one.
    pub(crate) fn check_ownership(
        &self,
        request: &mut Struct,
        pending: &mut PendingRequest,
    ) -> Result<bool, ResponseError> {
        match pending.key {
            ApiKey::FETCH => {
                let id = request.int("SessionId").unwrap_or_default();
                if id == 0 || id == self.fetch {
                    return Ok(false);
                }
                if request.int("SessionEpoch").is_some_and(|epoch| epoch > 0) {
                    return Err(ResponseError::FetchSessionIdNotFound);
                }
                // Otherwise it would close the other connection's session.
                request.set("SessionId", Value::Int(0));
                Ok(true)
            }
            ApiKey::SHARE_FETCH | ApiKey::SHARE_ACKNOWLEDGE => {
                let session = ShareSession::of(request);
                if request.int("ShareSessionEpoch") == Some(0) {
                    pending.new_share_session = session;
                } else if session != self.share {
                    return Err(ResponseError::ShareSessionNotFound);
                }
                Ok(false)
            }
            _ => Ok(false),
        }
    }

    /// Records the session that a response has started.
    pub(crate) fn observe_response(
        &mut self,
        pending: &mut PendingRequest,
        frame: &Bytes,
    ) -> Result<(), ReadError> {
        let number = |field| {
            let value = peek_response(frame, pending.key, pending.version, field)?;
            let number = value.as_ref().and_then(Value::as_int);
            Ok::<_, ReadError>(number.unwrap_or_default())
        };
        match pending.key {
            ApiKey::FETCH => match number("SessionId")? {
                0 => {}
                id => self.fetch = id,
            },
            ApiKey::SHARE_FETCH
                if pending.new_share_session.is_some() && number("ErrorCode")? == 0 =>
            {
                self.share = pending.new_share_session.take();
            }
            _ => {}
        }
        Ok(())
    }
}

/// Disables the fetch session of a request with denied partitions. Brokers repeat a session's
/// errors until the client drops the partition, but they never see denied ones, so the client must
/// send full requests.
///
/// # Errors
/// The client already has a session; this code makes it start again.
pub(crate) fn disable_if_denied(
    request: &mut Struct,
    denied: &Rejections,
) -> Result<(), ResponseError> {
    if denied.is_empty() {
        return Ok(());
    }
    if request.int("SessionEpoch").is_some_and(|epoch| epoch > 0) {
        return Err(ResponseError::InvalidFetchSessionEpoch);
    }
    request.set("SessionEpoch", Value::Int(-1));
    Ok(())
}
