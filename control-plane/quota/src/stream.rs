//! Quota streams of edges: reports in, grants and owner lists out.

use std::{
    pin::Pin,
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use tidegate_control_auth::{EdgeAccess, EdgeIdentity};
use tidegate_proto::quota::v1::{
    EdgeMessage, Grants, Hello, NodeMessage, Owner, Owners, Report, edge_message, node_message,
    quota_service_server::{QuotaService, QuotaServiceServer},
};
use tidegate_quota::{CounterId, EdgeId, Grant, GroupId, time::SOFT_MS};
use tidegate_state::{QuotaOwnersRecord, query};
use tidegate_telemetry::tasks::Tasks;
use tokio::{
    sync::{Semaphore, mpsc},
    time::timeout,
};
use tokio_stream::{Stream, wrappers::ReceiverStream};
use tokio_util::sync::CancellationToken;
use tonic::{Request, Response, Status, Streaming};

use crate::{
    Quotas, grant_senders::STREAMS_MAX, owned_shards::Outcome, ownership_lease::Confirmed,
    tenant::Tenant,
};

/// Maximum reports or grants per message.
const BATCH_MAX: usize = 1000;
/// Maximum message size. 1,000 reports with keys take 400 KB.
const MESSAGE_BYTES_MAX: usize = 1024 * 1024;
/// Maximum length of a stored key in bytes.
const KEY_BYTES_MAX: usize = 256;
/// Cap on every token count in a report, so that sums cannot overflow. 280 TB, if tokens are bytes.
const TOKENS_MAX: u64 = 1 << 48;
/// Timeout for an edge's first message, and for each send to it.
const IO_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum time that a stopping node waits for its shards to be reassigned.
const REASSIGNMENT_TIMEOUT: Duration = Duration::from_secs(4);
/// Messages buffered between a stream and its connection.
const OUTBOX_MESSAGES: usize = 16;

type Outbox = mpsc::Sender<Result<NodeMessage, Status>>;

/// Dependencies of the service.
#[derive(Debug)]
pub struct QuotaParts {
    pub quotas: Arc<Quotas>,
    pub access: EdgeAccess,
    /// Cancelled when the node is about to stop.
    pub drain: CancellationToken,
}

/// The quota service for edges.
#[derive(Clone, Debug)]
pub struct QuotaEndpoint {
    parts: Arc<QuotaParts>,
    streams: Arc<Semaphore>,
    tasks: Tasks,
}

/// Creates the service and offers this node as an owner of counters.
pub fn service(parts: QuotaParts, tasks: &Tasks) -> QuotaServiceServer<QuotaEndpoint> {
    let candidacy = Arc::clone(&parts.quotas).offer_ownership(parts.drain.clone());
    tasks.spawn("quota candidacy", candidacy);
    QuotaServiceServer::new(QuotaEndpoint {
        parts: Arc::new(parts),
        streams: Arc::new(Semaphore::new(STREAMS_MAX)),
        tasks: tasks.clone(),
    })
    .max_decoding_message_size(MESSAGE_BYTES_MAX)
}

#[tonic::async_trait]
impl QuotaService for QuotaEndpoint {
    type StreamStream = Pin<Box<dyn Stream<Item = Result<NodeMessage, Status>> + Send>>;

    async fn stream(
        &self,
        request: Request<Streaming<EdgeMessage>>,
    ) -> Result<Response<Self::StreamStream>, Status> {
        // It is missing only if the service is mounted without the authentication layer.
        let identity = request.extensions().get::<EdgeIdentity>().cloned();
        let identity = identity.ok_or_else(|| Status::unauthenticated("no identity"))?;
        let permit = Arc::clone(&self.streams)
            .try_acquire_owned()
            .map_err(|_full| {
                Status::resource_exhausted("this node has reached its limit of edges")
            })?;
        let (outbox, messages) = mpsc::channel(OUTBOX_MESSAGES);
        let parts = Arc::clone(&self.parts);
        let inbound = request.into_inner();
        self.tasks.spawn("quota stream", async move {
            if let Err(status) = serve(&parts, &identity, inbound, &outbox).await {
                tracing::debug!(
                    identity = identity.id,
                    why = status.message(),
                    "quota stream closed"
                );
                let _ = timeout(IO_TIMEOUT, outbox.send(Err(status))).await;
            }
            drop(permit);
        });
        Ok(Response::new(Box::pin(ReceiverStream::new(messages))))
    }
}

/// Serves one stream until the edge closes it. An error is sent to the edge.
async fn serve(
    parts: &QuotaParts,
    identity: &EdgeIdentity,
    mut inbound: Streaming<EdgeMessage>,
    outbox: &Outbox,
) -> Result<(), Status> {
    let quotas = &*parts.quotas;
    let session = EdgeSession::open(quotas, identity, &read_hello(&mut inbound).await?)?;
    let mut grants = quotas
        .grant_senders
        .connect(session.edge, &identity.name, session.tenant.id);
    let mut owners = quotas.owners.clone();
    let invalidated = parts.access.invalidated(identity);
    let shutdown = async {
        parts.drain.cancelled().await;
        let _ = timeout(REASSIGNMENT_TIMEOUT, quotas.await_reassignment()).await;
    };
    tokio::pin!(invalidated, shutdown);
    owners.mark_changed();
    loop {
        tokio::select! {
            // Owner changes come first, so that the edge reports to the right node.
            biased;
            changed = owners.changed() => {
                if changed.is_err() {
                    return Err(Status::unavailable("the node is shutting down"));
                }
                let newest = Arc::clone(&owners.borrow_and_update());
                send(outbox, node_message::Kind::Owners(session.owners(&newest))).await?;
            }
            why = &mut invalidated => return Err(why),
            () = &mut shutdown => return Err(Status::unavailable("the node is shutting down")),
            waited = grants.recv() => match waited {
                Some(grants) => session.send_grants(outbox, grants).await?,
                None => return Err(Status::aborted("the edge has opened another stream")),
            },
            message = inbound.message() => match message? {
                None => return Ok(()),
                Some(EdgeMessage { kind: Some(edge_message::Kind::Reports(reports)) }) => {
                    let grants = session.apply_reports(reports.reports).await?;
                    session.send_grants(outbox, grants).await?;
                }
                // Unknown messages from a newer edge are optional.
                Some(EdgeMessage { kind: Some(edge_message::Kind::Hello(_)) | None }) => {}
            },
        }
    }
}

async fn read_hello(inbound: &mut Streaming<EdgeMessage>) -> Result<Hello, Status> {
    let message = timeout(IO_TIMEOUT, inbound.message()).await;
    match message {
        Ok(Ok(Some(EdgeMessage {
            kind: Some(edge_message::Kind::Hello(hello)),
        }))) => Ok(hello),
        Ok(Err(status)) => Err(status),
        Ok(Ok(_)) | Err(_) => Err(Status::invalid_argument("the first message must be Hello")),
    }
}

async fn send(outbox: &Outbox, kind: node_message::Kind) -> Result<(), Status> {
    let message = NodeMessage { kind: Some(kind) };
    match timeout(IO_TIMEOUT, outbox.send(Ok(message))).await {
        Ok(Ok(())) => Ok(()),
        Ok(Err(_)) | Err(_) => Err(Status::deadline_exceeded(
            "the edge is not reading its stream",
        )),
    }
}

/// Context of one edge's stream.
struct EdgeSession<'a> {
    quotas: &'a Quotas,
    edge: EdgeId,
    tenant: Tenant,
}

impl<'a> EdgeSession<'a> {
    /// Validates `hello`. An edge may report only for itself, in the environment of its token.
    fn open(quotas: &'a Quotas, identity: &EdgeIdentity, hello: &Hello) -> Result<Self, Status> {
        if hello.edge_id != identity.name {
            let message = format!(
                "the edge ID {:?} does not match its certificate, which is for {:?}",
                tidegate_sync::limits::shorten(&hello.edge_id),
                identity.name
            );
            return Err(Status::permission_denied(message));
        }
        if hello.life == 0 {
            return Err(Status::invalid_argument("life: expected a number above 0"));
        }
        let environment = query::environment(&quotas.consensus().state(), &identity.environment)
            .map_err(|error| {
                tracing::error!(%error, "cannot read environment");
                Status::internal("cannot read the state of this node")
            })?
            .ok_or_else(|| Status::unavailable("this node does not know the environment yet"))?;
        Ok(Self {
            quotas,
            edge: edge_id(&identity.name, hello.life),
            tenant: Tenant::of(&environment.value),
        })
    }

    /// Applies reports and returns the immediate grants for this edge.
    async fn apply_reports(&self, reports: Vec<Report>) -> Result<Vec<Grant>, Status> {
        if reports.len() > BATCH_MAX {
            let message = format!("reports: expected at most {BATCH_MAX}");
            return Err(Status::invalid_argument(message));
        }
        self.quotas
            .reports
            .fetch_add(reports.len() as u64, Ordering::Relaxed);
        let is_short = |report: &Report| report.length_ms <= SOFT_MS;
        let (short, long): (Vec<_>, Vec<_>) = reports.into_iter().partition(is_short);
        let mut outcome = Outcome::default();
        self.report(&long, None, &mut outcome);
        if !short.is_empty() {
            let confirmed = self.quotas.ownership_lease.get().await;
            self.report(&short, confirmed, &mut outcome);
        }
        Ok(self.quotas.dispatch(outcome, Some(self.edge)))
    }

    fn report(&self, reports: &[Report], confirmed: Option<Confirmed>, outcome: &mut Outcome) {
        for report in reports {
            let key = &report.key[..report.key.floor_char_boundary(KEY_BYTES_MAX)];
            let report = self.decode_report(report);
            self.quotas
                .owned_shards
                .report(self.edge, report, key, confirmed, outcome);
        }
    }

    fn decode_report(&self, report: &Report) -> tidegate_quota::Report {
        let Report {
            counter_high,
            counter_low,
            account,
            window,
            sent_ms,
            length_ms,
            ..
        } = *report;
        let counter = u128::from(counter_high) << 64 | u128::from(counter_low);
        tidegate_quota::Report {
            counter: self.tenant.mask(CounterId(counter)),
            tenant: self.tenant.id,
            group: GroupId(report.group),
            account,
            window,
            sent_ms,
            limit: report.limit.min(TOKENS_MAX),
            length_ms,
            used: report.used.min(TOKENS_MAX),
            returned: report.returned.min(TOKENS_MAX),
            needed: report.needed.min(TOKENS_MAX),
            wanted: report.wanted.min(TOKENS_MAX),
        }
    }

    async fn send_grants(&self, outbox: &Outbox, grants: Vec<Grant>) -> Result<(), Status> {
        for batch in grants.chunks(BATCH_MAX) {
            let grants = batch.iter().map(|grant| self.encode_grant(grant)).collect();
            send(outbox, node_message::Kind::Grants(Grants { grants })).await?;
        }
        Ok(())
    }

    fn encode_grant(&self, grant: &Grant) -> tidegate_proto::quota::v1::Grant {
        let CounterId(counter) = self.tenant.mask(grant.counter);
        #[expect(
            clippy::cast_possible_truncation,
            reason = "the two halves of the number"
        )]
        let (counter_high, counter_low) = ((counter >> 64) as u64, counter as u64);
        tidegate_proto::quota::v1::Grant {
            counter_high,
            counter_low,
            account: grant.account,
            window: grant.window,
            sent_ms: grant.sent_ms,
            granted: grant.granted,
            opens_ms: grant.opens_ms,
            remaining_ms: grant.remaining_ms,
            others: grant.others,
            retry_ms: grant.retry_ms,
            crowded: grant.is_over_capacity,
        }
    }

    /// Returns the owners with their addresses. An owner without an address stays in the list, so
    /// that its shards do not map to other nodes.
    fn owners(&self, owners: &QuotaOwnersRecord) -> Owners {
        let members = self.quotas.consensus().status().members;
        let url = |node_id| {
            let member = members.iter().find(|member| member.id == node_id);
            member.map_or_else(String::new, |member| {
                format!("https://{}", member.grpc_address)
            })
        };
        let entries = owners.owners.iter().map(|owner| Owner {
            node_id: owner.node_id,
            url: url(owner.node_id),
        });
        Owners {
            epoch: owners.epoch,
            owners: entries.collect(),
        }
    }
}

/// Derives the ID of one edge process. The name comes from its certificate, so edges cannot
/// impersonate each other.
fn edge_id(name: &str, boot_id: u64) -> EdgeId {
    let mut hasher = blake3::Hasher::new();
    hasher.update(&boot_id.to_be_bytes());
    hasher.update(name.as_bytes());
    let [b0, b1, b2, b3, b4, b5, b6, b7, ..] = *hasher.finalize().as_bytes();
    EdgeId(u64::from_be_bytes([b0, b1, b2, b3, b4, b5, b6, b7]))
}
