//! Tags the transactional producers of a connection, and fences those that may be of another cluster.

use std::sync::atomic::Ordering;

use bytes::Bytes;
use tidegate_edge_kafka_client::login::RoundTrip;
use tidegate_kafka_codec::{
    RequestHead, Struct, Value, error_response, request, response, typed::ResponseError,
};
use tidegate_kafka_rewrite::RequestAction;

use super::{producers::Transactions, run::Pump};
use crate::{
    close_reason::CloseReason,
    switch::{Issuer, ProducerTag, is_transactional},
};

impl Pump<'_> {
    /// Whether this is the connection's first transactional request, which needs [`Self::identify_cluster`].
    pub(super) fn begins_transactions(&self, head: &RequestHead, frame: &Bytes) -> bool {
        self.producers.transactions().is_none() && is_transactional(head, frame)
    }

    /// Prepares the connection for transactions in its own broker's cluster. Fails if that begins a switch.
    pub(super) async fn identify_cluster(
        &self,
        mut connection: impl RoundTrip,
    ) -> Result<(), CloseReason> {
        let id = self.own_cluster_id(&mut connection).await?;
        self.producers.begin_transactions(ProducerTag::of(id));
        Ok(())
    }

    /// Returns the tag for a new producer.
    pub(super) fn issued_tag(&self) -> Option<ProducerTag> {
        Some(self.current_transactions()?.tag)
    }

    /// Rewrites a transactional request without its tag, or fences its producer. Returns `None` if neither applies.
    pub(super) fn rewrite_transactional(
        &self,
        head: &RequestHead,
        frame: &Bytes,
    ) -> Option<RequestAction> {
        let own = self.current_transactions()?;
        let (issuer, body) = Issuer::take(head, frame)?;
        let reason = match issuer {
            Issuer::Untagged if self.requires_tags() || self.is_suspect_commit(own, &body) => {
                "it has no tag, so it may have begun before a switch of clusters"
            }
            Issuer::Untagged => {
                self.warn_of_unknown_origin();
                return None;
            }
            // The broker has either issued this ID as it is, or rejects the transaction.
            Issuer::Tagged(tag) if tag != own.tag && !self.is_of_other_cluster(tag) => return None,
            Issuer::Tagged(tag) if tag != own.tag => "it began in another cluster",
            Issuer::Tagged(_) => {
                let frame = request(head, &body).content();
                let head = RequestHead::read(&frame).ok()?;
                return Some(self.rewriter.borrow_mut().request(&head, frame));
            }
        };
        tracing::warn!(
            client = %self.session.remote,
            tidegate.api.id = self.advertised.api.id.as_str(),
            reason,
            "fencing a transactional Kafka producer"
        );
        // Unlike `PRODUCER_FENCED`, all versions of these requests have it.
        let code = ResponseError::InvalidProducerEpoch.code();
        let body = error_response(head.key, head.version, &body, code)?;
        let frame = response(head.key, head.version, head.correlation, &body);
        Some(RequestAction::Respond(frame))
    }

    /// Warns once if a producer without a tag may be of another region's cluster. Fencing it would stop every
    /// producer that has begun without an edge.
    fn warn_of_unknown_origin(&self) {
        let Some(own) = self.producers.record_untagged() else {
            return;
        };
        let (id, routes) = (self.advertised.api.id.as_str(), self.server.live.load());
        let mut known = routes
            .api(id)
            .into_iter()
            .flat_map(|api| api.known_clusters.all());
        if known.any(|cluster| ProducerTag::of(Some(cluster.id.as_str())) != own) {
            tracing::warn!(
                client = %self.session.remote,
                tidegate.api.id = id,
                "a transactional Kafka producer has no tag: restart it before it moves to another region"
            );
        }
    }

    fn current_transactions(&self) -> Option<Transactions> {
        let mut own = self.producers.transactions()?;
        if self.advertised.api.cluster.has_mixed_ids() {
            own.tag = ProducerTag::of(None);
        }
        Some(own)
    }

    /// Tells the tag of another cluster from the upper bits of a broker's own large ID.
    fn is_of_other_cluster(&self, tag: ProducerTag) -> bool {
        let api = &self.advertised.api;
        let has_large_ids = api.cluster.has_large_producer_ids.load(Ordering::Relaxed);
        let mut known = api.known_clusters.all().iter();
        (api.has_other_clusters() && !has_large_ids)
            || known.any(|cluster| ProducerTag::of(Some(cluster.id.as_str())) == tag)
    }

    fn requires_tags(&self) -> bool {
        let api = &self.advertised.api;
        let live = &self.server.live;
        api.switched_ms.is_some() && live.check_cluster(api.id.as_str()).fences_untagged
    }

    /// Where producers of this cluster can lack tags too, only the connection tells them apart: a producer sends
    /// `InitProducerId` and its commits to the same coordinator.
    fn is_suspect_commit(&self, own: Transactions, request: &Struct) -> bool {
        let (api, live) = (self.advertised.api.id.as_str(), &self.server.live);
        !own.is_initialised
            && request.get("Committed") == Some(&Value::Bool(true))
            && live.check_cluster(api).may_have_split_transactions()
    }
}
