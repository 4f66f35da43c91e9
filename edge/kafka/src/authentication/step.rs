//! The outcomes of one authentication step.

use std::time::Duration;

use tidegate_kafka_codec::{Frame, RequestHead};

use super::judge::Client;

/// What follows from a frame of a client.
#[derive(Debug)]
pub(crate) enum Step {
    /// The client asks for versions: that has nothing to do with who it is.
    Versions(RequestHead),
    /// The client has to say more.
    Answer(Frame),
    /// The client is known.
    Known {
        answer: Option<Frame>,
        client: Box<Client>,
    },
    /// The connection ends: after `delay` it gets the answer and is closed.
    Refused {
        answer: Option<Frame>,
        delay: Duration,
        reason: Refusal,
    },
}

/// Why a client is not let in.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Refusal {
    #[error("what the client shows fits no plan")]
    Credentials,
    #[error("the client asks for a mechanism that no plan has")]
    Mechanism,
    #[error("the client does not keep to the order of SASL")]
    Protocol,
    /// The client may come again: it hears nothing that would make it give up.
    #[error("whoever knows the client cannot be asked now")]
    Undecided,
    #[error("the client authenticates again as somebody else")]
    Changed,
    /// The client is welcome, but what was decided about its connection holds no more: it comes again and gets its rights.
    #[error("the client has other rights than before")]
    Replaced,
}
