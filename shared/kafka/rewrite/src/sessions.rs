//! Sessions, in which a client names only what has changed since its last request (KIP-227, KIP-932).
//!
//! What such a request does not name was settled when the session began, by whoever began it. Brokers ask again what their
//! client may read, but theirs is the gateway; and any connection may go on with any session it knows or guesses. So clients
//! go on only with sessions of their own connection. Others begin anew, as they do when a broker has forgotten theirs.

use bytes::Bytes;
use tidegate_kafka_codec::{ApiKey, ReadError, Struct, Value, peek_response, typed::ResponseError};

use crate::{Asked, refusals::Refusals};

/// The sessions that one connection has begun last.
#[derive(Debug, Default)]
pub(crate) struct Sessions {
    /// The id of the fetch session; 0 is none.
    fetch: i64,
    share: Option<ShareSession>,
}

/// Share sessions have no ids: a member of a group has one with each broker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct ShareSession {
    group: Box<str>,
    member: Box<str>,
}

impl ShareSession {
    fn of(request: &Struct) -> Option<Self> {
        Some(Self {
            group: request.text("GroupId")?.into(),
            member: request.text("MemberId")?.into(),
        })
    }
}

impl Sessions {
    /// Keeps a request, which has the names of the client, out of sessions that are not the client's. Says whether it had to be
    /// changed.
    ///
    /// # Errors
    /// It goes on with one: this code makes the client begin anew.
    pub(crate) fn enter(
        &self,
        request: &mut Struct,
        asked: &mut Asked,
    ) -> Result<bool, ResponseError> {
        match asked.key {
            ApiKey::FETCH => {
                let id = request.int("SessionId").unwrap_or_default();
                if id == 0 || id == self.fetch {
                    return Ok(false);
                }
                if request.int("SessionEpoch").is_some_and(|epoch| epoch > 0) {
                    return Err(ResponseError::FetchSessionIdNotFound);
                }
                // It would end that one.
                request.set("SessionId", Value::Int(0));
                Ok(true)
            }
            ApiKey::SHARE_FETCH | ApiKey::SHARE_ACKNOWLEDGE => {
                let session = ShareSession::of(request);
                if request.int("ShareSessionEpoch") == Some(0) {
                    asked.begins = session;
                } else if session != self.share {
                    return Err(ResponseError::ShareSessionNotFound);
                }
                Ok(false)
            }
            _ => Ok(false),
        }
    }

    /// Learns from a response which session has begun.
    pub(crate) fn learn(&mut self, asked: &mut Asked, frame: &Bytes) -> Result<(), ReadError> {
        let number = |field| {
            let value = peek_response(frame, asked.key, asked.version, field)?;
            let number = value.as_ref().and_then(Value::as_int);
            Ok::<_, ReadError>(number.unwrap_or_default())
        };
        match asked.key {
            ApiKey::FETCH => match number("SessionId")? {
                0 => {}
                id => self.fetch = id,
            },
            ApiKey::SHARE_FETCH if asked.begins.is_some() && number("ErrorCode")? == 0 => {
                self.share = asked.begins.take();
            }
            _ => {}
        }
        Ok(())
    }
}

/// Brokers repeat the errors of a fetch session until the client forgets the partition. They never hear of what is denied, so
/// whoever names that gets no session, and names everything each time.
///
/// # Errors
/// The client has a session already: this code makes it begin anew.
pub(crate) fn end(request: &mut Struct, denied: &Refusals) -> Result<(), ResponseError> {
    if denied.is_empty() {
        return Ok(());
    }
    if request.int("SessionEpoch").is_some_and(|epoch| epoch > 0) {
        return Err(ResponseError::InvalidFetchSessionEpoch);
    }
    request.set("SessionEpoch", Value::Int(-1));
    Ok(())
}
