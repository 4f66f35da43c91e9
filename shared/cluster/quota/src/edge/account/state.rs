//! The state of one counter and its transitions between windows.

use super::alone::Alone;
use crate::edge::debt::Debt;
use crate::edge::demand::Demand;
use crate::edge::hand::Hand;
use crate::edge::lot::Lot;
use crate::edge::waiting::Waiting;
use crate::edge::{Moved, Terms};
use crate::{Report, TenantId};

/// A limit that is reached for less than this is worth waiting for.
pub(super) const PATIENCE_MS: u64 = 20;

/// Longest time between two looks at a counter: the limit may be raised long before a refusal ends.
pub(super) const LOOK_MS_MAX: u64 = 10_000;

/// The account of one counter.
///
/// ```text
///            grant                     grant, ahead of time
///  (nothing) ─────► running ◄───────┐ ─────► next
///      ▲               │ its end    └──────────┘ opens
///      └───────────────┘
/// ```
#[derive(Debug)]
pub(in crate::edge) struct Account {
    /// Distinguishes it from earlier accounts of the same counter.
    pub(in crate::edge) number: u64,
    pub(in crate::edge) terms: Terms,
    /// Who was charged for the room of the counter.
    pub(in crate::edge) charged: TenantId,
    /// Whether the owner knows all, and nothing is in hand or missing.
    pub(super) is_settled: bool,
    /// Tokens received and given back since somebody looked.
    pub(in crate::edge) moved: Moved,
    /// Whether a report is due at once.
    pub(in crate::edge) is_queued: bool,
    pub(super) running: Option<Lot>,
    pub(super) next: Option<Lot>,
    /// Number of the last window that ended.
    pub(super) ended: u64,
    /// Tokens used in windows that ended.
    pub(super) used_before: u64,
    pub(super) demand: Demand,
    pub(super) waiting: Waiting,
    pub(super) debt: Debt,
    /// What the owner was told last.
    pub(super) sent: Option<Report>,
    pub(super) answered_ms: u64,
    /// When the newest question was sent to which the owner had nothing to give.
    pub(super) refused_ms: Option<u64>,
    /// When it makes sense to ask again, if that is soon.
    pub(super) resume_ms: u64,
    /// Until when the owner cannot decide.
    pub(super) undecided_until_ms: u64,
    /// Whether that is for want of room.
    pub(super) is_crowded: bool,
    /// Tokens of the last window, to go on with for a while without an owner.
    pub(super) share: u64,
    pub(super) alone: Option<Alone>,
}

impl Account {
    pub(in crate::edge) fn new(number: u64, terms: Terms) -> Self {
        Self {
            number,
            terms,
            charged: terms.tenant,
            moved: Moved::default(),
            is_queued: false,
            is_settled: false,
            running: None,
            next: None,
            ended: 0,
            used_before: 0,
            demand: Demand::default(),
            waiting: Waiting::default(),
            debt: Debt::default(),
            sent: None,
            answered_ms: 0,
            refused_ms: None,
            resume_ms: 0,
            undecided_until_ms: 0,
            is_crowded: false,
            share: 0,
            alone: None,
        }
    }

    /// Begins from nothing, in the same room.
    pub(in crate::edge) fn restart(&mut self, number: u64, terms: Terms) {
        *self = Self {
            charged: self.charged,
            ..Self::new(number, terms)
        };
    }

    /// Follows the clock into the window that is open now.
    pub(super) fn follow(&mut self, hand: &Hand, now_ms: u64) {
        while let Some(next) = self.next.take_if(|next| next.from_ms <= now_ms) {
            self.open(hand, next);
        }
        if self.running.is_some_and(|lot| lot.latest_ms <= now_ms) {
            self.close(hand);
        }
    }

    pub(super) fn open(&mut self, hand: &Hand, lot: Lot) {
        self.close(hand);
        hand.set_held(lot.held());
        hand.set_end(lot.until_ms, lot.reset_ms);
        hand.add(lot.left());
        self.running = Some(lot);
        self.keep_limit(hand);
    }

    fn close(&mut self, hand: &Hand) {
        let left = hand.close();
        if let Some(lot) = self.running.take() {
            self.used_before = self.used_before.saturating_add(lot.used(left));
            self.ended = self.ended.max(lot.window);
            if self.alone.is_none() {
                self.share = lot.granted - lot.returned;
            }
        }
    }
}
