//! The edge's sync state machine, which spans any number of streams.

use std::sync::Arc;

use bytes::Bytes;
use prost::Message as _;
use tidegate_proto::sync::v1::{Accept, NackItem, NodeMessage, Update, edge_message, node_message};
use tidegate_view::{EMPTY_ROOT, Hash, VerifiedView};

use super::{
    Alarm, AlarmCode, MinRevisions, Position,
    exchange::{CloseReason, EdgeInfo, Effect, Input, Preparation, StartupState},
    link::{Link, Stage, StreamState, Transfer},
    outbox::Outbox,
    queries::Queries,
    receive::{Received, Receiving, Target},
    reply::{credit, credit_chunk, hello, nack_items, nack_message, send},
    trust::Trust,
    walk::{DiffStep, Walking},
};
use crate::{
    entitlement::{granted, grants_view, relayed_views},
    limits::{PROTOCOL_VERSION, SOURCES_MAX, VIEW_BYTES_MAX, VIEW_OBJECTS_MAX, shorten},
    timers::HeartbeatTimer,
    wire::{keyset_from_wire, manifest_from_wire, position_from_wire},
};

/// Longest heartbeat interval that a node may impose. Beyond it a dead node would go unnoticed.
const HEARTBEAT_MS_MAX: u32 = 60_000;

/// The edge's half of the protocol.
#[derive(Debug)]
pub struct EdgeSession {
    info: EdgeInfo,
    trust: Trust,
    pub(super) min_revisions: MinRevisions,
    /// Newest stored view, the base of deltas.
    pub(super) held: Option<Arc<VerifiedView>>,
    /// A newer one that could not be compiled.
    pub(super) unusable: Option<Position>,
    /// Objects of `held` that could not be compiled. Reported to every node that serves this edge.
    pub(super) rejections: Vec<NackItem>,
    pub(super) active: Option<Position>,
    pub(super) stage: Stage,
    /// A view that arrived while the previous one was activating. The driver handles one at a time.
    pub(super) queued: Option<Preparation>,
    pub(super) link: Link,
    pub(super) outbox: Outbox,
    queries: Queries,
    seed: u64,
}

impl EdgeSession {
    /// Starts from the cached state.
    #[must_use]
    pub fn new(boot: StartupState, now_ms: u64) -> Self {
        let held = boot.held.as_deref();
        let rejections = held.map_or_else(Vec::new, |held| nack_items(held, boot.rejections));
        let held = held.map(|held| held.manifest().position());
        let active = held.filter(|_| boot.is_active);
        Self {
            queries: Queries::new(&boot.info.edge_id),
            info: boot.info,
            trust: Trust::new(boot.pin, boot.trust),
            min_revisions: boot.min_revisions,
            held: boot.held,
            unusable: None,
            rejections,
            active,
            stage: Stage::idle(active, held),
            queued: None,
            link: Link::Down,
            outbox: Outbox::new(now_ms),
            seed: boot.seed,
        }
    }

    /// Position of the active view.
    #[must_use]
    pub fn active(&self) -> Option<Position> {
        self.active
    }

    /// Position of the newest stored view.
    #[must_use]
    pub fn held(&self) -> Option<Position> {
        self.held.as_deref().map(|held| held.manifest().position())
    }

    /// Returns the current anti-rollback state.
    #[must_use]
    pub fn min_revisions(&self) -> &MinRevisions {
        &self.min_revisions
    }

    /// Returns true while an [`Effect::Prepare`] or [`Effect::Activate`] is pending. The driver
    /// must not send [`Input::Connected`] meanwhile, since the result changes what the edge holds.
    #[must_use]
    pub fn is_busy(&self) -> bool {
        matches!(self.stage, Stage::Preparing(_) | Stage::Activating(_))
    }

    /// When the next [`Input::Tick`] is due; `None` while no stream is open.
    #[must_use]
    pub fn deadline_ms(&self) -> Option<u64> {
        let deadline = self.link.deadline_ms()?;
        let ready = self.outbox.ready_ms();
        Some(ready.map_or(deadline, |ready| ready.min(deadline)))
    }

    /// Handles one input and returns the effects, in order.
    pub fn handle(&mut self, input: Input, now_ms: u64) -> Vec<Effect> {
        let mut effects = Vec::new();
        let outcome = match input {
            Input::Connected => {
                self.send_hello(None, now_ms, &mut effects);
                Ok(())
            }
            Input::Relayed { allowed } => {
                self.send_hello(Some(self.relayed_views(&allowed)), now_ms, &mut effects);
                Ok(())
            }
            Input::Disconnected => {
                self.link = Link::Down;
                Ok(())
            }
            Input::Node(message) => self.on_node_message(message, now_ms, &mut effects),
            Input::Prepared {
                rejections,
                apply_ms,
            } => {
                let prepared = self.prepared(rejections, apply_ms, &mut effects);
                prepared.or_else(|alarm| self.reject_source(alarm, &mut effects))
            }
            Input::Unusable { detail } => {
                self.unusable(detail, &mut effects);
                Ok(())
            }
            Input::Activated => {
                self.activated(&mut effects);
                Ok(())
            }
            Input::Recompiled {
                position,
                rejections,
            } => {
                self.recompiled(position, rejections, &mut effects);
                Ok(())
            }
            Input::Challenge { id, random } => {
                effects.push(self.queries.challenge(id, random, now_ms));
                Ok(())
            }
            Input::Tick => self.link.tick(now_ms).map(|is_heartbeat_due| {
                effects.extend(is_heartbeat_due.then_some(Effect::Heartbeat(self.active)));
            }),
        };
        if let Err(reason) = outcome {
            self.link = Link::Down;
            effects.push(Effect::Close(reason));
        }
        if matches!(self.link, Link::Up(_)) {
            self.outbox.flush(now_ms, &mut effects);
        } else {
            // A new stream starts with Hello, which reports what is held.
            self.outbox.clear();
        }
        // The sort is stable.
        effects.sort_by_key(Effect::needs_stream);
        effects
    }

    /// Returns the views that a relay may send. There are none if a node would reject this edge too.
    fn relayed_views(&self, allowed: &[String]) -> Vec<String> {
        let Ok(tags) = granted(&self.info.tags, allowed) else {
            return Vec::new();
        };
        let tags = tags.untagged_only(self.info.untagged_only);
        let held = self.held.as_deref().map(|held| &*held.manifest().view_id);
        relayed_views(&self.info.environment, tags, held)
    }

    fn send_hello(
        &mut self,
        view_ids: Option<Vec<String>>,
        now_ms: u64,
        effects: &mut Vec<Effect>,
    ) {
        self.link = Link::Greeting {
            since_ms: now_ms,
            view_ids,
        };
        effects.push(send(edge_message::Kind::Hello(hello(
            &self.info,
            self.held.as_deref(),
            self.trust.version(),
        ))));
    }

    fn on_node_message(
        &mut self,
        message: NodeMessage,
        now_ms: u64,
        effects: &mut Vec<Effect>,
    ) -> Result<(), CloseReason> {
        use node_message::Kind;
        let Some(kind) = message.kind else {
            // An unknown kind comes from a newer node and is not for this edge.
            return Ok(());
        };
        if let Link::Up(stream) = &mut self.link {
            stream.heartbeat.on_message(now_ms);
        }
        let outcome = match (kind, &mut self.link) {
            (_, Link::Down) => Ok(()),
            (Kind::Accept(accept), Link::Greeting { .. }) => {
                self.on_accept(accept, now_ms, effects)
            }
            (Kind::Reject(reject), Link::Greeting { .. }) => {
                if !reject.addresses.is_empty() {
                    effects.push(Effect::Move(
                        reject.addresses.into_iter().take(SOURCES_MAX).collect(),
                    ));
                }
                let (code, detail) = (shorten(&reject.code), shorten(&reject.detail));
                return Err(CloseReason::Rejected { code, detail });
            }
            (Kind::Update(update), Link::Up(_)) => self.update(update, now_ms),
            (Kind::Changes(chunk), Link::Up(_)) => self.changes(&chunk, now_ms, effects),
            (Kind::Offer(offer), Link::Up(_)) => self.on_offer(offer.target, now_ms, effects),
            (Kind::Nodes(nodes), Link::Up(_)) => {
                credit(nodes.encoded_len(), effects);
                self.walk(now_ms, effects, |walking| walking.nodes(nodes))
            }
            (Kind::Objects(objects), Link::Up(_)) => {
                credit(objects.encoded_len(), effects);
                self.walk(now_ms, effects, |walking| walking.objects(objects))
            }
            (Kind::Activate(activate), Link::Up(_)) => self.activate(&activate, effects),
            (Kind::Beat(beat), Link::Up(_)) => {
                let published = beat.published.as_ref().and_then(position_from_wire);
                return self.on_heartbeat(published);
            }
            (Kind::Drain(drain), Link::Up(_)) => {
                let others = drain.addresses.into_iter().take(SOURCES_MAX);
                effects.push(Effect::Move(others.collect()));
                return if self.is_busy() {
                    Ok(())
                } else {
                    Err(CloseReason::Drained)
                };
            }
            (Kind::Ask(ask), Link::Up(_)) => {
                self.queries.dispatch(ask, &self.trust, now_ms, effects)
            }
            (Kind::Keyset(update), Link::Up(_)) => {
                let keysets = update.keysets.into_iter().map(keyset_from_wire).collect();
                self.trust.follow(keysets, &mut self.min_revisions, effects);
                Ok(())
            }
            _ => Err(Alarm::new(AlarmCode::Malformed, "unexpected message")),
        };
        outcome.or_else(|alarm| self.reject_source(alarm, effects))
    }

    fn on_accept(
        &mut self,
        accept: Accept,
        now_ms: u64,
        effects: &mut Vec<Effect>,
    ) -> Result<(), Alarm> {
        let info = &self.info;
        let is_requested = match &self.link {
            Link::Greeting {
                view_ids: Some(view_ids),
                ..
            } => view_ids.contains(&accept.view_id),
            _ => grants_view(&info.environment, &info.tags, &accept.view_id),
        };
        if !is_requested {
            let detail = format!(
                "the view {:?} is not one that this edge requested",
                accept.view_id
            );
            return Err(Alarm::new(AlarmCode::Malformed, shorten(&detail)));
        }
        let beat_ms = accept.beat_ms.clamp(1, HEARTBEAT_MS_MAX);
        let seed = self.seed;
        self.seed = self.seed.wrapping_add(1);
        self.link = Link::Up(Box::new(StreamState {
            view_id: accept.view_id,
            heartbeat: HeartbeatTimer::new(beat_ms, seed, now_ms),
            transfer: Transfer::Idle,
            progress_ms: now_ms,
            behind_heartbeats: 0,
            has_diverged: false,
        }));
        let keysets = accept.keysets.into_iter().map(keyset_from_wire).collect();
        self.trust.follow(keysets, &mut self.min_revisions, effects);
        if self.trust.keyset().is_none() {
            return Err(Alarm::new(
                AlarmCode::Keyset,
                "no keyset leads to the pinned root",
            ));
        }
        if !accept.api_key_pepper.is_empty() {
            effects.push(Effect::StorePepper(accept.api_key_pepper));
        }
        if !accept.property_key.is_empty() {
            effects.push(Effect::StorePropertyKey(accept.property_key));
        }
        if !accept.sources.is_empty() {
            let sources = accept.sources.into_iter().take(SOURCES_MAX);
            effects.push(Effect::Sources(sources.collect()));
        }
        // Send it even if empty: this node may know of rejections from an earlier stream.
        self.nack(effects);
        Ok(())
    }

    fn verify(
        &self,
        target: Option<tidegate_proto::sync::v1::SignedManifest>,
    ) -> Result<Target, Alarm> {
        let (Link::Up(stream), Some(keyset)) = (&self.link, self.trust.keyset()) else {
            return Err(Alarm::new(AlarmCode::Malformed, "unexpected manifest"));
        };
        let signed = target
            .map(manifest_from_wire)
            .ok_or_else(|| Alarm::new(AlarmCode::Malformed, "a transfer without a manifest"))?;
        let min_position = self.min_position(&stream.view_id);
        let manifest = keyset.verify(
            &signed,
            &stream.view_id,
            min_position.as_ref(),
            PROTOCOL_VERSION,
        )?;
        if manifest.objects > VIEW_OBJECTS_MAX || manifest.bytes > VIEW_BYTES_MAX {
            return Err(Alarm::new(
                AlarmCode::Incompatible,
                "the view exceeds the edge's size limit",
            ));
        }
        Ok(Target { signed, manifest })
    }

    /// Returns the higher of this view's last active and stored positions.
    fn min_position(&self, view_id: &str) -> Option<Position> {
        let held = self
            .held
            .as_deref()
            .filter(|held| held.manifest().view_id == view_id);
        let held = held.map(|held| held.manifest().position());
        match (self.min_revisions.get(view_id), held) {
            (Some(min_position), Some(held)) if min_position.is_before(&held) => Some(held),
            (Some(min_position), _) => Some(min_position),
            (None, held) => held,
        }
    }

    fn update(&mut self, update: Update, now_ms: u64) -> Result<(), Alarm> {
        let target = self.verify(update.target)?;
        let held = self.held.as_deref();
        let from = Hash::try_from(update.from_root.as_ref())
            .map_err(|_wrong_length| Alarm::new(AlarmCode::Malformed, "a delta without a root"))?;
        let base = match held {
            Some(held) if held.manifest().root == from => Some(held),
            _ if from == EMPTY_ROOT => None,
            _ => {
                return Err(Alarm::new(
                    AlarmCode::Malformed,
                    "a delta from another root",
                ));
            }
        };
        let receiving = Receiving::new(target, base);
        self.begin(Transfer::Receiving(Box::new(receiving)), now_ms)
    }

    /// One transfer at a time: the node sends the next one only after an acknowledgement.
    fn begin(&mut self, transfer: Transfer, now_ms: u64) -> Result<(), Alarm> {
        if matches!(self.stage, Stage::Preparing(_)) || self.queued.is_some() {
            return Err(Alarm::new(
                AlarmCode::Malformed,
                "a transfer before the last was prepared",
            ));
        }
        if let Link::Up(stream) = &mut self.link {
            stream.transfer = transfer;
            stream.progress_ms = now_ms;
            stream.behind_heartbeats = 0;
        }
        Ok(())
    }

    fn changes(
        &mut self,
        chunk: &Bytes,
        now_ms: u64,
        effects: &mut Vec<Effect>,
    ) -> Result<(), Alarm> {
        let Link::Up(stream) = &mut self.link else {
            return Ok(());
        };
        let receiving = match std::mem::replace(&mut stream.transfer, Transfer::Idle) {
            Transfer::Receiving(receiving) => receiving,
            other => {
                stream.transfer = other;
                credit(chunk.len(), effects);
                return Ok(());
            }
        };
        stream.progress_ms = now_ms;
        let target = receiving.target.manifest.position();
        let received = receiving.apply_chunk(chunk);
        credit_chunk(chunk, &received, effects);
        match received {
            Ok(Received::More(receiving)) => stream.transfer = Transfer::Receiving(receiving),
            Ok(Received::Complete(complete)) => self.prepare(*complete, effects),
            Err(alarm) if alarm.code == AlarmCode::Diverged && !stream.has_diverged => {
                stream.has_diverged = true;
                effects.push(nack_message(&alarm, Some(&target)));
                effects.push(Effect::Alarm(alarm));
            }
            Err(alarm) => return Err(alarm),
        }
        Ok(())
    }

    fn on_offer(
        &mut self,
        target: Option<tidegate_proto::sync::v1::SignedManifest>,
        now_ms: u64,
        effects: &mut Vec<Effect>,
    ) -> Result<(), Alarm> {
        let target = self.verify(target)?;
        let running = self.link.take_transfer();
        self.begin(Transfer::Idle, now_ms)?;
        let walked = match running {
            Transfer::Walking(walking) => walking.retarget(target),
            Transfer::Idle | Transfer::Receiving(_) => Walking::start(target, self.held.as_deref()),
        };
        self.walked(walked?, effects);
        Ok(())
    }

    fn walk(
        &mut self,
        now_ms: u64,
        effects: &mut Vec<Effect>,
        step: impl FnOnce(Box<Walking>) -> Result<DiffStep, Alarm>,
    ) -> Result<(), Alarm> {
        let Link::Up(stream) = &mut self.link else {
            return Ok(());
        };
        let walking = match std::mem::replace(&mut stream.transfer, Transfer::Idle) {
            Transfer::Walking(walking) => walking,
            other => {
                stream.transfer = other;
                return Ok(());
            }
        };
        stream.progress_ms = now_ms;
        let walked = step(walking)?;
        self.walked(walked, effects);
        Ok(())
    }

    fn walked(&mut self, walked: DiffStep, effects: &mut Vec<Effect>) {
        let walking = match walked {
            DiffStep::Waiting(walking) => walking,
            DiffStep::Request(walking, want) => {
                effects.push(send(edge_message::Kind::Want(want)));
                walking
            }
            DiffStep::Complete(complete, want) => {
                effects.push(send(edge_message::Kind::Want(want)));
                self.prepare(*complete, effects);
                return;
            }
        };
        if let Link::Up(stream) = &mut self.link {
            stream.transfer = Transfer::Walking(walking);
        }
    }

    fn on_heartbeat(&mut self, published: Option<Position>) -> Result<(), CloseReason> {
        let newest = self.unusable.or(self.held());
        let is_newer = |published| newest.is_none_or(|newest| newest.is_before(&published));
        let is_behind = published.is_some_and(is_newer) && !self.is_busy();
        match &mut self.link {
            Link::Up(stream) => stream.on_heartbeat(is_behind),
            Link::Down | Link::Greeting { .. } => Ok(()),
        }
    }

    /// Notifies the node, raises the alarm and closes the stream. This source is distrusted for a
    /// while.
    fn reject_source(&self, alarm: Alarm, effects: &mut Vec<Effect>) -> Result<(), CloseReason> {
        effects.push(nack_message(&alarm, None));
        let code = alarm.code.as_str();
        effects.push(Effect::Alarm(alarm));
        Err(CloseReason::Untrusted(code))
    }
}
