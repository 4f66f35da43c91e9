//! One counter: the running window, and the next one when it is near.

use std::collections::VecDeque;

use super::bounds::GroupKey;
use super::window::{Deal, Window};
use super::{Effect, Mark};
use crate::time::{SOFT_MS, lead_ms};
use crate::{CounterId, EdgeId, GroupId, Report, TenantId};

/// Longest window: 34 years. Longer ones are cut, so that times never overflow.
const LENGTH_MS_MAX: u64 = 1 << 40;

/// What a node must have to open windows.
#[derive(Debug)]
pub(super) struct Office {
    pub(super) last_window: u64,
    /// Before then, an earlier owner's windows without a mark may still be in use.
    pub(super) quiet_until_ms: u64,
    /// After then, another node may own the shard.
    pub(super) confirmed_until_ms: u64,
}

impl Office {
    pub(super) fn number_window(&mut self) -> u64 {
        self.last_window += 1;
        self.last_window
    }
}

/// A counter and its windows.
#[derive(Debug)]
pub(super) struct Ledger {
    pub(super) tenant: TenantId,
    group: GroupId,
    /// As the newest report says it.
    pub(super) limit: u64,
    /// The running window and those that follow: one, or for a moment two after a change of owner.
    pub(super) windows: VecDeque<Window>,
    /// Edges that had an account in the last window.
    edges: usize,
}

impl Ledger {
    pub(super) fn new(key: GroupKey) -> Self {
        Self {
            tenant: key.tenant,
            group: key.group,
            limit: 0,
            // Most counters have one: a deque would begin with room for four.
            windows: VecDeque::with_capacity(1),
            edges: 0,
        }
    }

    /// Who was charged for its room.
    pub(super) fn user(&self) -> GroupKey {
        GroupKey {
            tenant: self.tenant,
            group: self.group,
        }
    }

    /// Takes over a window of an earlier owner. Marks come in the order of their windows.
    pub(super) fn inherit(
        &mut self,
        mark: &Mark,
        margin_ms: u64,
        office: &mut Office,
        now_ms: u64,
    ) {
        let mut window = Window::inherit(office.number_window(), mark, margin_ms, now_ms);
        if let Some(before) = self.windows.back() {
            window.opens_ms = window.opens_ms.max(before.over_ms);
        }
        if window.over_ms > now_ms {
            self.windows.push_back(window);
        }
    }

    /// The window of an instant.
    pub(super) fn at(&self, now_ms: u64) -> Option<&Window> {
        self.windows.iter().find(|window| now_ms < window.over_ms)
    }

    /// Returns the windows that have marks and are not over, each with a mark of exactly what is held.
    pub(super) fn exact_marks(
        &self,
        counter: CounterId,
        now_ms: u64,
    ) -> impl Iterator<Item = (Mark, &Window)> {
        let deal = self.deal(counter, now_ms);
        let windows = self.windows.iter();
        windows
            .filter(move |window| window.has_marks() && now_ms < window.over_ms)
            .map(move |window| (window.mark(&deal, window.held), window))
    }

    pub(super) fn report(
        &mut self,
        edge: EdgeId,
        report: &Report,
        office: &mut Office,
        now_ms: u64,
    ) -> Vec<Effect> {
        self.roll(now_ms);
        if self.windows.is_empty() {
            if report.is_settled() {
                return Vec::new();
            }
            if report.length_ms <= SOFT_MS && now_ms < office.quiet_until_ms {
                let retry_ms = office.quiet_until_ms - now_ms;
                return vec![Effect::Grant(edge, report.undecided(retry_ms))];
            }
            self.windows.extend(open(report, now_ms, office, now_ms));
        }
        let mut effects = Vec::new();
        let Some(running) = self.windows.front_mut() else {
            return effects;
        };
        let counts = report.window == running.number || report.window == 0;
        let Some(index) = running.merge(edge, report, counts, now_ms) else {
            return effects;
        };
        self.limit = report.limit;
        let over_ms = running.over_ms;
        let deal = self.deal(report.counter, now_ms);
        if let Some(running) = self.windows.front_mut() {
            running.serve(index, &deal, &mut effects);
        }
        if report.wanted == 0 || over_ms - now_ms > lead_ms(report.length_ms) {
            return effects;
        }
        if self.windows.len() == 1 {
            self.windows.extend(open(report, over_ms, office, now_ms));
        }
        // Who waits now does not wait for the next window.
        let ahead = Report {
            needed: 0,
            ..*report
        };
        if let Some(next) = self.windows.get_mut(1)
            && let Some(index) = next.merge(edge, &ahead, report.window == next.number, now_ms)
        {
            next.serve(index, &deal, &mut effects);
        }
        effects
    }

    /// A mark was written.
    pub(super) fn reserved(&mut self, mark: &Mark, now_ms: u64) -> Vec<Effect> {
        self.roll(now_ms);
        let mut effects = Vec::new();
        let deal = self.deal(mark.counter, now_ms);
        let mut windows = self.windows.iter_mut();
        if let Some(window) = windows.find(|window| window.row == mark.window) {
            window.reserved(mark.up_to, &deal, &mut effects);
        }
        effects
    }

    fn deal(&self, counter: CounterId, now_ms: u64) -> Deal {
        Deal {
            counter,
            user: self.user(),
            limit: self.limit,
            edges: self
                .edges
                .max(self.windows.front().map_or(0, |it| it.accounts.len())),
            now_ms,
        }
    }

    /// Follows the clock to the window that is open now, if there is one.
    fn roll(&mut self, now_ms: u64) {
        while let Some(window) = self.windows.front()
            && window.over_ms <= now_ms
        {
            self.edges = window.accounts.len();
            self.windows.pop_front();
        }
    }
}

/// Opens a window at `opens_ms` if the node may.
///
/// A long window starts with nothing reserved: tokens flow only after the replicated state, which knows the
/// owner, has taken a mark. A short one needs an owner that was confirmed just now, and that no earlier owner's is open.
fn open(report: &Report, opens_ms: u64, office: &mut Office, now_ms: u64) -> Option<Window> {
    if !report.may_open() {
        return None;
    }
    let length_ms = report.length_ms.clamp(1, LENGTH_MS_MAX);
    let reserved = match length_ms <= SOFT_MS {
        true if now_ms < office.confirmed_until_ms && opens_ms >= office.quiet_until_ms => u64::MAX,
        true => return None,
        false => 0,
    };
    let number = office.number_window();
    Some(Window::new(number, opens_ms, length_ms, reserved))
}
