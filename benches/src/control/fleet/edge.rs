//! One simulated edge that follows its sync stream.

use std::{
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

use anyhow::{Context as _, bail, ensure};
use bytes::Bytes;
use prost::Message as _;
use tidegate_proto::sync::v1::{
    Ack, Changes, Credit, EdgeBeat, Hello, Nack, Position, ack::Phase,
    edge_message::Kind as EdgeKind, node_message::Kind as NodeKind,
};
use tidegate_view::{Keyset, Manifest};
use tokio::{
    sync::{mpsc, watch},
    time::{Instant, interval_at, sleep},
};

use super::{
    edges::{Activation, disconnected},
    link::{Dialer, Stream},
};

/// Range of the reconnect backoff, as on real edges.
const BACKOFF_MS: std::ops::Range<u64> = 500..5_000;
/// Range of the heartbeat interval, as on real edges.
const HEARTBEAT_MS: std::ops::Range<u64> = 8_000..12_000;

pub(super) struct Edge {
    pub(super) number: usize,
    pub(super) dialer: Dialer,
    /// Its first message, updated with the version that it has.
    pub(super) hello: Hello,
    pub(super) activated: mpsc::Sender<Activation>,
    pub(super) received: Arc<AtomicU64>,
}

/// A version that is being received.
struct PendingVersion {
    position: Position,
    changes_left: u64,
}

impl Edge {
    /// Follows the node while the fleet is connected.
    pub(super) async fn run(mut self, mut connected: watch::Receiver<bool>) {
        while connected.wait_for(|is_up| *is_up).await.is_ok() {
            tokio::select! {
                () = disconnected(connected.clone()) => {}
                ended = self.follow() => {
                    if let Err(error) = ended {
                        let number = self.number;
                        tracing::debug!(number, error = format!("{error:#}"), "stream ended");
                    }
                    sleep(Duration::from_millis(rand::random_range(BACKOFF_MS))).await;
                }
            }
        }
    }

    async fn follow(&mut self) -> anyhow::Result<()> {
        let (requests, driver) = self.dialer.connect().await?;
        let hello = EdgeKind::Hello(self.hello.clone());
        tokio::select! {
            biased;
            ended = driver => Ok(ended?),
            ended = async { self.listen(Stream::open(requests, hello).await?).await } => ended,
        }
    }

    async fn listen(&mut self, mut stream: Stream) -> anyhow::Result<()> {
        let beat = Duration::from_millis(rand::random_range(HEARTBEAT_MS));
        let mut beats = interval_at(Instant::now() + beat, beat);
        let mut pending = None;
        loop {
            let (message, bytes) = tokio::select! {
                message = stream.next() => message?,
                _ = beats.tick() => {
                    let active = self.hello.held.clone();
                    stream.send(EdgeKind::Beat(EdgeBeat { active, ..EdgeBeat::default() }))?;
                    continue;
                }
            };
            self.received.fetch_add(bytes as u64, Ordering::Relaxed);
            match message {
                NodeKind::Accept(accept) => {
                    self.hello.held_view_id = accept.view_id;
                    if let Some(newest) = accept.keysets.last() {
                        self.hello.keyset_version = Keyset::decode(&newest.keyset)?.version;
                    }
                    if let Some(held) = &self.hello.held {
                        stream.send(empty_nack(held))?;
                    }
                }
                NodeKind::Update(update) => {
                    let target = update.target.context("an update has a manifest")?;
                    let position = Manifest::decode(&target.manifest)?.position();
                    pending = Some(PendingVersion {
                        position: Position {
                            epoch: position.epoch,
                            revision: position.revision,
                            root: Bytes::copy_from_slice(&position.root),
                        },
                        changes_left: update.change_count,
                    });
                }
                NodeKind::Changes(chunk) => {
                    let version = pending.as_mut().context("changes of some version")?;
                    if version.take(&chunk)? {
                        let position = version.position.clone();
                        self.activate(position, &mut stream).await?;
                    } else {
                        let bytes = u32::try_from(chunk.len())?;
                        stream.send(EdgeKind::Credit(Credit { bytes }))?;
                    }
                }
                NodeKind::Activate(_) => {
                    let held = self.hello.held.as_ref().context("it has something")?;
                    stream.send(active_ack(held))?;
                }
                NodeKind::Beat(_) => {}
                other => bail!("{other:?}"),
            }
        }
    }

    /// Acknowledges a version as active.
    async fn activate(&mut self, position: Position, stream: &mut Stream) -> anyhow::Result<()> {
        let activation = Activation {
            edge: self.number,
            revision: position.revision,
            at: Instant::now(),
        };
        self.activated.send(activation).await?;
        if self.hello.held.is_none() {
            stream.send(empty_nack(&position))?;
        }
        stream.send(active_ack(&position))?;
        self.hello.held = Some(position);
        Ok(())
    }
}

impl PendingVersion {
    /// Consumes a chunk of changes. Returns `true` for the last one.
    fn take(&mut self, chunk: &Bytes) -> anyhow::Result<bool> {
        let Changes { changes, last } = Changes::decode(chunk.clone())?;
        let left = self.changes_left.checked_sub(changes.len() as u64);
        self.changes_left = left.context("more changes than announced")?;
        ensure!(!last || self.changes_left == 0, "changes are missing");
        Ok(last)
    }
}

fn active_ack(position: &Position) -> EdgeKind {
    EdgeKind::Ack(Ack {
        position: Some(position.clone()),
        phase: Phase::Active.into(),
        apply_ms: 0,
    })
}

fn empty_nack(position: &Position) -> EdgeKind {
    EdgeKind::Nack(Nack {
        position: Some(position.clone()),
        items: Vec::new(),
    })
}
