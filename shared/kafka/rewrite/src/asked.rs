//! What is decided about a request, and remembered of it until its response is there.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use tidegate_kafka_codec::{ApiKey, Direction, Frame, ReadError, Struct, layout};
use tidegate_policy::KafkaRecords;

use crate::{naming::Naming, sessions::ShareSession};

/// What becomes of a request.
#[derive(Debug)]
pub enum Inward {
    /// It goes to the broker.
    Forward {
        /// What to send.
        frame: Frame,
        /// What [`Rewriter::response`](crate::Rewriter::response) has to know of it.
        asked: Asked,
    },
    /// Nothing of it may reach the broker: this is the answer, in its turn.
    Answer(Frame),
    /// It names topics by ids that nobody has seen. Ask the broker for them, let the [`Cluster`](crate::Cluster) learn them
    /// and try the same request again: those that are still unknown then are refused.
    Unresolved(Vec<[u8; 16]>),
    /// Steps are missing something to decide on its records. Let them [prepare](KafkaRecords::prepare) and try the same request
    /// again: what is still undecided then is refused, and the client comes again.
    Undecided(Vec<Arc<dyn KafkaRecords>>),
    /// It cannot be answered: close the connection, as a broker would.
    Close(Reason),
}

/// What becomes of a response.
#[derive(Debug)]
pub enum Outward {
    /// It goes to the client.
    Forward(Frame),
    /// As [`Inward::Undecided`]: let the steps prepare and try the same response again.
    Undecided(Vec<Arc<dyn KafkaRecords>>),
}

/// A request that a broker has to answer.
#[derive(Debug)]
pub struct Asked {
    /// Its kind.
    pub key: ApiKey,
    /// The version in which the broker gets it, and answers.
    pub version: i16,
    /// The version in which the client hears the answer.
    pub(crate) client_version: i16,
    /// What its response begins with.
    pub correlation: i32,
    /// Whether it gets a response: one to produce with `acks=0` does not.
    pub is_answered: bool,
    /// How long the broker may wait before it answers, because the client said so.
    pub patience: Duration,
    /// For how long the client is to be quiet. Set it before the response is rewritten; the broker may ask for more.
    pub throttle_ms: u32,
    /// See [`Asked::refused`], as it stands on the wire: as values it takes a hundred times as much as in the request.
    pub(crate) refused: Option<Bytes>,
    /// How to read the names in the response; `None` if nobody looked into the request.
    pub(crate) naming: Option<Naming>,
    /// Whether topics that are missing were to be created, and are not.
    pub(crate) creates: bool,
    /// The share session that begins if the broker takes it.
    pub(crate) begins: Option<ShareSession>,
    /// Whether steps have prepared for the records in the response.
    pub(crate) is_prepared: bool,
}

impl Asked {
    /// The response that refuses what the broker does not hear of, and names it as the client does; `None` if it hears of all.
    #[must_use]
    pub fn refused(&self) -> Option<Struct> {
        let refused = self.refused.as_ref()?;
        let layout = layout(Direction::Response, self.key, self.version)?;
        layout.read(refused, 0).ok()
    }

    /// Bytes that are remembered of it.
    #[must_use]
    pub fn remembered_bytes(&self) -> usize {
        self.refused.as_ref().map_or(0, Bytes::len)
    }
}

/// Why a connection has to end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Reason {
    /// Nobody knows this kind of request, or this version of it.
    #[error("request of unknown kind {key} or version {version}")]
    Unknown {
        /// The kind.
        key: ApiKey,
        /// The version.
        version: i16,
    },
    /// It cannot be read.
    #[error("unreadable {key} request: {error}")]
    Unreadable {
        /// The kind.
        key: ApiKey,
        /// What is wrong with it.
        error: ReadError,
    },
    /// It was refused, and its client does not wait for an answer.
    #[error("refused a request to produce that wants no answer")]
    Silent,
}

/// A response that cannot be read, and so cannot be passed on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("unreadable response to {key} version {version}: {error}")]
pub struct Broken {
    /// The kind of request it answers.
    pub key: ApiKey,
    /// Its version.
    pub version: i16,
    /// What is wrong with it.
    pub error: ReadError,
}
