//! One stream to one node: mutual TLS, keepalive.

use std::time::Duration;

use tidegate_proto::sync::v1::{EdgeMessage, NodeMessage, sync_service_client::SyncServiceClient};
use tidegate_sync::limits::MESSAGE_BYTES_MAX;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Code, Request, Status, Streaming};

use crate::membership::{Credentials, Patience, Unreachable};

/// Pings notice a dead connection below the beats of the protocol.
const PATIENCE: Patience = Patience {
    connect: Duration::from_secs(5),
    ping: Duration::from_secs(10),
};
/// Time a node has to answer the call with its headers.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);
/// Messages on their way to the node; all of them are small.
const OUTBOX_MESSAGES: usize = 64;

/// Why there is no stream.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ConnectError {
    #[error(transparent)]
    Unreachable(#[from] Unreachable),
    #[error("the node refuses the stream: {0}")]
    Refused(#[from] Box<Status>),
    #[error("the node does not answer")]
    Timeout,
}

impl ConnectError {
    /// True if the node does not take this edge for who it says it is.
    pub(crate) fn is_about_identity(&self) -> bool {
        match self {
            Self::Refused(status) => {
                matches!(
                    status.code(),
                    Code::Unauthenticated | Code::PermissionDenied
                )
            }
            Self::Unreachable(_) | Self::Timeout => false,
        }
    }
}

/// An open stream.
#[derive(Debug)]
pub(crate) struct Stream {
    pub(crate) outbox: mpsc::Sender<EdgeMessage>,
    pub(crate) inbound: Streaming<NodeMessage>,
}

/// Opens a stream to a node or a relay, and puts `first` onto it.
pub(crate) async fn open(
    url: &str,
    is_relay: bool,
    credentials: &Credentials,
    first: EdgeMessage,
) -> Result<Stream, ConnectError> {
    let channel = match is_relay {
        true => credentials.connect_to_relay(url, PATIENCE).await?,
        false => credentials.connect(url, PATIENCE).await?,
    };
    let (outbox, messages) = mpsc::channel(OUTBOX_MESSAGES);
    // The channel is empty and open: the first message always fits.
    outbox
        .try_send(first)
        .map_err(|_full| ConnectError::Timeout)?;
    let request = Request::new(ReceiverStream::new(messages));
    let mut client = SyncServiceClient::new(channel)
        .max_decoding_message_size(MESSAGE_BYTES_MAX)
        .max_encoding_message_size(MESSAGE_BYTES_MAX);
    let answer = tokio::time::timeout(ANSWER_TIMEOUT, client.stream(request)).await;
    let response = answer
        .map_err(|_elapsed| ConnectError::Timeout)?
        .map_err(Box::new)?;
    Ok(Stream {
        outbox,
        inbound: response.into_inner(),
    })
}
