//! The stream to one node at a time: sends batches, and moves to the next node after any failure.

use std::{cell::RefCell, sync::Arc, time::Duration};

use tidegate_edge_analytics::Outbox;
use tidegate_net::Backoff;
use tidegate_proto::analytics::v1::{
    Batch, IngestResponse, Welcome, ingest_response::Kind,
    ingest_service_client::IngestServiceClient,
};
use tidegate_wire::analytics::BATCH_BYTES_MAX;
use tokio::{
    sync::{Notify, mpsc, watch},
    time::{Instant, sleep, sleep_until, timeout},
};
use tokio_stream::wrappers::ReceiverStream;
use tokio_util::sync::CancellationToken;
use tonic::{Code, Status, Streaming};

use crate::membership::{Credentials, KeepaliveTimeouts};

/// A ping may wait behind a batch, so its timeout is that of an acknowledgement.
pub(crate) const KEEPALIVE: KeepaliveTimeouts = KeepaliveTimeouts {
    connect: Duration::from_secs(3),
    ping: Duration::from_secs(2 * ACK_TIMEOUT.as_secs()),
};
/// Timeout from the call to the node's first message.
const WELCOME_TIMEOUT: Duration = Duration::from_secs(5);
/// How long batches may be in flight without any acknowledgement.
const ACK_TIMEOUT: Duration = Duration::from_secs(10);
/// Bounds of the delay before the next attempt.
const BACKOFF_MIN: Duration = Duration::from_millis(100);
const BACKOFF_MAX: Duration = Duration::from_secs(5);
/// The longest delay while the cluster stores no analytics.
const DISABLED_BACKOFF_MAX: Duration = Duration::from_secs(30);
/// How long an outage lasts before it is logged as a warning.
const WARN_AFTER: Duration = Duration::from_secs(30);

/// A node, or a relay that forwards analytics to one.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Target {
    pub url: String,
    pub is_relay: bool,
}

/// The state that the flush and the stream share.
#[derive(Debug)]
pub(super) struct Sender {
    pub(super) outbox: RefCell<Outbox>,
    /// Notified after each flush.
    pub(super) flushed: Notify,
    /// Cancelled after the last flush.
    pub(super) stopping: CancellationToken,
    pub(super) credentials: watch::Receiver<Option<Arc<Credentials>>>,
    pub(super) nodes: watch::Receiver<Vec<Target>>,
    pub(super) region: String,
}

/// The failed attempts since the last acknowledgement.
#[derive(Debug)]
struct Outage {
    backoff: Backoff,
    since: Option<Instant>,
    is_logged: bool,
}

impl Default for Outage {
    fn default() -> Self {
        Self {
            backoff: Backoff::new(BACKOFF_MIN, BACKOFF_MAX).with_jitter(0.5, 1.0),
            since: None,
            is_logged: false,
        }
    }
}

impl Outage {
    /// Records a failed attempt, and returns the delay before the next.
    fn failed(&mut self, url: &str, status: &Status) -> Duration {
        let is_disabled = status.code() == Code::Unimplemented;
        let since = self.since.get_or_insert_with(Instant::now);
        if !is_disabled && !self.is_logged && since.elapsed() >= WARN_AFTER {
            self.is_logged = true;
            tracing::warn!(url, %status, "cannot send analytics; buffering them");
        } else {
            tracing::debug!(url, %status, "cannot send analytics");
        }
        if is_disabled {
            self.backoff.next_delay_up_to(DISABLED_BACKOFF_MAX)
        } else {
            self.backoff.next_delay()
        }
    }

    fn end(&mut self) {
        if std::mem::take(self).is_logged {
            tracing::info!("sending analytics again");
        }
    }
}

impl Sender {
    /// Sends until the edge stops, and then until the outbox is empty or each node has failed once.
    pub(super) async fn run(&self) {
        let (mut outage, mut url) = (Outage::default(), String::new());
        let mut last_attempts = 0;
        loop {
            let nodes = self.nodes.borrow().clone();
            let credentials = self.credentials().await;
            let (Some(credentials), Some(next)) = (credentials, next_node(&nodes, &url)) else {
                // Without a node the flush must go on, because it bounds the collector.
                return self.stopping.cancelled().await;
            };
            url.clone_from(&next.url);
            last_attempts += usize::from(self.stopping.is_cancelled());
            let Err(status) = self.stream(next, &credentials, &mut outage).await else {
                return;
            };
            let is_done = self.stopping.is_cancelled() && self.outbox.borrow().is_empty();
            if is_done || last_attempts >= nodes.len() {
                return;
            }
            let delay = outage.failed(&url, &status);
            self.stopping.run_until_cancelled(sleep(delay)).await;
        }
    }

    /// Waits for the edge's certificate; `None` if it stops without one.
    async fn credentials(&self) -> Option<Arc<Credentials>> {
        let mut credentials = self.credentials.clone();
        let issued = async { credentials.wait_for(Option::is_some).await.is_ok() };
        self.stopping.run_until_cancelled(issued).await;
        self.credentials.borrow().clone()
    }

    /// Runs one stream. Returns `Ok` when the edge is stopping and everything is acknowledged.
    async fn stream(
        &self,
        Target { url, is_relay }: &Target,
        credentials: &Credentials,
        outage: &mut Outage,
    ) -> Result<(), Status> {
        let channel = if *is_relay {
            credentials.connect_to_relay(url, KEEPALIVE).await
        } else {
            credentials.connect(url, KEEPALIVE).await
        };
        let channel = channel.map_err(|error| Status::unavailable(error.to_string()))?;
        let mut client =
            IngestServiceClient::new(channel).max_encoding_message_size(BATCH_BYTES_MAX);
        let (batches, outbound) = mpsc::channel(Outbox::WINDOW_BATCHES);
        let opening = async {
            let response = client.ingest(ReceiverStream::new(outbound)).await?;
            let mut inbound = response.into_inner();
            match inbound.message().await?.and_then(|first| first.kind) {
                Some(Kind::Welcome(welcome)) => Ok((welcome, inbound)),
                _ => Err(Status::internal("the node sent no welcome")),
            }
        };
        let opened = timeout(WELCOME_TIMEOUT, opening).await;
        let (
            Welcome {
                node_id, disabled, ..
            },
            inbound,
        ) = opened.map_err(|_elapsed| Status::deadline_exceeded("the welcome timed out"))??;
        self.outbox.borrow_mut().welcomed(disabled);
        if disabled {
            return Err(Status::unimplemented("the cluster stores no analytics"));
        }
        let result = self.pump(node_id, &batches, inbound, outage).await;
        if let Err(status) = &result
            && status.code() == Code::InvalidArgument
        {
            tracing::warn!(url, %status, "a node has rejected a batch of analytics");
            self.outbox.borrow_mut().reject();
        }
        result
    }

    async fn pump(
        &self,
        node: u64,
        batches: &mpsc::Sender<Batch>,
        mut inbound: Streaming<IngestResponse>,
        outage: &mut Outage,
    ) -> Result<(), Status> {
        let mut deadline = Instant::now();
        loop {
            if !self.outbox.borrow().has_in_flight() {
                deadline = Instant::now() + ACK_TIMEOUT;
            }
            while let Some(batch) = self.outbox.borrow_mut().next_batch(node) {
                // The channel holds a whole window. If it is closed, the response says why.
                let _ = batches.try_send(Batch {
                    region: self.region.clone(),
                    ..batch
                });
            }
            let is_waiting = self.outbox.borrow().has_in_flight();
            if !is_waiting && self.stopping.is_cancelled() {
                return Ok(());
            }
            let response = tokio::select! {
                biased;
                response = inbound.message() => response?,
                () = sleep_until(deadline), if is_waiting => {
                    return Err(Status::deadline_exceeded("the acknowledgement timed out"));
                }
                () = self.flushed.notified() => continue,
            };
            let response =
                response.ok_or_else(|| Status::unavailable("the node closed the stream"))?;
            // Messages of a later release are ignored.
            if let Some(Kind::Ack(ack)) = response.kind {
                if !self.outbox.borrow_mut().acknowledge(ack.sequence) {
                    return Err(Status::internal("the node acknowledged another batch"));
                }
                deadline = Instant::now() + ACK_TIMEOUT;
                outage.end();
            }
        }
    }
}

/// Returns the node after `previous`, or the first.
fn next_node<'a>(nodes: &'a [Target], previous: &str) -> Option<&'a Target> {
    let after = nodes.iter().skip_while(|node| node.url != previous).nth(1);
    after.or(nodes.first())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn nodes_are_tried_in_turn() {
        let nodes = ["a", "b"].map(|url| Target {
            url: url.to_owned(),
            is_relay: false,
        });
        for (previous, next) in [("", "a"), ("a", "b"), ("b", "a"), ("removed", "a")] {
            assert_eq!(next_node(&nodes, previous).unwrap().url, next);
        }
        assert_eq!(next_node(&[], "a"), None);
    }

    #[test]
    fn backoff_grows_further_without_a_store_and_ends_with_an_acknowledgement() {
        let mut outage = Outage::default();
        let down = Status::unavailable("");
        let disabled = Status::unimplemented("");
        assert!((0..100).all(|_| outage.failed("url", &down) <= BACKOFF_MAX));
        assert!(outage.failed("url", &disabled) >= DISABLED_BACKOFF_MAX / 2);
        outage.end();
        assert!(outage.failed("url", &down) <= BACKOFF_MIN);
    }
}
