//! The streams of edges: reports in, grants and owners out.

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

use crate::{Quotas, confirmation::Confirmed, shelf::Outcome, tenant::Tenant};

/// Streams one node serves at a time: one for each edge.
pub(crate) const STREAMS_MAX: usize = 20_000;
/// Reports or grants in one message.
const BATCH_MAX: usize = 1000;
/// Largest message: 1,000 reports with keys have 400 KB.
const MESSAGE_BYTES_MAX: usize = 1024 * 1024;
/// Longest key that is kept, in bytes.
const KEY_BYTES_MAX: usize = 256;
/// Tokens beyond which no number of a report is believed: sums of them never overflow. 280 TB, if tokens are bytes.
const TOKENS_MAX: u64 = 1 << 48;
/// Time an edge has for its first message, and to take one.
const PATIENCE: Duration = Duration::from_secs(10);
/// Longest time a node that leaves waits for others to own its counters.
const RELIEF_MAX: Duration = Duration::from_secs(4);
/// Messages between a stream and its connection.
const OUTBOX_MESSAGES: usize = 16;

type Outbox = mpsc::Sender<Result<NodeMessage, Status>>;

/// What the service works with.
#[derive(Debug)]
pub struct QuotaParts {
    pub quotas: Arc<Quotas>,
    pub access: EdgeAccess,
    /// Cancelled when the node is about to stop.
    pub drain: CancellationToken,
}

/// The service for edges on this node.
#[derive(Clone, Debug)]
pub struct QuotaEndpoint {
    parts: Arc<QuotaParts>,
    streams: Arc<Semaphore>,
    tasks: Tasks,
}

/// Makes the service; from then on the node can own counters.
pub fn service(parts: QuotaParts, tasks: &Tasks) -> QuotaServiceServer<QuotaEndpoint> {
    let standing = Arc::clone(&parts.quotas).stand(parts.drain.clone());
    tasks.spawn("quota candidacy", standing);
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
        // Only a service mounted without the gate gets here without one.
        let identity = request.extensions().get::<EdgeIdentity>().cloned();
        let identity = identity.ok_or_else(|| Status::unauthenticated("no identity"))?;
        let permit = Arc::clone(&self.streams)
            .try_acquire_owned()
            .map_err(|_full| Status::resource_exhausted("this node serves all the edges it can"))?;
        let (outbox, messages) = mpsc::channel(OUTBOX_MESSAGES);
        let parts = Arc::clone(&self.parts);
        let inbound = request.into_inner();
        self.tasks.spawn("quota stream", async move {
            if let Err(why) = serve(&parts, &identity, inbound, &outbox).await {
                tracing::debug!(
                    identity = identity.id,
                    why = why.message(),
                    "quota stream closed"
                );
                let _ = timeout(PATIENCE, outbox.send(Err(why))).await;
            }
            drop(permit);
        });
        Ok(Response::new(Box::pin(ReceiverStream::new(messages))))
    }
}

/// Serves one stream until the edge ends it. An error is what the edge is told.
async fn serve(
    parts: &QuotaParts,
    identity: &EdgeIdentity,
    mut inbound: Streaming<EdgeMessage>,
    outbox: &Outbox,
) -> Result<(), Status> {
    let quotas = &*parts.quotas;
    let desk = Desk::open(quotas, identity, &first(&mut inbound).await?)?;
    let mut grants = quotas
        .outlets
        .connect(desk.edge, &identity.name, desk.tenant.id);
    let mut owners = quotas.owners.clone();
    let ended = parts.access.ended(identity);
    let leaving = async {
        parts.drain.cancelled().await;
        let _ = timeout(RELIEF_MAX, quotas.relieved()).await;
    };
    tokio::pin!(ended, leaving);
    owners.mark_changed();
    loop {
        tokio::select! {
            // Owners before all else: an edge that knows them asks the right node.
            biased;
            changed = owners.changed() => {
                if changed.is_err() {
                    return Err(Status::unavailable("the node stops"));
                }
                let newest = Arc::clone(&owners.borrow_and_update());
                send(outbox, node_message::Kind::Owners(desk.owners(&newest))).await?;
            }
            why = &mut ended => return Err(why),
            () = &mut leaving => return Err(Status::unavailable("the node stops")),
            waited = grants.recv() => match waited {
                Some(grants) => desk.grant(outbox, grants).await?,
                None => return Err(Status::aborted("the edge has opened another stream")),
            },
            message = inbound.message() => match message? {
                None => return Ok(()),
                Some(EdgeMessage { kind: Some(edge_message::Kind::Reports(reports)) }) => {
                    let grants = desk.book(reports.reports).await?;
                    desk.grant(outbox, grants).await?;
                }
                // Nothing that a newer edge could not do without.
                Some(EdgeMessage { kind: Some(edge_message::Kind::Hello(_)) | None }) => {}
            },
        }
    }
}

async fn first(inbound: &mut Streaming<EdgeMessage>) -> Result<Hello, Status> {
    let message = timeout(PATIENCE, inbound.message()).await;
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
    match timeout(PATIENCE, outbox.send(Ok(message))).await {
        Ok(Ok(())) => Ok(()),
        Ok(Err(_)) | Err(_) => Err(Status::deadline_exceeded("the edge takes no messages")),
    }
}

/// One edge before the books.
struct Desk<'a> {
    quotas: &'a Quotas,
    edge: EdgeId,
    tenant: Tenant,
}

impl<'a> Desk<'a> {
    /// An edge speaks for itself only, in the environment that its token was for.
    fn open(quotas: &'a Quotas, identity: &EdgeIdentity, hello: &Hello) -> Result<Self, Status> {
        if hello.edge_id != identity.name {
            let message = format!(
                "the edge calls itself {:?}, its certificate says {:?}",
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
                tracing::error!(%error, "an environment cannot be read");
                Status::internal("the state of this node cannot be read")
            })?
            .ok_or_else(|| Status::unavailable("this node does not know the environment yet"))?;
        Ok(Self {
            quotas,
            edge: edge_id(&identity.name, hello.life),
            tenant: Tenant::of(&environment.value),
        })
    }

    /// Books reports and returns what the edge gets at once.
    async fn book(&self, reports: Vec<Report>) -> Result<Vec<Grant>, Status> {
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
            let confirmed = self.quotas.confirmation.get().await;
            self.report(&short, confirmed, &mut outcome);
        }
        Ok(self.quotas.settle(outcome, Some(self.edge)))
    }

    fn report(&self, reports: &[Report], confirmed: Option<Confirmed>, outcome: &mut Outcome) {
        for report in reports {
            let key = &report.key[..report.key.floor_char_boundary(KEY_BYTES_MAX)];
            let report = self.read(report);
            self.quotas
                .shelf
                .report(self.edge, report, key, confirmed, outcome);
        }
    }

    fn read(&self, report: &Report) -> tidegate_quota::Report {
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

    async fn grant(&self, outbox: &Outbox, grants: Vec<Grant>) -> Result<(), Status> {
        for batch in grants.chunks(BATCH_MAX) {
            let grants = batch.iter().map(|grant| self.write(grant)).collect();
            send(outbox, node_message::Kind::Grants(Grants { grants })).await?;
        }
        Ok(())
    }

    fn write(&self, grant: &Grant) -> tidegate_proto::quota::v1::Grant {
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
            crowded: grant.is_crowded,
        }
    }

    /// The owners with their addresses. One without is still an owner: others must not be taken for it.
    fn owners(&self, owners: &QuotaOwnersRecord) -> Owners {
        let members = self.quotas.consensus().status().members;
        let url = |node_id| {
            let member = members.iter().find(|member| member.id == node_id);
            member.map_or_else(String::new, |member| {
                format!("https://{}", member.grpc_address)
            })
        };
        let named = owners.owners.iter().map(|owner| Owner {
            node_id: owner.node_id,
            url: url(owner.node_id),
        });
        Owners {
            epoch: owners.epoch,
            owners: named.collect(),
        }
    }
}

/// Names one life of an edge. The name is from its certificate, so no edge can be another one.
fn edge_id(name: &str, life: u64) -> EdgeId {
    let mut hasher = blake3::Hasher::new();
    hasher.update(&life.to_be_bytes());
    hasher.update(name.as_bytes());
    let [b0, b1, b2, b3, b4, b5, b6, b7, ..] = *hasher.finalize().as_bytes();
    EdgeId(u64::from_be_bytes([b0, b1, b2, b3, b4, b5, b6, b7]))
}
