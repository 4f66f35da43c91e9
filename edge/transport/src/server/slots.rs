//! Counts client connections against the budget of the edge.
//!
//! A connection belongs to the API of its latest request. Before its first request it belongs to none, and may be closed to make room.

use std::{
    cell::{Cell, RefCell},
    collections::BTreeMap,
    rc::Rc,
    time::{Duration, Instant},
};

use tidegate_policy::budget::{ApiShares, Permit, Resource::HttpConnections, Shed};
use tokio::task::AbortHandle;

/// How long a connection has for its first request while others wait for a slot.
const UNASSIGNED_TIMEOUT: Duration = Duration::from_secs(1);

/// How long new connections wait in the listener's backlog before they are closed instead.
const WAIT_MAX: Duration = Duration::from_secs(2);

/// A new connection is kept alive only if its API has room for this part of its connections again.
const NOT_KEPT_DIVISOR: usize = 4;

const RETRY_INTERVAL: Duration = Duration::from_millis(10);

/// The slots of one worker.
#[derive(Debug)]
pub(super) struct Slots {
    shares: ApiShares,
    /// The connections that belong to no API, oldest first.
    unassigned: RefCell<BTreeMap<u64, (Instant, AbortHandle)>>,
    next_id: Cell<u64>,
    /// Since when no slot has been free.
    full_since: Cell<Option<Instant>>,
}

impl Slots {
    /// `shares` count the connections that belong to no API.
    pub(super) fn new(shares: ApiShares) -> Rc<Self> {
        Rc::new(Self {
            shares,
            unassigned: RefCell::default(),
            next_id: Cell::new(0),
            full_since: Cell::new(None),
        })
    }

    /// Waits for a slot, and serves a connection with it in a task. Returns `false` if there is none.
    pub(super) async fn spawn<F: Future<Output = ()> + 'static>(
        self: &Rc<Self>,
        serve: impl FnOnce(ConnectionSlot) -> F,
    ) -> bool {
        let Some(permit) = self.acquire().await else {
            return false;
        };
        let id = self.next_id.replace(self.next_id.get() + 1);
        let task = tokio::task::spawn_local(serve(ConnectionSlot {
            permit: RefCell::new(Some(permit)),
            is_closing: Cell::new(false),
            unassigned: RefCell::new(Some(Unassigned {
                slots: Rc::clone(self),
                id,
            })),
        }));
        self.unassigned
            .borrow_mut()
            .insert(id, (Instant::now(), task.abort_handle()));
        true
    }

    async fn acquire(&self) -> Option<Permit> {
        loop {
            if let Some(permit) = self.shares.try_acquire(HttpConnections, 1) {
                self.full_since.set(None);
                return Some(permit);
            }
            let full_since = self.full_since.get().unwrap_or_else(Instant::now);
            self.full_since.set(Some(full_since));
            if !self.close_unassigned() && full_since.elapsed() >= WAIT_MAX {
                return self.shares.acquire(HttpConnections, 1).ok();
            }
            tokio::time::sleep(RETRY_INTERVAL).await;
        }
    }

    /// Closes the connections whose first request is overdue, and returns whether there were any.
    fn close_unassigned(&self) -> bool {
        let mut unassigned = self.unassigned.borrow_mut();
        let before = unassigned.len();
        while let Some(oldest) = unassigned
            .first_entry()
            .filter(|oldest| oldest.get().0.elapsed() >= UNASSIGNED_TIMEOUT)
        {
            oldest.remove().1.abort();
            self.shares.shed(HttpConnections);
        }
        unassigned.len() < before
    }
}

/// The place of a connection in the budget. The default, for a request without a socket, counts nothing.
#[derive(Debug, Default)]
pub struct ConnectionSlot {
    permit: RefCell<Option<Permit>>,
    unassigned: RefCell<Option<Unassigned>>,
    is_closing: Cell<bool>,
}

impl ConnectionSlot {
    /// Makes the connection count for the API of its current request.
    ///
    /// # Errors
    /// The API has its share of connections.
    #[inline]
    pub fn assign(&self, api: &ApiShares) -> Result<(), Shed> {
        if let Some(permit) = &mut *self.permit.borrow_mut()
            && permit.shares() != api
        {
            self.is_closing.set(true);
            permit.transfer(api)?;
            self.unassigned.take();
            let has_room = || {
                api.try_acquire(
                    HttpConnections,
                    api.held(HttpConnections) / NOT_KEPT_DIVISOR,
                )
                .is_some()
            };
            self.is_closing
                .set(api.is_scarce(HttpConnections) && !has_room());
        }
        Ok(())
    }

    /// Whether the connection must close after its current requests, so that idle connections never fill a share.
    #[inline]
    pub(super) fn is_closing(&self) -> bool {
        self.is_closing.get()
    }
}

/// Lists a connection as unassigned until it is dropped.
#[derive(Debug)]
struct Unassigned {
    slots: Rc<Slots>,
    id: u64,
}

impl Drop for Unassigned {
    fn drop(&mut self) {
        self.slots.unassigned.borrow_mut().remove(&self.id);
    }
}
