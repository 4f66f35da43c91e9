//! Drives the sync session: keeps a stream open and performs its effects.

use std::{sync::Arc, time::Duration};

use bytes::Bytes;
use futures::{StreamExt as _, future::BoxFuture, stream::FuturesUnordered};
use tidegate_proto::sync::v1::{
    Answer, EdgeBeat, EdgeMessage, NodeMessage, answer, edge_message, node_message,
};
use tidegate_sync::{
    edge::{CloseReason, EdgeSession, Effect, Input, Position},
    limits::{BEAT_MS, dead_after_ms},
};
use tidegate_view::EMPTY_ROOT;
use time::OffsetDateTime;
use tokio::{
    sync::watch,
    time::{Instant, sleep, sleep_until, timeout},
};

use super::{
    connect::{Stream, open},
    local::{Local, activate, blocking, prepare, reported},
    sources::{Sources, pause},
};
use crate::{
    cache::Part,
    membership::{Credentials, LOOK_EVERY},
    relay::{Relay, Reports},
};

/// A node that takes nothing for this long is dead.
const SEND_PATIENCE: Duration = Duration::from_millis(dead_after_ms(BEAT_MS));
/// Questions answered at a time, whatever the node believes.
const ANSWERS_MAX: usize = 16;

/// What the client works with.
#[derive(Debug)]
pub(crate) struct SyncClient {
    session: EdgeSession,
    sources: Sources,
    credentials: watch::Receiver<Option<Arc<Credentials>>>,
    local: Arc<Local>,
    origin: Instant,
    pending: FuturesUnordered<BoxFuture<'static, Input>>,
    /// When to leave this node for one of this edge's region.
    returns: Option<Instant>,
    /// Answers under way; they end with the stream that asked.
    answering: FuturesUnordered<BoxFuture<'static, Answer>>,
    /// Present if other edges follow through this one.
    relay: Option<(Arc<Relay>, Reports)>,
}

impl SyncClient {
    /// `session` must have been made with 0 as its time.
    pub(crate) fn new(
        session: EdgeSession,
        sources: Sources,
        credentials: watch::Receiver<Option<Arc<Credentials>>>,
        local: Arc<Local>,
        relay: Option<(Arc<Relay>, Reports)>,
    ) -> Self {
        Self {
            session,
            sources,
            credentials,
            local,
            origin: Instant::now(),
            pending: FuturesUnordered::new(),
            returns: None,
            answering: FuturesUnordered::new(),
            relay,
        }
    }

    /// Follows until it is dropped.
    pub(crate) async fn run(mut self) {
        loop {
            self.finish_pending().await;
            let Some(credentials) = self.credentials().await else {
                return;
            };
            let url = match self.sources.next(Instant::now()) {
                Ok(url) => url,
                Err(until) => {
                    sleep_until(until).await;
                    continue;
                }
            };
            let is_relay = self.sources.is_relay(&url);
            let connected = match is_relay {
                true => Input::Relayed {
                    allowed: credentials.tags().to_vec(),
                },
                false => Input::Connected,
            };
            let effects = self.session.handle(connected, self.now_ms());
            if let Some(hello) = hello_of(effects) {
                let opened = open(&url, is_relay, &credentials, hello);
                match opened.await {
                    Ok(stream) => {
                        if let Some((relay, reports)) = &mut self.relay {
                            relay.uplink.connected(reports);
                        }
                        self.follow(&url, stream).await;
                        if let Some((relay, _)) = &self.relay {
                            relay.uplink.disconnected();
                        }
                    }
                    Err(error) => {
                        if error.is_about_identity() {
                            self.local.state.doubt();
                        }
                        let error = &error as &dyn std::error::Error;
                        tracing::warn!(url, error, "control plane not reached");
                    }
                }
            }
            self.answering.clear();
            self.session.handle(Input::Disconnected, self.now_ms());
            self.local.state.disconnected();
            sleep(pause()).await;
        }
    }

    /// Waits for a certificate that is in force; `None` when nobody looks after it any more.
    async fn credentials(&mut self) -> Option<Arc<Credentials>> {
        let in_force = |credentials: &Option<Arc<Credentials>>| {
            let now = OffsetDateTime::now_utc();
            let end = credentials
                .as_ref()
                .map(|credentials| credentials.not_after());
            end.is_some_and(|end| end > now)
        };
        loop {
            // Nobody is told when a clock is set right.
            let found = timeout(LOOK_EVERY, self.credentials.wait_for(in_force)).await;
            if let Ok(found) = found {
                let credentials = found.ok()?;
                return credentials.clone();
            }
        }
    }

    /// What a lost stream left half-done is completed first: it changes what the edge holds.
    async fn finish_pending(&mut self) {
        while let Some(input) = self.pending.next().await {
            let effects = self.session.handle(input, self.now_ms());
            for effect in effects {
                self.perform_locally(effect).await;
            }
        }
    }

    async fn follow(&mut self, url: &str, mut stream: Stream) {
        tracing::info!(url, "connected to the control plane");
        self.local.state.connected(url);
        self.returns = None;
        loop {
            let due = self
                .session
                .deadline_ms()
                .map(|ms| self.origin + Duration::from_millis(ms));
            let input = tokio::select! {
                message = stream.inbound.message() => match message {
                    Ok(Some(NodeMessage { kind: Some(node_message::Kind::Relayed(reply)) })) => {
                        if let Some((relay, _)) = &self.relay {
                            relay.uplink.reply(reply);
                        }
                        continue;
                    }
                    Ok(Some(message)) => Input::Node(message),
                    Ok(None) => break,
                    Err(status) => {
                        tracing::info!(url, %status, "stream to the control plane ended");
                        break;
                    }
                },
                Some(input) = self.pending.next() => input,
                Some(report) = reported(&mut self.relay) => {
                    let kind = Some(edge_message::Kind::Relayed(Box::new(report)));
                    if !deliver(&stream, EdgeMessage { kind }).await {
                        break;
                    }
                    continue;
                }
                Some(answer) = self.answering.next() => {
                    let kind = Some(edge_message::Kind::Answer(answer));
                    if !deliver(&stream, EdgeMessage { kind }).await {
                        break;
                    }
                    continue;
                }
                () = sleep_until(due.unwrap_or(self.origin)), if due.is_some() => Input::Tick,
                () = sleep_until(self.returns.unwrap_or(self.origin)), if self.returns.is_some() => {
                    tracing::info!(url, "leaving for a nearer node");
                    return;
                }
            };
            let effects = self.session.handle(input, self.now_ms());
            for effect in effects {
                if let Some(reason) = self.perform(url, &stream, effect).await {
                    tracing::warn!(url, %reason, "leaving this node");
                    return;
                }
            }
        }
    }

    /// Gives the reason when the stream must end.
    async fn perform(&mut self, url: &str, stream: &Stream, effect: Effect) -> Option<CloseReason> {
        let message = match effect {
            Effect::Send(message) => message,
            Effect::Beat(active) => self.beat(active),
            Effect::Ask(ask) => {
                let answers = Arc::clone(&self.local.answers);
                self.answer(ask.id, async move { answers.answer(ask).await });
                return None;
            }
            Effect::Run(id, order) => {
                let answers = Arc::clone(&self.local.answers);
                self.answer(id, async move { answers.run(id, order).await });
                return None;
            }
            Effect::Challenge(id) => {
                let random = rand::random();
                self.pending
                    .push(Box::pin(std::future::ready(Input::Challenge {
                        id,
                        random,
                    })));
                return None;
            }
            // These are no business of a relay.
            Effect::KeepPepper(_) | Effect::KeepPropertyKey(_) if self.sources.is_relay(url) => {
                return None;
            }
            Effect::Sources(nodes) => {
                if let Some((relay, _)) = &self.relay {
                    relay.sources.send_replace(nodes.clone());
                }
                self.sources.replace(nodes);
                self.returns = self.sources.taken(url, Instant::now());
                return None;
            }
            Effect::Move(urls) => {
                self.sources.left(url);
                self.sources.learn(urls);
                return None;
            }
            Effect::Close(reason) => {
                if let CloseReason::Untrusted(code) = reason {
                    self.local.state.refused_view(code);
                    self.sources.ban(url, Instant::now());
                }
                return Some(reason);
            }
            other => {
                self.perform_locally(other).await;
                return None;
            }
        };
        if deliver(stream, message).await {
            None
        } else {
            Some(CloseReason::Dead)
        }
    }

    fn answer(&self, id: u64, answer: impl Future<Output = Answer> + Send + 'static) {
        self.answering.push(if self.answering.len() < ANSWERS_MAX {
            Box::pin(answer)
        } else {
            let kind = Some(answer::Kind::Busy(true));
            Box::pin(std::future::ready(Answer { id, kind }))
        });
    }

    async fn perform_locally(&mut self, effect: Effect) {
        let local = Arc::clone(&self.local);
        match effect {
            Effect::Prepare(preparation) => {
                if let Some((relay, _)) = &self.relay {
                    relay.publish(&preparation.view, &preparation.signed);
                }
                if preparation.from == EMPTY_ROOT && preparation.view.root() != EMPTY_ROOT {
                    let held = self.session.held();
                    let had_something = held.is_some_and(|held| held.root != EMPTY_ROOT);
                    local.state.full_transfer(had_something);
                }
                self.pending.push(Box::pin(prepare(local, preparation)));
            }
            Effect::Activate(view) => {
                let floors = self.session.floors().clone();
                self.pending.push(Box::pin(activate(local, view, floors)));
            }
            Effect::KeepKeysets(chain) => {
                if let Some((relay, _)) = &self.relay {
                    relay.shelf.keep_keysets(&chain);
                }
                blocking(move || {
                    local.store(Part::Keysets, move |cache| cache.keep_keysets(&chain))
                })
                .await;
            }
            Effect::KeepPepper(pepper) => local.keep_pepper(pepper).await,
            Effect::KeepPropertyKey(key) => local.keep_property_key(key).await,
            Effect::Alarm(alarm) => local.state.raise(&alarm),
            Effect::Move(urls) => self.sources.learn(urls),
            // They belong to a stream, and there is none.
            Effect::Send(_)
            | Effect::Beat(_)
            | Effect::Ask(_)
            | Effect::Sources(_)
            | Effect::Challenge(_)
            | Effect::Run(..)
            | Effect::Close(_) => {}
        }
    }

    fn beat(&self, active: Option<Position>) -> EdgeMessage {
        let active = active.map(|position| tidegate_proto::sync::v1::Position {
            epoch: position.epoch,
            revision: position.revision,
            root: Bytes::copy_from_slice(&position.root),
        });
        let alarms = self.local.state.alarms();
        let beat = EdgeBeat {
            active,
            cache_stale: self.local.state.is_cache_stale(),
            requests_total: self.local.activation.requests_total(),
            alarms: alarms
                .into_iter()
                .map(|(code, count)| (code.to_owned(), count))
                .collect(),
        };
        EdgeMessage {
            kind: Some(edge_message::Kind::Beat(beat)),
        }
    }

    fn now_ms(&self) -> u64 {
        u64::try_from(self.origin.elapsed().as_millis()).unwrap_or(u64::MAX)
    }
}

/// False if the node takes nothing any more.
async fn deliver(stream: &Stream, message: EdgeMessage) -> bool {
    let sent = timeout(SEND_PATIENCE, stream.outbox.send(message)).await;
    matches!(sent, Ok(Ok(())))
}

fn hello_of(effects: Vec<Effect>) -> Option<EdgeMessage> {
    effects.into_iter().find_map(|effect| match effect {
        Effect::Send(message) => Some(message),
        _ => None,
    })
}
