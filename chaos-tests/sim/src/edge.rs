//! A simulated edge: the real sync session on a disk that survives restarts, driven as in the
//! gateway.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use parking_lot::{Mutex, MutexGuard};
use tidegate_proto::sync::v1::{self, EdgeBeat, EdgeMessage, edge_message};
use tidegate_sync::edge::{
    CloseReason, EdgeInfo, EdgeSession, Effect, Input, MinRevisions, Position, Preparation,
    StartupState,
};
use tidegate_view::{SignedKeyset, TrustedKeyset, VerifiedView};
use tokio::time::{Instant, sleep, sleep_until, timeout};

use crate::{
    network::{Address, Duplex},
    node::{ToEdge, ToNode},
    relay::Relay,
    rollouts::{EdgeProfile, Serving},
    trace::note,
    world::World,
};

/// Edge state that survives a restart.
#[derive(Debug, Clone, Default)]
struct Disk {
    stored: Option<Preparation>,
    keysets: Vec<SignedKeyset>,
    min_revisions: MinRevisions,
}

/// An edge, running or not. Clones are the same edge.
#[derive(Debug, Clone)]
pub struct Edge {
    /// Its address.
    pub address: Address,
    disk: Arc<Mutex<Disk>>,
    active: Arc<Mutex<Option<Position>>>,
    alarms: Arc<Mutex<Vec<String>>>,
    /// Its relay state, reset on restart.
    relay: Arc<Mutex<Arc<Relay>>>,
    /// What it serves, reset on restart.
    serving: Arc<Mutex<Serving>>,
}

type Link = Duplex<ToNode, ToEdge>;

/// A slow operation in progress.
enum Work {
    Prepare(Preparation),
    Activate(Arc<VerifiedView>),
}

/// Why a stream was closed.
#[derive(Debug, PartialEq, Eq)]
enum Disconnect {
    Broken,
    Untrusted,
}

impl Edge {
    /// An edge that has never run.
    #[must_use]
    pub fn new(address: Address) -> Self {
        Self {
            address,
            disk: Arc::default(),
            active: Arc::default(),
            alarms: Arc::default(),
            relay: Arc::new(Mutex::new(Arc::new(Relay::new(address)))),
            serving: Arc::new(Mutex::new(Serving::new(address))),
        }
    }

    /// Returns the relay that serves other edges.
    pub(crate) fn relay(&self) -> Arc<Relay> {
        Arc::clone(&self.relay.lock())
    }

    pub(crate) fn serving(&self) -> MutexGuard<'_, Serving> {
        self.serving.lock()
    }

    /// Returns the active position.
    #[must_use]
    pub fn active(&self) -> Option<Position> {
        *self.active.lock()
    }

    /// Codes of all alarms so far.
    #[must_use]
    pub fn alarms(&self) -> Vec<String> {
        self.alarms.lock().clone()
    }

    /// Runs until its process is killed.
    pub(crate) async fn run(self, world: World) {
        let session = self.boot(&world);
        let mut driver = Driver {
            edge: self,
            world,
            session,
            origin: Instant::now(),
            work: None,
        };
        loop {
            driver.finish_work().await;
            let node = driver.choose();
            if let Some(link) = driver.world.connect(driver.edge.address, node) {
                let disconnect = driver.follow(node, link).await;
                if disconnect == Disconnect::Untrusted {
                    driver.world.ban(driver.edge.address, node);
                }
            }
            driver.session.handle(Input::Disconnected, driver.now_ms());
            sleep(Duration::from_millis(driver.world.rng.range(50..800))).await;
        }
    }

    fn boot(&self, world: &World) -> EdgeSession {
        let disk = self.disk.lock().clone();
        let relay = Relay::new(self.address);
        relay.store_keysets(&disk.keysets);
        if let Some(stored) = &disk.stored {
            relay.put(stored);
        }
        *self.relay.lock() = Arc::new(relay);
        let pin = world.trust.pin();
        let trust = TrustedKeyset::establish(&pin, &disk.keysets).ok();
        let held = disk.stored.map(|stored| stored.view);
        let position = held.as_ref().map(|held| held.manifest().position());
        // Serve the previously active configuration immediately.
        let is_active = position.is_some() && position == *self.active.lock();
        let (mut serving, mut rejections) = (Serving::new(self.address), Vec::new());
        if let Some(held) = &held {
            rejections = serving.compile(world, held);
            if is_active {
                serving.activate(world, held);
            }
        }
        *self.serving() = serving;
        let profile = EdgeProfile::of(self.address);
        EdgeSession::new(
            StartupState {
                info: EdgeInfo {
                    edge_id: profile.id,
                    region: profile.region.to_owned(),
                    environment: "DEFAULT".to_owned(),
                    ..EdgeInfo::default()
                },
                pin,
                trust: trust.map(|trust| (trust, disk.keysets.clone())),
                held,
                is_active,
                rejections,
                min_revisions: disk.min_revisions.clone(),
                seed: world.rng.next(),
            },
            0,
        )
    }
}

fn heartbeat(active: Option<Position>) -> EdgeMessage {
    let beat = EdgeBeat {
        active: active.map(|active| v1::Position {
            epoch: active.epoch,
            revision: active.revision,
            root: Bytes::copy_from_slice(&active.root),
        }),
        ..EdgeBeat::default()
    };
    EdgeMessage {
        kind: Some(edge_message::Kind::Beat(beat)),
    }
}

struct Driver {
    edge: Edge,
    world: World,
    session: EdgeSession,
    origin: Instant,
    work: Option<(Instant, Work)>,
}

impl Driver {
    fn now_ms(&self) -> u64 {
        u64::try_from(self.origin.elapsed().as_millis()).unwrap_or(u64::MAX)
    }

    fn choose(&self) -> Address {
        let nodes = self.world.sources_of(self.edge.address);
        self.world.rng.pick(&nodes).copied().unwrap_or(1)
    }

    async fn follow(&mut self, node: Address, mut link: Link) -> Disconnect {
        let hello = self.session.handle(Input::Connected, self.now_ms());
        if let Some(disconnect) = self.perform(&link, hello).await {
            return disconnect;
        }
        loop {
            let due = self.session.deadline_ms();
            let due = due.map(|due| self.origin + Duration::from_millis(due));
            let busy_until = self.work.as_ref().map(|(until, _)| *until);
            let input = tokio::select! {
                biased;
                () = sleep_until(busy_until.unwrap_or(self.origin)), if busy_until.is_some() => {
                    match self.complete() {
                        Some(input) => input,
                        None => continue,
                    }
                }
                message = link.inbox.recv() => match message {
                    Some(ToEdge { message, delivered }) => {
                        self.check_delivered(node, delivered);
                        Input::Node(message)
                    }
                    None => return Disconnect::Broken,
                },
                () = sleep_until(due.unwrap_or(self.origin)), if due.is_some() => Input::Tick,
            };
            let effects = self.session.handle(input, self.now_ms());
            if let Some(disconnect) = self.perform(&link, effects).await {
                return disconnect;
            }
        }
    }

    /// Checks that a heartbeat on an idle stream implies that everything published was delivered.
    fn check_delivered(&self, node: Address, delivered: Option<Position>) {
        let Some(delivered) = delivered else { return };
        let held = self.session.held();
        if held.is_none_or(|held| held.is_before(&delivered)) {
            let edge = self.edge.address;
            self.world.violated(format!(
                "node {node} sent a heartbeat at revision {}, but edge {edge} holds {:?}",
                delivered.revision,
                held.map(|held| held.revision),
            ));
        }
    }

    async fn perform(&mut self, link: &Link, effects: Vec<Effect>) -> Option<Disconnect> {
        for effect in effects {
            let message = match effect {
                Effect::Send(message) => message,
                Effect::Heartbeat(active) => heartbeat(active),
                Effect::Close(CloseReason::Untrusted(_)) => return Some(Disconnect::Untrusted),
                Effect::Close(_) => return Some(Disconnect::Broken),
                other => {
                    self.perform_locally(other);
                    continue;
                }
            };
            let sent = timeout(Duration::from_secs(5), link.outbox.send(message)).await;
            if !matches!(sent, Ok(Ok(()))) {
                return Some(Disconnect::Broken);
            }
        }
        None
    }

    fn perform_locally(&mut self, effect: Effect) {
        let work = match effect {
            Effect::Prepare(preparation) => {
                self.edge.relay().put(&preparation);
                Work::Prepare(preparation)
            }
            Effect::Activate(view) => Work::Activate(view),
            Effect::StoreKeysets(keysets) => {
                self.edge.relay().store_keysets(&keysets);
                self.edge.disk.lock().keysets = keysets;
                return;
            }
            Effect::Alarm(alarm) => {
                let code = alarm.code.as_str();
                note!(
                    self.world,
                    "edge {} alarm {code}: {}",
                    self.edge.address,
                    alarm.detail
                );
                self.edge.alarms.lock().push(code.to_owned());
                return;
            }
            _ => return,
        };
        if self.work.is_some() {
            self.world
                .violated("an edge session started two operations at once".to_owned());
        }
        let duration = Duration::from_millis(self.world.rng.range(1..40));
        self.work = Some((Instant::now() + duration, work));
    }

    /// Completes the operation in progress. Returns `None` if idle.
    fn complete(&mut self) -> Option<Input> {
        let (_, work) = self.work.take()?;
        Some(match work {
            Work::Prepare(preparation) => {
                let rejections = self.edge.serving().compile(&self.world, &preparation.view);
                self.edge.disk.lock().stored = Some(preparation);
                Input::Prepared {
                    rejections,
                    apply_ms: 1,
                }
            }
            Work::Activate(view) => {
                let position = view.manifest().position();
                let mut active = self.edge.active.lock();
                note!(
                    self.world,
                    "edge {} runs revision {}",
                    self.edge.address,
                    position.revision
                );
                self.world.update_model();
                self.world
                    .model
                    .activated(self.edge.address, *active, &view);
                self.edge.serving().activate(&self.world, &view);
                *active = Some(position);
                self.edge.disk.lock().min_revisions = self.session.min_revisions().clone();
                Input::Activated
            }
        })
    }

    /// Finishes work left over from a lost stream first, since it changes what the edge holds.
    async fn finish_work(&mut self) {
        while let Some((until, _)) = &self.work {
            sleep_until(*until).await;
            let Some(input) = self.complete() else { return };
            for effect in self.session.handle(input, self.now_ms()) {
                self.perform_locally(effect);
            }
        }
    }
}
