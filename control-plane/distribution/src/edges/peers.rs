//! Lists and queries the edges that are connected to other nodes.

use futures::{StreamExt as _, stream};
use tidegate_control_peers::{ANSWER_TIMEOUT, ASKED_AT_ONCE, Peers};
use tidegate_proto::{
    raft::v1::{
        AskPeerEdgeRequest, ListPeerEdgesRequest, PeerEdge, ask_peer_edge_reply::Kind as AskReply,
    },
    sync::v1::{Answer, Ask, answer, ask},
};
use tidegate_sync::limits::MESSAGE_BYTES_MAX;
use tokio::time::{Instant, timeout_at};
use tonic::Request;

use super::{
    line::AskError,
    refused,
    registry::{Merged, merge},
};

/// Largest answer of one peer: 50,000 edges of about half a kilobyte.
pub const ANSWER_BYTES_MAX: usize = 64 * 1024 * 1024;
/// Largest question to an edge or answer of one, with its envelope.
pub const QUESTION_BYTES_MAX: usize = MESSAGE_BYTES_MAX + 64 * 1024;

/// Edges of the other nodes.
#[derive(Debug, Default)]
pub(super) struct Elsewhere {
    pub(super) edges: Merged,
    /// False if a member has not answered.
    pub(super) is_complete: bool,
}

/// Edges of every peer that answers in time.
pub(super) async fn list_edges(peers: &Peers) -> Elsewhere {
    let asked = peers
        .other_members()
        .into_iter()
        .map(|node| edges_of(peers, node));
    let answers: Vec<_> = stream::iter(asked)
        .buffer_unordered(ASKED_AT_ONCE)
        .collect()
        .await;
    Elsewhere {
        is_complete: answers.iter().all(Option::is_some),
        edges: merge(answers.into_iter().flatten().flatten()),
    }
}

async fn edges_of(peers: &Peers, node: u64) -> Option<Vec<(u64, PeerEdge)>> {
    let answer = async {
        let (client, stamp) = peers.member(node)?;
        let mut client = client.max_decoding_message_size(ANSWER_BYTES_MAX);
        let mut request = Request::new(ListPeerEdgesRequest { stamp: Some(stamp) });
        request.set_timeout(ANSWER_TIMEOUT);
        client.list_edges(request).await
    };
    match tokio::time::timeout(ANSWER_TIMEOUT, answer).await {
        Ok(Ok(reply)) => {
            let edges = refused::unfold(reply.into_inner().edges).into_iter();
            Some(edges.map(|edge| (node, edge)).collect())
        }
        Ok(Err(error)) => {
            tracing::debug!(node, %error, "peer does not list its edges");
            None
        }
        Err(_elapsed) => None,
    }
}

/// Asks an edge that is connected to another node.
pub(super) async fn ask(
    peers: &Peers,
    node: u64,
    edge_id: &str,
    question: ask::Kind,
    deadline: Instant,
) -> Result<answer::Kind, AskError> {
    let (client, stamp) = peers.member(node).map_err(|error| {
        tracing::debug!(node, %error, "peer is unreachable");
        AskError::Node
    })?;
    let left = deadline.saturating_duration_since(Instant::now());
    let question = AskPeerEdgeRequest {
        stamp: Some(stamp),
        edge_id: edge_id.to_owned(),
        ask: Some(Ask {
            id: 0,
            kind: Some(question),
        }),
        deadline_ms: u32::try_from(left.as_millis()).unwrap_or(u32::MAX),
    };
    let mut client = client
        .max_decoding_message_size(QUESTION_BYTES_MAX)
        .max_encoding_message_size(QUESTION_BYTES_MAX);
    let answer = client.ask_edge(question);
    // The other node gives up in time itself, and then says why.
    let answer = timeout_at(deadline + ANSWER_TIMEOUT, answer).await;
    let reply = match answer {
        Ok(Ok(reply)) => reply.into_inner(),
        Ok(Err(error)) => {
            tracing::debug!(node, %error, "peer does not ask its edge");
            return Err(AskError::Node);
        }
        Err(_elapsed) => return Err(AskError::Node),
    };
    match reply.kind {
        Some(AskReply::Answer(Answer {
            kind: Some(answer), ..
        })) => Ok(answer),
        Some(AskReply::Failed(code)) => Err(AskError::of_code(&code)),
        Some(AskReply::Answer(Answer { kind: None, .. })) | None => Err(AskError::Unsupported),
    }
}
