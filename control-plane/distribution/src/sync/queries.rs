//! Tracks the pending queries of one edge stream.

use std::collections::BTreeMap;

use tidegate_proto::sync::v1::{Answer, Ask};
use tokio::sync::oneshot;

use crate::edges::EdgeQuery;

/// Maximum pending queries per edge.
const PENDING_MAX: usize = 8;

/// Pending queries. Dropping them fails their callers.
#[derive(Debug, Default)]
pub(super) struct PendingQueries {
    last_id: u64,
    pending: BTreeMap<u64, oneshot::Sender<Answer>>,
}

impl PendingQueries {
    /// Registers a query and returns its message; `None` if the edge has too many pending.
    pub(super) fn register(&mut self, query: EdgeQuery) -> Option<Ask> {
        // Drop queries whose callers have timed out.
        self.pending.retain(|_, reply| !reply.is_closed());
        if self.pending.len() >= PENDING_MAX {
            let busy = tidegate_proto::sync::v1::answer::Kind::Busy(true);
            // Fails only if the caller is gone.
            let _ = query.reply.send(Answer {
                id: 0,
                kind: Some(busy),
            });
            return None;
        }
        self.last_id += 1;
        self.pending.insert(self.last_id, query.reply);
        Some(Ask {
            id: self.last_id,
            kind: Some(*query.kind),
        })
    }

    /// Delivers a response to its caller, or drops it if none is waiting.
    pub(super) fn complete(&mut self, response: Answer) {
        if let Some(caller) = self.pending.remove(&response.id) {
            let _ = caller.send(response);
        }
    }
}

#[cfg(test)]
mod tests {
    use tidegate_proto::sync::v1::{EndpointsAsk, answer, ask};

    use super::*;

    fn pending_query() -> (EdgeQuery, oneshot::Receiver<Answer>) {
        let (response, response_rx) = oneshot::channel();
        let kind = Box::new(ask::Kind::Endpoints(EndpointsAsk {}));
        (
            EdgeQuery {
                kind,
                reply: response,
            },
            response_rx,
        )
    }

    #[test]
    fn matches_responses_in_any_order() {
        let mut questions = PendingQueries::default();
        let ((first, mut first_response), (second, mut second_response)) =
            (pending_query(), pending_query());
        let first = questions.register(first).unwrap().id;
        let second = questions.register(second).unwrap().id;
        for id in [second, first, 99] {
            questions.complete(Answer { id, kind: None });
        }
        assert_eq!(first_response.try_recv().unwrap().id, first);
        assert_eq!(second_response.try_recv().unwrap().id, second);
    }

    #[test]
    fn limits_pending_queries() {
        let mut questions = PendingQueries::default();
        let mut waiting: Vec<_> = (0..PENDING_MAX)
            .map(|_| {
                let (asked, response) = pending_query();
                assert!(questions.register(asked).is_some());
                response
            })
            .collect();
        let (rejection, mut response) = pending_query();
        assert!(questions.register(rejection).is_none());
        let response = response.try_recv().unwrap();
        assert_eq!(response.kind, Some(answer::Kind::Busy(true)));
        waiting.pop();
        assert!(
            questions.register(pending_query().0).is_some(),
            "one has left"
        );
    }
}
