//! Requests on their way to the broker.

use std::{
    cell::RefCell,
    io::{self, ErrorKind},
    time::Duration,
};

use bytes::{Buf as _, Bytes};
use tidegate_kafka_codec::{ApiKey, Frame, RequestHead};
use tidegate_kafka_rewrite::{Inward as Decision, Reason, throttled};
use tidegate_policy::KafkaMeasure;
use tokio::{sync::oneshot, time::Instant};

use super::{
    run::{BURST_BYTES, Pump, Renewal},
    turns::Turn,
};
use crate::{
    authentication::{Authentication, Client, Step},
    cluster::{Identity, resolve},
    frames::{Frames, Outbox, time_for},
    login::Ask,
    room::LONG_BYTES,
    session::Ending,
    streams::{Sink, Source},
};

/// The way of requests. It alone writes to the broker.
#[derive(Debug)]
pub(super) struct Inward<'p, 's> {
    pub(super) pump: &'p Pump<'s>,
    pub(super) requests: &'p mut Frames<Source>,
    pub(super) broker: &'p mut Sink,
    pub(super) authentication: Authentication,
    pub(super) client: &'p RefCell<Client>,
    pub(super) renewal: Renewal,
}

/// A question of the edge itself, on the connection of a client: its answer comes after those that the client waits for.
struct Aside<'p, 's> {
    pump: &'p Pump<'s>,
    broker: &'p mut Sink,
}

impl Ask for Aside<'_, '_> {
    async fn ask(&mut self, request: Frame) -> io::Result<Bytes> {
        let (sender, answer) = oneshot::channel();
        let turn = Turn::Edge {
            answer: sender,
            begun: Instant::now(),
        };
        self.pump.turns.borrow_mut().push(turn);
        let mut outbox = Outbox::default();
        outbox.push(request);
        let time = self.pump.server.limits.frame_time;
        outbox.send(self.broker, time).await?;
        answer
            .await
            .map_err(|_closed| ErrorKind::UnexpectedEof.into())
    }
}

impl Inward<'_, '_> {
    /// Passes requests on until there are no more; says why.
    pub(super) async fn run(mut self) -> Ending {
        let mut outbox = Outbox::default();
        let ended = self.pass(&mut outbox).await;
        // What was accepted before goes on all the same.
        let flushed = self.flush(&mut outbox).await;
        match (ended, flushed) {
            (Err(ending), _) | (Ok(()), Err(ending)) => ending,
            (Ok(()), Ok(())) => Ending::Complete,
        }
    }

    async fn pass(&mut self, outbox: &mut Outbox) -> Result<(), Ending> {
        let pump = self.pump;
        let share = pump.server.rooms.requests.share(&pump.outside.api.id);
        let mut room = None;
        // How long the edge has waited for the client to go on with the frame that arrives; its own pauses do not count.
        let mut waited = Duration::ZERO;
        loop {
            let mut is_next = false;
            while let Some(frame) = self
                .requests
                .arrived()
                .map_err(|error| Ending::from(&error))?
            {
                is_next = true;
                self.take(frame, outbox).await?;
                if outbox.remaining() >= BURST_BYTES {
                    self.flush(outbox).await?;
                }
            }
            self.flush(outbox).await?;
            if is_next {
                // What was held for a long request has gone on with it.
                (room, waited) = (None, Duration::ZERO);
            }
            if let Some((ending, _)) = pump.closing.get() {
                return Err(ending);
            }
            let arriving = self.requests.arriving();
            if arriving >= LONG_BYTES && room.is_none() {
                room = share.take(self.requests.announced()).await;
            }
            let begun = Instant::now();
            let time = time_for(pump.server.limits.frame_time, arriving);
            tokio::select! {
                read = self.requests.read() => {
                    if !read.map_err(|error| Ending::from(&error))? {
                        return Ok(());
                    }
                }
                () = pump.inward.notified() => {}
                () = tokio::time::sleep_until(begun + time.saturating_sub(waited)), if arriving > 0 => {
                    return Err(Ending::Slow);
                }
            }
            if arriving > 0 {
                waited += begun.elapsed();
            }
        }
    }

    async fn flush(&mut self, outbox: &mut Outbox) -> Result<(), Ending> {
        if !outbox.has_remaining() {
            return Ok(());
        }
        // A broker reads nothing more while a request waits in it, for as long as that allows.
        let limits = &self.pump.server.limits;
        let patience = self.pump.turns.borrow().patience();
        let time = limits.frame_time.saturating_add(patience);
        let sent = outbox.send(self.broker, time);
        sent.await.map_err(|error| match error.kind() {
            ErrorKind::TimedOut => Ending::ClusterSlow,
            _ => Ending::ClusterBroken,
        })
    }

    /// Decides on one frame, once the client may send one.
    async fn take(&mut self, frame: Bytes, outbox: &mut Outbox) -> Result<(), Ending> {
        let pump = self.pump;
        pump.sent(frame.len());
        while pump.turns.borrow().is_full() {
            self.flush(outbox).await?;
            pump.inward.notified().await;
        }
        if let Some(until) = pump.muted_until.take() {
            self.flush(outbox).await?;
            tokio::time::sleep_until(until).await;
        }
        if self.authentication.is_under_way() {
            return self.authenticate(frame, outbox).await;
        }
        let head = RequestHead::read(&frame).map_err(|_unreadable| Ending::Unreadable)?;
        pump.cells.asked(head.key, frame.len());
        let now_ms = pump.server.worker.services.ambient.now_ms();
        match head.key {
            ApiKey::API_VERSIONS => self.tell_versions(&head, &frame).await,
            ApiKey::SASL_HANDSHAKE | ApiKey::SASL_AUTHENTICATE => {
                self.authenticate(frame, outbox).await
            }
            _ if !self.authentication.admits(now_ms) => Err(Ending::Expired),
            _ => self.forward(&head, frame, outbox).await,
        }
    }

    async fn forward(
        &mut self,
        head: &RequestHead,
        frame: Bytes,
        outbox: &mut Outbox,
    ) -> Result<(), Ending> {
        let pump = self.pump;
        let pause = self.charge(head.key, frame.len(), outbox).await?;
        // After the charge, which may wait until the session with the broker has expired.
        self.renew(outbox).await?;
        loop {
            let decision = pump.rewriter.borrow_mut().request(head, frame.clone());
            match decision {
                Decision::Forward {
                    frame: forwarded,
                    mut asked,
                } => {
                    pump.log(head, &frame, Some(&asked));
                    let produced = match head.key {
                        ApiKey::PRODUCE => pump.note_produced(&forwarded, &asked),
                        _ => None,
                    };
                    asked.throttle_ms = pause;
                    outbox.push(forwarded);
                    if asked.is_answered {
                        let begun = Instant::now();
                        let turn = Turn::Broker {
                            asked,
                            begun,
                            produced,
                        };
                        pump.turns.borrow_mut().push(turn);
                    } else {
                        pump.is_unanswered.set(true);
                    }
                    return Ok(());
                }
                Decision::Answer(answer) => {
                    pump.cells.denied(head.key);
                    pump.log(head, &frame, None);
                    pump.answer(throttled(head, answer, pause));
                    return Ok(());
                }
                Decision::Unresolved(ids) => {
                    self.flush(outbox).await?;
                    let mut aside = self.aside();
                    let asking = resolve(&pump.outside.api.cluster, &ids, &mut aside);
                    let asked = pump.learn(asking).await;
                    asked.map_err(|_broken| Ending::ClusterBroken)?;
                }
                Decision::Undecided(steps) => {
                    self.flush(outbox).await?;
                    pump.prepare(&steps).await;
                }
                Decision::Close(reason) => {
                    let (api, client) = (pump.outside.api.id.as_str(), pump.session.remote);
                    tracing::info!(%reason, %client, tidegate.api.id = api, "Kafka client cut off");
                    if reason == Reason::Silent {
                        pump.log(head, &frame, None);
                    }
                    return Err(reason.into());
                }
            }
        }
    }

    /// Charges a request to its quotas. Returns the throttle time for the client, in milliseconds.
    async fn charge(
        &mut self,
        key: ApiKey,
        bytes: usize,
        outbox: &mut Outbox,
    ) -> Result<u32, Ending> {
        let produced = (key == ApiKey::PRODUCE).then_some((KafkaMeasure::Produced, bytes));
        let mut pause = 0;
        for (measure, amount) in [(KafkaMeasure::Requests, 1)].into_iter().chain(produced) {
            if self.pump.is_throttled(measure) {
                self.flush(outbox).await?;
            }
            pause = pause.max(self.pump.charge(measure, amount).await?);
        }
        Ok(pause)
    }

    async fn tell_versions(&self, head: &RequestHead, frame: &Bytes) -> Result<(), Ending> {
        let pump = self.pump;
        let offer = pump.outside.api.cluster.offer(pump.node).await;
        let offer = offer.ok_or(Ending::Cluster)?;
        let identity = Identity::read(head, frame);
        let identity = identity.map_err(|_unreadable| Ending::Unreadable)?;
        let rewriter = pump.rewriter.borrow();
        let allowed = |key| rewriter.versions(key);
        let is_delegated = pump.outside.api.access.is_delegated();
        let answer = offer.answer(head, &identity, allowed, pump.node, is_delegated);
        pump.answer(answer.map_err(|_unreadable| Ending::Unreadable)?);
        Ok(())
    }

    /// Goes on with a client that authenticates again (KIP-368).
    async fn authenticate(&mut self, frame: Bytes, outbox: &mut Outbox) -> Result<(), Ending> {
        let pump = self.pump;
        self.flush(outbox).await?;
        let access = pump.server.access(&pump.outside.api);
        let mut aside = Aside {
            pump,
            broker: self.broker,
        };
        pump.is_judging.set(true);
        let taking = self
            .authentication
            .take(&frame, &access, &pump.server.worker, &mut aside);
        // Boxed: most connections never need the room for this.
        match Box::pin(taking).await {
            Step::Versions(head) => self.tell_versions(&head, &frame).await?,
            Step::Answer(answer) => pump.answer(answer),
            Step::Known { answer, client, .. } => {
                // Where the edge uses the client's own token, it has a new one now.
                let login = pump.outside.api.cluster.login();
                let login = login.bind(&self.renewal.login.host, Some(&client.connection));
                self.renewal.login = login.map_err(|error| {
                    tracing::warn!(%error, "a Kafka client that came back has no login at its cluster");
                    Ending::Login
                })?;
                self.client.replace(*client);
                answer.into_iter().for_each(|answer| pump.answer(answer));
            }
            Step::Refused {
                answer,
                delay,
                reason,
            } => {
                tokio::time::sleep(delay).await;
                answer.into_iter().for_each(|answer| pump.answer(answer));
                return Err(reason.into());
            }
        }
        pump.is_judging.set(false);
        Ok(())
    }

    /// Logs in again if the session with the broker ends soon or has ended. Brokers look at that only when a request comes: until
    /// then a client whose own token they are shown may have to bring a new one.
    async fn renew(&mut self, outbox: &mut Outbox) -> Result<(), Ending> {
        if self.renewal.at.is_none_or(|due| Instant::now() < due) {
            return Ok(());
        }
        self.flush(outbox).await?;
        let services = &self.pump.server.worker.services;
        let mut aside = Aside {
            pump: self.pump,
            broker: self.broker,
        };
        let login = &self.renewal.login;
        let lifetime = login.log_in(&mut aside, services).await.map_err(|error| {
            let api = self.pump.outside.api.id.as_str();
            tracing::warn!(%error, tidegate.api.id = api, "the Kafka cluster does not let the edge in again");
            Ending::Login
        })?;
        self.renewal.at = Renewal::due(lifetime);
        Ok(())
    }

    fn aside(&mut self) -> Aside<'_, '_> {
        Aside {
            pump: self.pump,
            broker: self.broker,
        }
    }
}
