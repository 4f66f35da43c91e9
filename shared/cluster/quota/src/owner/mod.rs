//! The owner's half: the books of who holds how many tokens of which window.
//!
//! One [`Books`] is one node's tenure of one [`Shard`](crate::shard::Shard). It begins with the [`Mark`]s that earlier
//! owners left in the replicated state, and ends when the node drops it. A node that gets a shard back
//! begins new books.

mod account;
mod bounds;
mod handover;
mod ledger;
mod list;
mod window;

use std::collections::HashMap;

use ahash::RandomState;

use crate::time::{CONFIRMED_MS, QUIET_MS};
use crate::{CounterId, EdgeId, Grant, GroupId, Report, TenantId};
use bounds::Census;
use ledger::{Ledger, Office};

pub use bounds::Bounds;
pub use handover::{AccountTotals, Handover};
pub use list::{Holding, Line, Statement};

/// How a node came to own a shard.
#[derive(Clone, Copy, Debug)]
pub struct Tenure {
    /// Number of the change of owners that gave the shard to this node; below 2²⁴. Windows are
    /// numbered after it, so a node that restarts needs a new one.
    pub epoch: u64,
    /// Whether another node may have owned the shard before, however briefly.
    pub is_inherited: bool,
    /// The most by which the times of the marks may be wrong, because the clocks of two nodes are compared.
    pub margin_ms: u64,
}

/// What the replicated state knows of a window longer than [`SOFT_MS`](crate::time::SOFT_MS): how many tokens its
/// owner may have given away. A row for each counter and window; for the same one, the highest `up_to` counts,
/// unless it comes from [`Books::hand_over`] or [`Books::zero_marks`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Mark {
    /// The counter.
    pub counter: CounterId,
    /// Who shares the bound on the number of counters with it.
    pub tenant: TenantId,
    /// The part of the tenant that uses it.
    pub group: GroupId,
    /// The window. Keeps its number when the owner changes.
    pub window: u64,
    /// Tokens below this may be in use.
    pub up_to: u64,
    /// Time until the window opens, from the instant of the effect or of [`Books::new`]; 0 if it is open.
    pub opens_ms: u64,
    /// Time until the window ends, likewise; 0 if it has ended. The row is needed until [`Tenure::margin_ms`] later.
    pub remaining_ms: u64,
}

/// What happens to the books.
#[derive(Clone, Copy, Debug)]
pub enum Input {
    /// An edge reported. The caller has proven that it is this edge.
    Report(EdgeId, Report),
    /// The replicated state holds this mark now.
    Reserved(Mark),
    /// The replicated state has no room for this mark. The window lives in these books alone: the next owner begins it anew.
    Unreserved(Mark),
    /// The node owned the shard at this instant of its own clock: when it asked the replicated state, not when that
    /// answered.
    Confirmed {
        /// The instant.
        at_ms: u64,
    },
}

/// What the books ask for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Tell an edge. May get lost: the edge asks again.
    Grant(EdgeId, Grant),
    /// Write the mark to the replicated state, unless another node owns the shard by then, and answer with
    /// [`Input::Reserved`] or [`Input::Unreserved`]. May get lost: the next report brings it again.
    Reserve(Mark),
}

/// Who holds how many tokens of the counters of one shard.
#[derive(Debug)]
pub struct Books {
    ledgers: HashMap<CounterId, Ledger, RandomState>,
    census: Census,
    office: Office,
}

impl Books {
    /// Opens the books of a new tenure with all marks of the shard, except those that ended before the margin.
    ///
    /// Short windows wait for the first [`Input::Confirmed`].
    #[must_use]
    pub fn new(
        tenure: Tenure,
        bounds: Bounds,
        marks: impl IntoIterator<Item = Mark>,
        now_ms: u64,
    ) -> Self {
        let quiet_ms = if tenure.is_inherited { QUIET_MS } else { 0 };
        let mut books = Self {
            ledgers: HashMap::default(),
            census: Census::new(bounds),
            office: Office {
                last_window: tenure.epoch << 40,
                quiet_until_ms: now_ms + quiet_ms,
                // The node may have learned late that it owned the shard.
                confirmed_until_ms: 0,
            },
        };
        let mut marks: Vec<_> = marks.into_iter().collect();
        marks.sort_unstable_by_key(|mark| mark.window);
        for mark in marks {
            let ledger = books.ledgers.entry(mark.counter).or_insert_with(|| {
                let user = (mark.tenant, mark.group);
                books.census.add(user);
                Ledger::new(user)
            });
            ledger.inherit(&mark, tenure.margin_ms, &mut books.office, now_ms);
        }
        books
    }

    /// Books what happened. `now_ms` is the node's own monotonic clock.
    pub fn handle(&mut self, input: Input, now_ms: u64) -> Vec<Effect> {
        match input {
            Input::Report(edge, report) => self.report(edge, &report, now_ms),
            Input::Reserved(mark) => self.reserved(&mark, now_ms),
            Input::Unreserved(mark) => {
                let up_to = u64::MAX;
                self.reserved(&Mark { up_to, ..mark }, now_ms)
            }
            Input::Confirmed { at_ms } => {
                let until_ms = at_ms.saturating_add(CONFIRMED_MS);
                self.office.confirmed_until_ms = self.office.confirmed_until_ms.max(until_ms);
                Vec::new()
            }
        }
    }

    fn report(&mut self, edge: EdgeId, report: &Report, now_ms: u64) -> Vec<Effect> {
        if !self.ledgers.contains_key(&report.counter) {
            if report.is_settled() {
                return Vec::new();
            }
            let user = (report.tenant, report.group);
            self.make_room(user, now_ms);
            if !self.census.has_room(user) {
                return vec![Effect::Grant(edge, report.crowded(Bounds::FULL_RETRY_MS))];
            }
            self.census.add(user);
            self.ledgers.insert(report.counter, Ledger::new(user));
        }
        match self.ledgers.get_mut(&report.counter) {
            Some(ledger) => ledger.report(edge, report, &mut self.office, now_ms),
            None => Vec::new(),
        }
    }

    fn reserved(&mut self, mark: &Mark, now_ms: u64) -> Vec<Effect> {
        match self.ledgers.get_mut(&mark.counter) {
            Some(ledger) => ledger.reserved(mark, now_ms),
            None => Vec::new(),
        }
    }

    /// Drops counters whose windows have ended.
    fn make_room(&mut self, user: (TenantId, GroupId), now_ms: u64) {
        let census = &mut self.census;
        if !census.is_sweep_due(user, now_ms) {
            return;
        }
        self.ledgers.retain(|_, ledger| {
            let is_alive = ledger.at(now_ms).is_some();
            if !is_alive {
                census.remove(ledger.user());
            }
            is_alive
        });
        census.swept(now_ms);
    }
}
