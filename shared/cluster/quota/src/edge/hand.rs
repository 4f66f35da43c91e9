//! The tokens an edge has in hand: what all its workers touch, without a lock.

use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};

use super::Standing;
use crate::CounterId;

/// Most tokens in hand: 280 TB, if tokens are bytes.
pub(super) const TOKENS_MAX: u64 = (1 << TURN_SHIFT) - 1;

/// Above the tokens stands whose turn it is.
const TURN_SHIFT: u32 = 48;

/// What decides most requests: a count of tokens of one counter, good until an instant. One line of the cache.
///
/// Only the holder of the account's lock adds tokens, takes them back or changes anything else; workers only take. With each
/// window, and each counter that comes to the place, a new *turn* begins. Its number is in the same word as the tokens: a
/// worker reads the word first, then all the rest, and takes tokens only if the word is still the same. So it never takes
/// tokens of a window, or a counter, that it has not looked at.
#[derive(Debug, Default)]
#[repr(align(64))]
pub(super) struct Hand {
    /// The counter's name in two halves; 0 while the place is free.
    counter: [AtomicU64; 2],
    /// The number of the turn, and the tokens.
    tokens: AtomicU64,
    /// When the tokens expire. Before that, the window is open for certain.
    until_ms: AtomicU64,
    /// The limit for which the tokens were given.
    limit: AtomicU64,
    /// What all edges used and hold, the tokens here included.
    held: AtomicU64,
    /// Until when nothing more can be had; 0 if more can.
    refused_until_ms: AtomicU64,
    /// With fewer tokens than this, it is time to ask for more.
    low: AtomicU32,
    /// The low bits of the end of the window; the rest follows from `until_ms`, which is near. Not the distance between the
    /// two: a worker could read a new distance with the old `until_ms`.
    reset_low_ms: AtomicU32,
}

const TURN_MAX: u64 = u64::MAX >> TURN_SHIFT;

/// What came of a try.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Draw {
    /// The tokens are taken. `is_low`: this was the take after which it is time to ask for more.
    Taken { standing: Standing, is_low: bool },
    /// The limit is reached.
    Refused(Standing),
    /// The account must decide.
    Unclear,
}

/// A name as it is kept: no counter is called 0, but for one hash of 2¹²⁸, which shares the counter of the next.
fn halves(counter: CounterId) -> [u64; 2] {
    #[expect(clippy::cast_possible_truncation, reason = "the lower half")]
    let low = counter.0 as u64;
    match [(counter.0 >> 64) as u64, low] {
        [0, 0] => [0, 1],
        halves => halves,
    }
}

#[expect(clippy::cast_possible_truncation, reason = "the lower half")]
fn low_bits(time_ms: u64) -> u32 {
    time_ms as u32
}

/// The tokens of a word.
fn count(word: u64) -> u64 {
    word & TOKENS_MAX
}

impl Hand {
    #[inline]
    fn name(&self) -> [u64; 2] {
        let [high, low] = &self.counter;
        [high.load(Ordering::Acquire), low.load(Ordering::Acquire)]
    }

    /// Whether this is the place of a counter.
    #[inline]
    pub(super) fn is(&self, counter: CounterId) -> bool {
        self.name() == halves(counter)
    }

    pub(super) fn is_free(&self) -> bool {
        self.name() == [0, 0]
    }

    /// Whether no counter was ever here.
    #[inline]
    pub(super) fn is_new(&self) -> bool {
        self.tokens.load(Ordering::Acquire) == 0 && self.is_free()
    }

    /// Gives the place to a counter.
    pub(super) fn begin(&self, counter: CounterId, limit: u64) {
        self.close();
        self.set_limit(limit);
        self.set_held(0);
        self.set_low(0);
        self.set_name(halves(counter));
    }

    /// Frees the place.
    pub(super) fn end(&self) {
        self.close();
        self.set_name([0, 0]);
    }

    fn set_name(&self, name: [u64; 2]) {
        for (half, value) in self.counter.iter().zip(name) {
            half.store(value, Ordering::Release);
        }
    }

    /// Takes `weight` tokens of a counter, if it is still here and its limit the same.
    #[inline]
    pub(super) fn draw(&self, counter: CounterId, limit: u64, weight: u64, now_ms: u64) -> Draw {
        let mut word = self.tokens.load(Ordering::Acquire);
        loop {
            let until_ms = self.until_ms.load(Ordering::Acquire);
            let is_same = limit == self.limit.load(Ordering::Acquire) && self.is(counter);
            if now_ms >= until_ms || !is_same {
                return Draw::Unclear;
            }
            let left = count(word);
            if left < weight {
                let answer = match now_ms < self.refused_until_ms() {
                    true => Draw::Refused(self.standing(left)),
                    false => Draw::Unclear,
                };
                match self.tokens.load(Ordering::Acquire) {
                    same if same == word => return answer,
                    newer => word = newer,
                }
                continue;
            }
            let (success, failure) = (Ordering::AcqRel, Ordering::Acquire);
            let taken = self
                .tokens
                .compare_exchange_weak(word, word - weight, success, failure);
            match taken {
                Ok(_) => {
                    let left = left - weight;
                    let low = u64::from(self.low.load(Ordering::Relaxed));
                    return Draw::Taken {
                        standing: self.standing(left),
                        is_low: left < low && low <= left.saturating_add(weight),
                    };
                }
                Err(newer) => word = newer,
            }
        }
    }

    /// As [`Hand::draw`], for the account that is here.
    pub(super) fn draw_own(&self, limit: u64, weight: u64, now_ms: u64) -> Draw {
        let [high, low] = self.name();
        let counter = CounterId(u128::from(high) << 64 | u128::from(low));
        self.draw(counter, limit, weight, now_ms)
    }

    /// Removes `count` tokens if there are as many; returns what is left.
    pub(super) fn remove(&self, removed: u64) -> Option<u64> {
        self.tokens
            .fetch_update(Ordering::AcqRel, Ordering::Acquire, |word| {
                (removed <= count(word)).then(|| word - removed)
            })
            .ok()
            .map(|before| count(before) - removed)
    }

    /// Removes up to `most` tokens; returns how many.
    pub(super) fn remove_some(&self, most: u64) -> u64 {
        let mut removed = 0;
        let update = |word: u64| {
            removed = count(word).min(most);
            Some(word - removed)
        };
        // The closure always returns a value.
        let _ = self
            .tokens
            .fetch_update(Ordering::AcqRel, Ordering::Acquire, update);
        removed
    }

    /// Adds tokens: never more than [`TOKENS_MAX`] together.
    pub(super) fn add(&self, added: u64) {
        self.tokens.fetch_add(added, Ordering::AcqRel);
    }

    pub(super) fn tokens(&self) -> u64 {
        count(self.tokens.load(Ordering::Acquire))
    }

    /// Ends the window, and with it the turn; returns the tokens that were left.
    pub(super) fn close(&self) -> u64 {
        let turn = self.tokens.load(Ordering::Acquire) >> TURN_SHIFT;
        // 0 is for places that are new.
        let next = match turn {
            TURN_MAX => 1,
            turn => turn + 1,
        };
        let left = self.tokens.swap(next << TURN_SHIFT, Ordering::AcqRel);
        self.until_ms.store(0, Ordering::Release);
        self.set_refused_until(0);
        count(left)
    }

    /// Says until when the tokens are good, and when their window ends: clocks differ, so that is a little later.
    pub(super) fn set_end(&self, until_ms: u64, reset_ms: u64) {
        self.reset_low_ms
            .store(low_bits(reset_ms), Ordering::Release);
        self.until_ms.store(until_ms, Ordering::Release);
    }

    pub(super) fn set_limit(&self, limit: u64) {
        self.limit.store(limit, Ordering::Release);
    }

    pub(super) fn refused_until_ms(&self) -> u64 {
        self.refused_until_ms.load(Ordering::Acquire)
    }

    pub(super) fn set_refused_until(&self, until_ms: u64) {
        self.refused_until_ms.store(until_ms, Ordering::Release);
    }

    pub(super) fn set_held(&self, held: u64) {
        self.held.store(held, Ordering::Release);
    }

    pub(super) fn set_low(&self, low: u64) {
        let low = u32::try_from(low).unwrap_or(u32::MAX);
        self.low.store(low, Ordering::Relaxed);
    }

    pub(super) fn standing(&self, left: u64) -> Standing {
        let until_ms = self.until_ms.load(Ordering::Acquire);
        let reset_low_ms = self.reset_low_ms.load(Ordering::Acquire);
        let margin_ms = reset_low_ms.wrapping_sub(low_bits(until_ms)).cast_signed();
        Standing {
            count: self.held.load(Ordering::Acquire).saturating_sub(left),
            reset_ms: until_ms.saturating_add_signed(margin_ms.into()),
        }
    }
}
