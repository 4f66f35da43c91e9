//! The state of one shard on its owner.

use std::collections::HashMap;

use ahash::RandomState;

use super::bounds::{Bounds, Census, GroupKey};
use super::ledger::{Ledger, Office};
use super::protocol::{Effect, Input, Mark, Tenure};
use crate::time::{CONFIRMED_MS, QUIET_MS};
use crate::{CounterId, EdgeId, Report};

/// Who holds how many tokens of the counters of one shard.
#[derive(Debug)]
pub struct Books {
    pub(super) ledgers: HashMap<CounterId, Ledger, RandomState>,
    census: Census,
    pub(super) office: Office,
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
                let user = GroupKey {
                    tenant: mark.tenant,
                    group: mark.group,
                };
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
            let user = GroupKey {
                tenant: report.tenant,
                group: report.group,
            };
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
    fn make_room(&mut self, user: GroupKey, now_ms: u64) {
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
