//! The connections of one worker to one target.
//!
//! HTTP/1 connections are idle here or leased to one exchange. The most recently used idle one is taken first, so
//! that surplus ones age and are closed. When all are busy, exchanges wait in line: one that ends hands its connection
//! to the first of its worker, and a connection that closes makes room for the first of all workers.

use std::{
    cell::{Cell, RefCell},
    collections::VecDeque,
    rc::Rc,
    sync::Arc,
    task::{Context, Poll},
    time::Duration,
};

use tokio::sync::oneshot;

use super::{
    UpgradedIo, UpstreamError, UpstreamTarget,
    connect::connect,
    http2::Http2Connections,
    limit::{ConnectionLimit, Slot},
    metrics::{OpenUpstream, PoolMetrics},
    resolve::Resolver,
};
use crate::{
    h1::{Incoming, Messages, Wire},
    io::Io,
    timers::{Deadline, ticks, ticks_of},
};

/// Most exchanges that wait for a connection; more fail at once.
const WAITERS_MAX: usize = 1024;

/// How long a worker keeps a new connection though others wait: handed on at once, none would serve twice.
const TURN: Duration = Duration::from_secs(1);

/// How long a connection is unused before it makes room for others that wait.
const UNUSED: Duration = Duration::from_millis(200);

/// One HTTP/1 connection with its buffers.
pub(super) struct Connection {
    pub(super) wire: Rc<Wire>,
    pub(super) incoming: Incoming,
    pub(super) deadline: Deadline,
    /// In ticks of the worker's clock.
    idle_since: u64,
    /// In the same ticks.
    opened: u64,
    /// Ticks of idle time after which the upstream may close it.
    idle_max: u64,
    open: OpenUpstream,
    slot: Slot,
}

impl Connection {
    /// Reads once where a head is expected; 0 means that the upstream sends no more.
    pub(super) fn poll_read_head(&mut self, cx: &mut Context<'_>) -> Poll<std::io::Result<usize>> {
        let mut io = self.wire.io.borrow_mut();
        self.incoming.poll_read_head(&mut io, cx)
    }

    /// The same within a body.
    pub(super) fn poll_read(&mut self, cx: &mut Context<'_>) -> Poll<std::io::Result<usize>> {
        self.incoming.poll_read(&mut self.wire.io.borrow_mut(), cx)
    }

    /// Bytes that the upstream has ever taken.
    pub(super) fn taken(&self) -> u64 {
        self.wire.out.borrow().taken()
    }

    /// Applies the idle timeout that the upstream announced, less a margin for the request's way there: one second, or
    /// half of a shorter timeout.
    pub(super) fn limit_idle_time(&mut self, seconds: u32) {
        let second = ticks_of(Duration::from_secs(1));
        let announced = u64::from(seconds) * second;
        self.idle_max = announced - second.min(announced / 2);
    }

    fn is_idle_for(&self, timeout: Duration) -> bool {
        ticks().saturating_sub(self.idle_since) >= ticks_of(timeout).min(self.idle_max)
    }

    /// Whether an idle connection has been closed by the upstream, or holds bytes nobody asked for.
    fn is_stale(&self) -> bool {
        !self.incoming.bytes.is_empty() || self.wire.io.borrow_mut().is_readable()
    }
}

pub(super) struct Pool {
    pub(super) target: Arc<UpstreamTarget>,
    pub(super) resolver: Rc<Resolver>,
    pub(super) http2: Http2Connections,
    pub(super) metrics: Arc<PoolMetrics>,
    limit: Arc<ConnectionLimit>,
    /// Connections that stay here while exchanges of other workers wait too.
    share: usize,
    #[expect(
        clippy::vec_box,
        reason = "a connection moves in and out with every exchange, as a pointer"
    )]
    idle: RefCell<Vec<Box<Connection>>>,
    /// Connections of this worker, idle ones included.
    held: Rc<Cell<usize>>,
    line: RefCell<VecDeque<oneshot::Sender<Leased>>>,
    /// Those of the line that have not given up.
    waiting: Cell<usize>,
}

/// A leased connection, and whether it has served before.
pub(super) struct Leased {
    connection: Box<Connection>,
    pool: Rc<Pool>,
    pub(super) is_reused: bool,
}

impl Pool {
    pub(super) fn new(
        target: Arc<UpstreamTarget>,
        limit: Arc<ConnectionLimit>,
        share: usize,
        resolver: Rc<Resolver>,
        metrics: Arc<PoolMetrics>,
    ) -> Pool {
        Pool {
            target,
            resolver,
            http2: Http2Connections::default(),
            metrics,
            limit,
            share,
            idle: RefCell::new(Vec::new()),
            held: Rc::default(),
            line: RefCell::default(),
            waiting: Cell::new(0),
        }
    }

    /// Leases a new connection, else the next one that becomes free, which may have served before if `may_reuse`.
    ///
    /// Boxed: what opening a connection takes would otherwise be room in every exchange.
    pub(super) async fn lease(self: &Rc<Self>, may_reuse: bool) -> Result<Leased, UpstreamError> {
        match self.free_slot() {
            Some(slot) => Box::pin(self.lease_new(slot)).await,
            None => Box::pin(self.lease_waiting(may_reuse)).await,
        }
    }

    /// Leases a connection that has served before.
    pub(super) fn lease_idle(self: &Rc<Self>) -> Option<Leased> {
        loop {
            let connection = self.idle.borrow_mut().pop()?;
            let timeout = self.target.options().keep_alive_timeout;
            if !connection.is_idle_for(timeout) && !connection.is_stale() {
                return Some(Leased {
                    connection,
                    pool: Rc::clone(self),
                    is_reused: true,
                });
            }
        }
    }

    /// Room for another connection, if need be that of an idle one.
    pub(super) fn free_slot(&self) -> Option<Slot> {
        let free = self.limit.try_take(&self.held);
        let free = free.or_else(|| Some(self.idle.borrow_mut().pop()?.slot));
        // Where there are fewer connections than workers, each may have one all the same.
        let has_none = self.share == 0 && self.held.get() == 0;
        free.or_else(|| has_none.then(|| Slot::new(None, &self.held)))
    }

    async fn lease_new(self: &Rc<Self>, slot: Slot) -> Result<Leased, UpstreamError> {
        let connected = connect(&self.target, &self.resolver).await?;
        Ok(self.adopt(connected.io, slot))
    }

    /// Makes a new connection one of the pool.
    pub(super) fn adopt(self: &Rc<Self>, io: Io, slot: Slot) -> Leased {
        let connection = Box::new(Connection {
            wire: Wire::new(io),
            incoming: Incoming::of(Messages::Responses),
            deadline: Deadline::new(),
            idle_since: ticks(),
            opened: ticks(),
            idle_max: u64::MAX,
            open: self.metrics.upstream_connection(),
            slot,
        });
        Leased {
            connection,
            pool: Rc::clone(self),
            is_reused: false,
        }
    }

    async fn lease_waiting(self: &Rc<Self>, may_reuse: bool) -> Result<Leased, UpstreamError> {
        let turn = self.stand_in_line().ok_or_else(|| self.exhausted())?;
        let waiting = Waiting::begin(self);
        let freed = async {
            tokio::select! {
                biased;
                Ok(leased) = turn => Some(Freed::Connection(leased)),
                Some(slot) = self.limit.take(&self.held) => Some(Freed::Room(slot)),
                else => None,
            }
        };
        let freed = tokio::time::timeout(self.target.options().connect_timeout, freed).await;
        drop(waiting);
        let slot = match freed.ok().flatten().ok_or_else(|| self.exhausted())? {
            Freed::Connection(leased) if may_reuse => return Ok(leased),
            Freed::Connection(leased) => leased.connection.slot,
            Freed::Room(slot) => slot,
        };
        self.lease_new(slot).await
    }

    fn stand_in_line(&self) -> Option<oneshot::Receiver<Leased>> {
        let mut line = self.line.borrow_mut();
        if line.len() >= WAITERS_MAX {
            line.retain(|waiter| !waiter.is_closed());
        }
        if line.len() >= WAITERS_MAX {
            return None;
        }
        let (waiter, turn) = oneshot::channel();
        line.push_back(waiter);
        Some(turn)
    }

    fn exhausted(&self) -> UpstreamError {
        UpstreamError::PoolExhausted {
            connections_max: self.target.options().connections_max,
        }
    }

    /// Whether exchanges of other workers wait for a connection.
    pub(super) fn is_wanted_elsewhere(&self) -> bool {
        self.limit.waiting() > self.waiting.get()
    }

    /// Gives a connection that is free to whoever waits. Dropped, it makes room for one of another worker.
    #[cold]
    fn hand_on(self: &Rc<Self>, connection: Box<Connection>) {
        let is_surplus = self.waiting.get() == 0 || self.held.get() > self.share;
        let had_turn = ticks().saturating_sub(connection.opened) >= ticks_of(TURN);
        if is_surplus && had_turn && self.is_wanted_elsewhere() {
            return;
        }
        let mut leased = Leased {
            connection,
            pool: Rc::clone(self),
            is_reused: true,
        };
        loop {
            let Some(first) = self.line.borrow_mut().pop_front() else {
                break;
            };
            match first.send(leased) {
                Ok(()) => return,
                // It has given up.
                Err(unwanted) => leased = unwanted,
            }
        }
        self.idle.borrow_mut().push(leased.connection);
    }

    /// Closes connections that were idle too long, or for a moment while others wait for one; returns whether the pool is
    /// empty.
    pub(super) fn sweep(&self) -> bool {
        let mut timeout = self.target.options().keep_alive_timeout;
        if self.is_wanted_elsewhere() {
            timeout = timeout.min(UNUSED);
        }
        let mut idle = self.idle.borrow_mut();
        idle.retain(|connection| !connection.is_idle_for(timeout) && !connection.is_stale());
        let http2_is_empty = self.http2.sweep(timeout);
        http2_is_empty && self.held.get() == 0
    }
}

/// What an exchange that waited gets.
enum Freed {
    Connection(Leased),
    Room(Slot),
}

/// Counts an exchange as long as it waits.
struct Waiting<'p>(&'p Pool);

impl Waiting<'_> {
    fn begin(pool: &Pool) -> Waiting<'_> {
        pool.waiting.set(pool.waiting.get() + 1);
        pool.limit.begin_waiting();
        Waiting(pool)
    }
}

impl Drop for Waiting<'_> {
    fn drop(&mut self) {
        self.0.waiting.set(self.0.waiting.get() - 1);
        self.0.limit.end_waiting();
    }
}

impl Leased {
    pub(super) fn connection(&mut self) -> &mut Connection {
        &mut self.connection
    }

    pub(super) fn target(&self) -> &Arc<UpstreamTarget> {
        &self.pool.target
    }

    /// The connection, and where it leads.
    pub(super) fn connection_to(&mut self) -> (&mut Connection, &UpstreamTarget) {
        (&mut self.connection, &self.pool.target)
    }

    /// Gives the connection back for another exchange. The response must have been read to its end.
    pub(super) fn release(self) {
        let Leased {
            mut connection,
            pool,
            ..
        } = self;
        if !pool.target.options().keep_alive || !connection.incoming.bytes.is_empty() {
            return;
        }
        connection.wire.out.borrow_mut().clear();
        connection.incoming.let_go();
        connection.deadline.leave();
        connection.idle_since = ticks();
        if pool.limit.waiting() > 0 {
            pool.hand_on(connection);
        } else {
            pool.idle.borrow_mut().push(connection);
        }
    }

    /// Takes the stream out for another protocol; it goes on counting.
    pub(super) fn into_upgraded(self) -> UpgradedIo {
        let Connection {
            wire,
            incoming,
            open,
            slot,
            ..
        } = *self.connection;
        #[expect(clippy::expect_used, reason = "a batch holds wires weakly")]
        let io = wire.into_io().expect("only its connection has a wire");
        UpgradedIo {
            io,
            read: incoming.bytes.freeze(),
            held: Some((slot, open)),
        }
    }
}
