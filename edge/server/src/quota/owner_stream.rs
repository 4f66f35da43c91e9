//! Stream to one node: sends this edge's usage reports and receives grants.

use std::{sync::Arc, time::Duration};

use tidegate_net::Backoff;
use tidegate_proto::quota::v1::{
    self as wire, EdgeMessage, Hello, NodeMessage, Reports, edge_message, node_message,
    quota_service_client::QuotaServiceClient,
};
use tidegate_quota::{allowance::PermitRequest, edge::PermitStream};
use tokio::{
    sync::{mpsc, watch},
    time::{sleep, timeout},
};
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Status, Streaming};

use super::{
    SharedCounters,
    counters::PermitDemand,
    messages::{read_grant, read_permit, read_withdrawal},
    owners::OwnerHealth,
};
use crate::membership::{Credentials, KeepaliveTimeouts};

/// Short enough to detect a dead node before the leased tokens run out.
const KEEPALIVE: KeepaliveTimeouts = KeepaliveTimeouts {
    connect: Duration::from_secs(2),
    ping: Duration::from_secs(2),
};
/// Timeout for the response headers of the call.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(2);
/// The delays between connections.
const BACKOFF: Backoff =
    Backoff::new(Duration::from_millis(100), Duration::from_secs(5)).with_jitter(0.5, 1.0);
/// Capacity of the outbound queue. Overflow is dropped: the next report repeats everything.
const OUTBOX_MESSAGES: usize = 64;
/// Maximum number of reports per message.
pub(super) const REPORTS_MAX: usize = 1000;

/// A reconnecting stream to one node.
#[derive(Debug)]
pub(super) struct OwnerStream {
    /// URLs of the node, tried in turn.
    pub(super) urls: Vec<String>,
    pub(super) hello: Hello,
    pub(super) counters: Arc<SharedCounters>,
    pub(super) credentials: watch::Receiver<Option<Arc<Credentials>>>,
    pub(super) health: Arc<OwnerHealth>,
    pub(super) announcements: mpsc::Sender<wire::Owners>,
}

impl OwnerStream {
    /// Keeps the stream connected until the sender of `reports` is dropped.
    pub(super) async fn run(mut self, mut reports: mpsc::Receiver<Reports>) {
        let mut backoff = BACKOFF;
        let urls = self.urls.clone();
        for url in urls.iter().cycle() {
            let Some(credentials) = self.credentials().await else {
                return;
            };
            match self.open(url, &credentials).await {
                Ok((outbox, inbound)) => {
                    backoff.reset();
                    tracing::debug!(url, "connected to a counter owner");
                    // Reports queued before the connection are stale.
                    while reports.try_recv().is_ok() {}
                    self.health.connected(self.counters.now_ms());
                    self.counters.wake_all();
                    let is_done = self.pump(&mut reports, &outbox, inbound).await;
                    self.health.disconnected();
                    self.counters.wake_all();
                    if is_done {
                        return;
                    }
                    tracing::info!(url, "lost the connection to a counter owner");
                }
                Err(status) => {
                    tracing::debug!(url, %status, "cannot connect to a counter owner");
                    self.health.disconnected();
                    self.counters.wake_all();
                }
            }
            if reports.is_closed() {
                return;
            }
            sleep(backoff.next_delay()).await;
        }
    }

    async fn credentials(&mut self) -> Option<Arc<Credentials>> {
        let credentials = self.credentials.wait_for(Option::is_some).await.ok()?;
        credentials.clone()
    }

    async fn open(
        &self,
        url: &str,
        credentials: &Credentials,
    ) -> Result<(mpsc::Sender<EdgeMessage>, Streaming<NodeMessage>), Status> {
        let channel = credentials.connect(url, KEEPALIVE).await;
        let channel = channel.map_err(|error| Status::from_error(Box::new(error)))?;
        let (outbox, messages) = mpsc::channel(OUTBOX_MESSAGES);
        let hello = edge_message::Kind::Hello(self.hello.clone());
        // The channel is empty and open: the first message always fits.
        let _ = outbox.try_send(EdgeMessage { kind: Some(hello) });
        let mut client = QuotaServiceClient::new(channel);
        let sent_ms = self.counters.now_ms();
        let call = client.stream(Request::new(ReceiverStream::new(messages)));
        let response = timeout(RESPONSE_TIMEOUT, call).await;
        let response =
            response.map_err(|_elapsed| Status::deadline_exceeded("response timed out"))??;
        self.counters.record_round_trip(&self.health, sent_ms);
        Ok((outbox, response.into_inner()))
    }

    /// Pumps messages until the stream closes. Returns true if the stream is no longer needed.
    async fn pump(
        &self,
        reports: &mut mpsc::Receiver<Reports>,
        outbox: &mpsc::Sender<EdgeMessage>,
        mut inbound: Streaming<NodeMessage>,
    ) -> bool {
        // A stalled node loses a message but not the stream; keepalive pings decide that.
        let send = |kind| drop(outbox.try_send(EdgeMessage { kind: Some(kind) }));
        let (mut permits, mut demand) = (
            PermitStream::default(),
            self.counters.permit_demand.subscribe(),
        );
        loop {
            let (now_ms, current) = (self.counters.now_ms(), *demand.borrow_and_update());
            match current {
                PermitDemand::None => {}
                PermitDemand::Wanted => {
                    if let Some(PermitRequest { sent_ms, confirmed }) =
                        permits.request(&self.counters.tokens, now_ms)
                    {
                        send(edge_message::Kind::PermitRequest(wire::PermitRequest {
                            sent_ms,
                            confirmed,
                        }));
                    }
                }
                PermitDemand::Ended => {
                    send(edge_message::Kind::Goodbye(wire::Goodbye {}));
                    while let Ok(Some(_)) = inbound.message().await {}
                    return true;
                }
            }
            let renewal = Duration::from_millis(permits.due_ms().saturating_sub(now_ms));
            tokio::select! {
                message = inbound.message() => match message {
                    Ok(Some(message)) => self.handle_message(message, &mut permits),
                    Ok(None) | Err(_) => return false,
                },
                due = reports.recv() => match due {
                    Some(due) => send(edge_message::Kind::Reports(due)),
                    None => return true,
                },
                _ = demand.changed() => {}
                () = sleep(renewal), if current == PermitDemand::Wanted => {}
            }
        }
    }

    fn handle_message(&self, message: NodeMessage, permits: &mut PermitStream) {
        match message.kind {
            Some(node_message::Kind::Grants(grants)) => {
                self.health.record_response(self.counters.now_ms());
                // A reset, which has no account, responds to no report.
                let responses = grants.grants.iter().filter(|grant| grant.account != 0);
                if let Some(sent_ms) = responses.map(|grant| grant.sent_ms).max() {
                    self.counters.record_round_trip(&self.health, sent_ms);
                }
                for grant in &grants.grants {
                    self.counters.apply_grant(&read_grant(grant));
                }
            }
            Some(node_message::Kind::Owners(owners)) => {
                // If the queue is full, newer lists are arriving from other nodes too.
                let _ = self.announcements.try_send(owners);
            }
            Some(node_message::Kind::Withdrawals(wire::Withdrawals { last, withdrawals })) => {
                let withdrawals = withdrawals.iter().map(read_withdrawal);
                permits.withdraw(
                    &self.counters.tokens,
                    last,
                    withdrawals,
                    self.counters.now_ms(),
                );
            }
            Some(node_message::Kind::Permit(permit)) => *self.health.permit() = read_permit(permit),
            // Unknown message from a later release.
            None => {}
        }
    }
}
