//! Channel for operator queries to the stream of an edge.

use tidegate_proto::sync::v1::{Answer, answer, ask};
use tokio::{
    sync::{mpsc, oneshot},
    time::{Instant, timeout_at},
};

/// Maximum number of queued queries per stream.
const QUEUE_MAX: usize = 8;

/// A query queued for an edge's stream.
#[derive(Debug)]
pub(crate) struct EdgeQuery {
    /// Boxed, because every edge has a channel that preallocates 32 slots.
    pub(crate) kind: Box<ask::Kind>,
    /// Response channel; dropped if there will be no response.
    pub(crate) reply: oneshot::Sender<Answer>,
}

/// Sends queries to the stream of one edge.
#[derive(Debug, Clone)]
pub(super) struct QueryChannel(mpsc::Sender<EdgeQuery>);

/// Error querying an edge.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum QueryError {
    /// The edge has no open stream.
    #[error("it is not connected")]
    NotConnected,
    /// The edge's version does not support the query.
    #[error("its version does not support this query")]
    Unsupported,
    /// The edge has too many pending queries.
    #[error("it has too many pending queries")]
    Busy,
    /// The edge did not respond in time.
    #[error("it did not respond in time")]
    Timeout,
    /// The node that serves the edge is unreachable.
    #[error("the control-plane node that serves it cannot be reached")]
    NodeUnreachable,
}

impl QueryError {
    const ALL: [Self; 5] = [
        Self::NotConnected,
        Self::Unsupported,
        Self::Busy,
        Self::Timeout,
        Self::NodeUnreachable,
    ];

    /// Returns the stable code used between nodes.
    pub const fn code(self) -> &'static str {
        match self {
            Self::NotConnected => "NOT_CONNECTED",
            Self::Unsupported => "UNSUPPORTED",
            Self::Busy => "BUSY",
            Self::Timeout => "TIMEOUT",
            Self::NodeUnreachable => "NODE",
        }
    }

    /// Parses a code from another node. An unknown code comes from a newer release.
    pub(super) fn from_code(code: &str) -> Self {
        let known = Self::ALL.into_iter().find(|error| error.code() == code);
        known.unwrap_or(Self::NodeUnreachable)
    }
}

impl QueryChannel {
    /// Creates a channel and the receiver for the stream.
    pub(super) fn new() -> (Self, mpsc::Receiver<EdgeQuery>) {
        let (sender, receiver) = mpsc::channel(QUEUE_MAX);
        (Self(sender), receiver)
    }

    /// Sends a query and waits for the response.
    pub(super) async fn query(
        &self,
        query_kind: ask::Kind,
        deadline: Instant,
    ) -> Result<answer::Kind, QueryError> {
        let (reply, response) = oneshot::channel();
        let query = EdgeQuery {
            kind: Box::new(query_kind),
            reply,
        };
        self.0.try_send(query).map_err(|error| match error {
            mpsc::error::TrySendError::Full(_) => QueryError::Busy,
            mpsc::error::TrySendError::Closed(_) => QueryError::NotConnected,
        })?;
        match timeout_at(deadline, response).await {
            Err(_elapsed) => Err(QueryError::Timeout),
            Ok(Err(_closed)) => Err(QueryError::NotConnected),
            Ok(Ok(Answer { kind: None, .. })) => Err(QueryError::Unsupported),
            Ok(Ok(Answer {
                kind: Some(answer::Kind::Busy(_)),
                ..
            })) => Err(QueryError::Busy),
            Ok(Ok(Answer {
                kind: Some(kind), ..
            })) => Ok(kind),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use tidegate_proto::sync::v1::EndpointsAsk;

    use super::*;

    fn query() -> ask::Kind {
        ask::Kind::Endpoints(EndpointsAsk {})
    }

    #[tokio::test]
    async fn reports_each_query_error() {
        let within = |millis| Instant::now() + Duration::from_millis(millis);
        let (line, mut pending_query) = QueryChannel::new();
        let responder = async {
            // The first query is unknown to the edge, the second times out, and the third fails when
            // the edge disconnects.
            let first = pending_query.recv().await.unwrap();
            first.reply.send(Answer::default()).unwrap();
            let _second = pending_query.recv().await.unwrap();
            drop(pending_query.recv().await.unwrap());
        };
        let sender = async {
            let mut errors = Vec::new();
            for timeout_ms in [60_000, 10, 60_000] {
                errors.push(line.query(query(), within(timeout_ms)).await.unwrap_err());
            }
            errors
        };
        let (errors, ()) = tokio::join!(sender, responder);
        let expected = [
            QueryError::Unsupported,
            QueryError::Timeout,
            QueryError::NotConnected,
        ];
        assert_eq!(errors, expected);
        drop(pending_query);
        let gone = line.query(query(), within(60_000)).await;
        assert_eq!(gone, Err(QueryError::NotConnected));
    }

    #[test]
    fn error_codes_round_trip() {
        for error in QueryError::ALL {
            assert_eq!(QueryError::from_code(error.code()), error);
        }
        assert_eq!(
            QueryError::from_code("SOMETHING_NEW"),
            QueryError::NodeUnreachable
        );
    }
}
