//! Runs both directions of a session, and decides when it closes.

use std::{
    cell::{Cell, RefCell},
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use bytes::Bytes;
use tidegate_kafka_codec::{ApiKey, Frame, RequestHead};
use tidegate_kafka_rewrite::{self as rewrite, Asked, Rewriter};
use tidegate_policy::{KafkaMeasure, KafkaRate, KafkaRecords};
use tokio::{
    io::{AsyncWrite, AsyncWriteExt as _},
    sync::Notify,
    time::Instant,
};

use super::{
    inward::Inward,
    turns::{Turn, Turns},
};
use crate::{
    authentication::{Client, Entitlement},
    cluster::Link,
    login::BoundLogin,
    metrics::KafkaCells,
    outside::Outside,
    record::{Connection, Denials, is_administrative, names},
    session::{
        Ending,
        admission::Admitted,
        server::{GOODBYE, Near, Server},
    },
    sessions::KafkaSession,
    throttle::Throttle,
    usage,
};

/// Bytes that are gathered before they are sent.
pub(super) const BURST_BYTES: usize = 256 * 1024;
/// How often deadlines are looked at.
const LOOK_EVERY: Duration = Duration::from_secs(1);
/// Share of a session with a broker after which the edge logs in again, as clients do (KIP-368).
const RENEW_AFTER: f64 = 0.85;

/// What both directions of a connection share.
#[derive(Debug)]
pub(in crate::session) struct Pump<'s> {
    pub(super) server: &'s Server,
    pub(super) outside: Arc<Outside>,
    pub(super) node: Option<i32>,
    pub(super) cells: &'s KafkaCells,
    pub(super) session: &'s KafkaSession,
    pub(super) rewriter: RefCell<Rewriter>,
    /// Its quotas, each with the debt of its key.
    pub(super) rates: Vec<(KafkaRate, Arc<Throttle>)>,
    /// The application for which records are counted by topic, if they are.
    pub(super) counted: Option<Arc<str>>,
    /// What the access log has of this connection already.
    denials: RefCell<Denials>,
    /// What the client waits for, in order.
    pub(super) turns: RefCell<Turns>,
    /// There is something for the client that no broker sends.
    pub(super) outward: Notify,
    /// There is room for requests, or a reason to look up.
    pub(super) inward: Notify,
    /// Why no further request is taken, and since when.
    pub(super) closing: Cell<Option<(Ending, Instant)>>,
    /// Since when other rules are deployed than those of this connection.
    outdated: Cell<Option<Instant>>,
    /// No further turn will come.
    pub(super) is_last: Cell<bool>,
    /// A request without an answer may still be on its way to the broker.
    pub(super) is_unanswered: Cell<bool>,
    /// The client waits to hear whether it may stay.
    pub(super) is_judging: Cell<bool>,
    /// When the last request or answer passed.
    moved: Cell<Instant>,
    /// Since when the broker owes its next answer; `None` while it has to wait for the edge or the client.
    pub(super) listening: Cell<Option<Instant>>,
    pub(super) muted_until: Cell<Option<Instant>>,
}

/// How the edge stays logged in.
#[derive(Debug)]
pub(in crate::session) struct Renewal {
    pub(super) login: BoundLogin,
    pub(super) at: Option<Instant>,
}

impl Renewal {
    pub(in crate::session) fn new(login: BoundLogin, lifetime: Option<Duration>) -> Self {
        let at = Self::due(lifetime);
        Self { login, at }
    }

    /// When to log in again.
    pub(super) fn due(lifetime: Option<Duration>) -> Option<Instant> {
        Some(Instant::now() + lifetime?.mul_f64(RENEW_AFTER))
    }
}

impl<'s> Pump<'s> {
    pub(in crate::session) fn new(
        server: &'s Server,
        outside: Arc<Outside>,
        node: Option<i32>,
        cells: &'s KafkaCells,
        session: &'s KafkaSession,
        admitted: &Admitted,
    ) -> Self {
        let decided = &admitted.decided;
        let setting = server.worker.services.settings.get(usage::SETTING);
        let is_counted = setting.is_some_and(|text| text.trim() == "true");
        let client = rewrite::Client {
            learns_topics: is_counted,
            fetch_bytes_max: fetch_bytes_max(&decided.rates),
            ..decided.client.clone()
        };
        let rewriter = Rewriter::new(client, Arc::clone(&outside) as Arc<_>);
        let with_throttle =
            |rate: &KafkaRate| (rate.clone(), server.rooms.throttles.get(&rate.key));
        Self {
            server,
            outside,
            node,
            cells,
            session,
            rewriter: RefCell::new(rewriter),
            rates: decided.rates.iter().map(with_throttle).collect(),
            denials: RefCell::default(),
            counted: is_counted.then(|| session.application.as_deref().unwrap_or_default().into()),
            turns: RefCell::default(),
            outward: Notify::new(),
            inward: Notify::new(),
            closing: Cell::default(),
            outdated: Cell::default(),
            is_last: Cell::default(),
            is_unanswered: Cell::default(),
            is_judging: Cell::default(),
            moved: Cell::new(Instant::now()),
            listening: Cell::new(Some(Instant::now())),
            muted_until: Cell::default(),
        }
    }

    /// Passes requests and responses until one side ends.
    pub(in crate::session) async fn run(
        &self,
        near: Near,
        link: Link,
        admitted: Admitted,
        renewal: Renewal,
    ) -> Ending {
        let Near {
            mut requests,
            mut responses,
        } = near;
        let Link {
            responses: mut answers,
            requests: mut to_broker,
            ..
        } = link;
        let client = RefCell::new(admitted.client);
        let pumping = async {
            let inward = Inward {
                pump: self,
                requests: &mut requests,
                broker: &mut to_broker,
                authentication: admitted.authentication,
                client: &client,
                renewal,
            };
            let inward = async {
                let ending = inward.run().await;
                self.close(ending);
                self.is_last.set(true);
                self.outward.notify_one();
                Ok(ending)
            };
            let outward = self.answer_all(&mut answers, &mut responses);
            let ended = tokio::try_join!(inward, outward);
            ended.map_or_else(|ending| ending, |(ending, ())| ending)
        };
        let ending = tokio::select! {
            ending = pumping => ending,
            ending = self.watch(&client) => ending,
        };
        let goodbye = async {
            say_goodbye(&mut responses).await;
            say_goodbye(&mut to_broker).await;
            // Closed with something unread, a connection is reset, and what is on its way is lost: responses, or records that
            // nobody confirms.
            tokio::join!(requests.discard(), async {
                if self.is_unanswered.get() {
                    answers.discard().await;
                }
            });
        };
        let _ = tokio::time::timeout(GOODBYE, goodbye).await;
        ending
    }

    /// Watches over deadlines and changes; ends when the connection has to end at once.
    async fn watch(&self, client: &RefCell<Client>) -> Ending {
        let mut changes = self.server.live.changes();
        loop {
            let is_open = self.closing.get().is_none();
            tokio::select! {
                _ = changes.changed() => {}
                () = tokio::time::sleep(LOOK_EVERY) => {}
                () = self.server.stop.cancelled(), if is_open => {}
            }
            let now = Instant::now();
            if let Some(ending) = self.overdue(now) {
                return ending;
            }
            match (self.closing.get(), self.verdict(&client.borrow())) {
                // Not even what is in flight is for this client any more.
                (_, Some(Ending::Revoked)) => return Ending::Revoked,
                (None, None) => {}
                (None, Some(ending)) => {
                    self.close(ending);
                    self.inward.notify_one();
                }
                (Some((ending, since)), _) => {
                    if now.duration_since(since) > self.server.limits.grace {
                        return ending;
                    }
                }
            }
        }
    }

    /// Takes no further request; what is in flight has a little time.
    fn close(&self, ending: Ending) {
        if self.closing.get().is_none() {
            self.closing.set(Some((ending, Instant::now())));
        }
    }

    /// Why the newest configuration does not let the connection go on.
    fn verdict(&self, client: &Client) -> Option<Ending> {
        let own = &self.outside.api;
        let routes = self.server.live.load();
        let Some(newest) = routes.api(own.id.as_str()) else {
            return Some(Ending::Undeployed);
        };
        let now_ms = self.server.worker.services.ambient.now_ms();
        let entitlement = client.entitlement(&newest.access, now_ms);
        if entitlement == Entitlement::Gone {
            return Some(Ending::Revoked);
        }
        // Only now: a stop leaves time for what is in flight, a lost right does not.
        if self.server.stop.is_cancelled() {
            return Some(Ending::Stopped);
        }
        let plan = client.connection.plan.as_ref();
        let plan = plan.map_or("", |plan| plan.id.as_str());
        let may_stay = entitlement == Entitlement::Same && newest.lets_in_like(own, plan);
        let is_kept = may_stay && self.is_kept(newest.edition == own.edition);
        (!is_kept).then_some(Ending::Replaced)
    }

    /// Whether the connection may go on under its rules, which are still those that are deployed or have been until lately.
    fn is_kept(&self, are_deployed: bool) -> bool {
        if are_deployed {
            self.outdated.set(None);
            return true;
        }
        let since = self.outdated.get().unwrap_or_else(Instant::now);
        self.outdated.set(Some(since));
        since.elapsed() < self.server.limits.keep_time
    }

    fn overdue(&self, now: Instant) -> Option<Ending> {
        let limits = &self.server.limits;
        let (begun, patience) = match self.turns.borrow().front() {
            Some(Turn::Broker { asked, begun, .. }) => (*begun, asked.patience),
            Some(Turn::Edge { begun, .. }) => (*begun, Duration::ZERO),
            Some(Turn::Here(_)) => return None,
            None => {
                let silent = now.duration_since(self.moved.get());
                return (silent > limits.idle_timeout).then_some(Ending::Idle);
            }
        };
        let waited = now.duration_since(self.listening.get()?.max(begun));
        let patience = patience.saturating_add(limits.answer_timeout);
        (waited > patience).then_some(Ending::ClusterSlow)
    }

    /// Lets steps get what they are missing.
    pub(super) async fn prepare(&self, steps: &[Arc<dyn KafkaRecords>]) {
        let preparing = async {
            for step in steps {
                step.prepare(&self.server.worker.services).await;
            }
        };
        self.learn(preparing).await;
    }

    /// Waits for what a decision needs, and counts how long that takes.
    pub(super) async fn learn<T>(&self, asking: impl Future<Output = T>) -> T {
        let begun = Instant::now();
        let answer = asking.await;
        self.cells.learnt(begun.elapsed());
        answer
    }

    /// Does something for which the broker has to wait.
    pub(super) async fn aside<T>(&self, work: impl Future<Output = T>) -> T {
        self.listening.set(None);
        let done = work.await;
        self.listening.set(Some(Instant::now()));
        done
    }

    /// The answer that is next, for which there is room now.
    pub(super) fn next_turn(&self, turns: &mut Turns) -> Option<Turn> {
        if turns.is_full() {
            // Requests wait for room.
            self.inward.notify_one();
        }
        turns.pop()
    }

    /// Gives the client an answer of the edge when its turn has come.
    pub(super) fn answer(&self, frame: Frame) {
        self.turns.borrow_mut().push(Turn::Here(frame));
        self.outward.notify_one();
    }

    /// Writes about a request if somebody may want to know of it later. `asked` is what reaches the broker, if anything does.
    pub(super) fn log(&self, head: &RequestHead, frame: &Bytes, asked: Option<&Asked>) {
        if self.server.access_log.is_none() {
            return;
        }
        let rewriter = self.rewriter.borrow();
        let topic = |id: [u8; 16]| rewriter.topic(id);
        let all = || names(&head.read_body(frame).ok(), &topic);
        if asked.is_some() && is_administrative(head.key) {
            self.write(head.key, all(), false);
        }
        let denied = match asked.map(Asked::refused) {
            None => all(),
            Some(Some(refused)) => names([&refused], &topic),
            Some(None) => return,
        };
        if self.denials.borrow_mut().are_news(head.key, &denied) {
            self.write(head.key, denied, true);
        }
    }

    fn write(&self, key: ApiKey, names: String, is_denied: bool) {
        let connection = Connection {
            id: &self.session.id,
            api: &self.outside.api,
            session: Some(self.session),
            remote: self.session.remote,
            edge_id: &self.server.edge_id,
        };
        let record = connection.asked(key, names, is_denied);
        self.server.log(&self.outside.api, record);
    }

    pub(super) fn sent(&self, bytes: usize) {
        self.moved.set(Instant::now());
        self.session.sent.fetch_add(bytes as u64, Ordering::Relaxed);
    }

    pub(super) fn received(&self, bytes: usize) {
        self.moved.set(Instant::now());
        let received = &self.session.received;
        received.fetch_add(bytes as u64, Ordering::Relaxed);
    }
}

/// What limits on fetched bytes allow in a second: whoever gets more at once has to pause for as long.
fn fetch_bytes_max(rates: &[KafkaRate]) -> Option<i32> {
    let fetched = rates.iter();
    let fetched = fetched.filter(|rate| rate.measure == KafkaMeasure::Fetched);
    let least = fetched.map(|rate| rate.per_second).min()?;
    Some(i32::try_from(least).unwrap_or(i32::MAX))
}

async fn say_goodbye(to: &mut (impl AsyncWrite + Unpin)) {
    // The other side may be gone already.
    let _ = to.shutdown().await;
}
