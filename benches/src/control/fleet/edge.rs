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
    Ack, Changes, Credit, EdgeBeat, Hello, Nack, Position, ack::Phase, edge_message::Kind as Said,
    node_message::Kind as Told,
};
use tidegate_view::{Keyset, Manifest};
use tokio::{
    sync::{mpsc, watch},
    time::{Instant, interval_at, sleep},
};

use super::{
    edges::{Activation, cut},
    link::{Stream, Way},
};

/// Shortest and longest pause before an edge that was sent away comes back, as real ones make it.
const PAUSE_MS: std::ops::Range<u64> = 500..5_000;
/// Shortest and longest time between two heartbeats, likewise.
const BEAT_MS: std::ops::Range<u64> = 8_000..12_000;

pub(super) struct Edge {
    pub(super) number: usize,
    pub(super) way: Way,
    /// Its first message, updated with the version that it has.
    pub(super) hello: Hello,
    pub(super) activated: mpsc::Sender<Activation>,
    pub(super) received: Arc<AtomicU64>,
}

/// A version that is being received.
struct Arriving {
    position: Position,
    changes_left: u64,
}

impl Edge {
    /// Follows its node while it is to be connected.
    pub(super) async fn run(mut self, mut line: watch::Receiver<bool>) {
        while line.wait_for(|is_up| *is_up).await.is_ok() {
            tokio::select! {
                () = cut(line.clone()) => {}
                ended = self.follow() => {
                    if let Err(error) = ended {
                        let number = self.number;
                        tracing::debug!(number, error = format!("{error:#}"), "stream ended");
                    }
                    sleep(Duration::from_millis(rand::random_range(PAUSE_MS))).await;
                }
            }
        }
    }

    async fn follow(&mut self) -> anyhow::Result<()> {
        let (requests, driver) = self.way.connect().await?;
        let hello = Said::Hello(self.hello.clone());
        tokio::select! {
            biased;
            ended = driver => Ok(ended?),
            ended = async { self.listen(Stream::open(requests, hello).await?).await } => ended,
        }
    }

    async fn listen(&mut self, mut stream: Stream) -> anyhow::Result<()> {
        let beat = Duration::from_millis(rand::random_range(BEAT_MS));
        let mut beats = interval_at(Instant::now() + beat, beat);
        let mut arriving = None;
        loop {
            let (message, bytes) = tokio::select! {
                message = stream.next() => message?,
                _ = beats.tick() => {
                    let active = self.hello.held.clone();
                    stream.send(Said::Beat(EdgeBeat { active, ..EdgeBeat::default() }))?;
                    continue;
                }
            };
            self.received.fetch_add(bytes as u64, Ordering::Relaxed);
            match message {
                Told::Accept(accept) => {
                    self.hello.held_view_id = accept.view_id;
                    if let Some(newest) = accept.keysets.last() {
                        self.hello.keyset_version = Keyset::decode(&newest.keyset)?.version;
                    }
                    if let Some(held) = &self.hello.held {
                        stream.send(refuses_nothing(held))?;
                    }
                }
                Told::Update(update) => {
                    let target = update.target.context("an update has a manifest")?;
                    let position = Manifest::decode(&target.manifest)?.position();
                    arriving = Some(Arriving {
                        position: Position {
                            epoch: position.epoch,
                            revision: position.revision,
                            root: Bytes::copy_from_slice(&position.root),
                        },
                        changes_left: update.change_count,
                    });
                }
                Told::Changes(chunk) => {
                    let version = arriving.as_mut().context("changes of some version")?;
                    if version.take(&chunk)? {
                        let position = version.position.clone();
                        self.activate(position, &mut stream).await?;
                    } else {
                        let bytes = u32::try_from(chunk.len())?;
                        stream.send(Said::Credit(Credit { bytes }))?;
                    }
                }
                Told::Activate(_) => {
                    let held = self.hello.held.as_ref().context("it has something")?;
                    stream.send(runs(held))?;
                }
                Told::Beat(_) => {}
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
            stream.send(refuses_nothing(&position))?;
        }
        stream.send(runs(&position))?;
        self.hello.held = Some(position);
        Ok(())
    }
}

impl Arriving {
    /// Takes some of the changes; true if these were the last.
    fn take(&mut self, chunk: &Bytes) -> anyhow::Result<bool> {
        let Changes { changes, last } = Changes::decode(chunk.clone())?;
        let left = self.changes_left.checked_sub(changes.len() as u64);
        self.changes_left = left.context("more changes than announced")?;
        ensure!(!last || self.changes_left == 0, "changes are missing");
        Ok(last)
    }
}

fn runs(position: &Position) -> Said {
    Said::Ack(Ack {
        position: Some(position.clone()),
        phase: Phase::Active.into(),
        apply_ms: 0,
    })
}

fn refuses_nothing(position: &Position) -> Said {
    Said::Nack(Nack {
        position: Some(position.clone()),
        items: Vec::new(),
    })
}
