//! The leased tokens of one counter, which all workers access without a lock.

use std::sync::atomic::{AtomicU32, AtomicU64, Ordering};

use super::RateLimitStatus;
use crate::{CounterId, time::RECHECK_MS};

/// How long an edge keeps tokens that it does not use, in milliseconds.
const RETURN_MS: u64 = 2000;

/// Maximum leased tokens: 280 TB, if tokens are bytes.
pub(super) const TOKENS_MAX: u64 = (1 << GENERATION_SHIFT) - 1;

/// The generation is stored above the token count.
const GENERATION_SHIFT: u32 = 48;

/// Token count of one counter, valid until an instant. It decides most requests and fits in one
/// cache line.
///
/// Only the holder of the account's lock adds or returns tokens or changes other fields; workers
/// only take tokens. Each new window, and each new counter in the slot, starts a new *generation*,
/// whose number is in the same word as the tokens. A worker reads the word first, then the other
/// fields, and takes tokens only if the word is unchanged. So it never takes tokens of a window or
/// counter that it has not checked.
#[derive(Debug, Default)]
#[repr(align(64))]
pub(super) struct LocalTokens {
    /// The counter ID in two halves; 0 while the slot is free.
    counter: [AtomicU64; 2],
    /// The generation and the token count.
    tokens: AtomicU64,
    /// When the tokens expire. Until then, the window is certainly open.
    until_ms: AtomicU64,
    /// The limit under which the tokens were granted.
    limit: AtomicU64,
    /// Tokens that all edges used or hold, including these.
    held: AtomicU64,
    /// Until when no more tokens are available; 0 if more are.
    denied_until_ms: AtomicU64,
    /// Low watermark below which more tokens are requested.
    low: AtomicU32,
    /// Low bits of the window's end; the high bits follow from the nearby `until_ms`. An offset
    /// would not work: a worker could read a new offset with the old `until_ms`.
    reset_low_ms: AtomicU32,
}

const GENERATION_MAX: u64 = u64::MAX >> GENERATION_SHIFT;

/// Result of an attempt to take tokens.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum AcquireResult {
    /// The tokens were taken. `is_low` is set if this crossed the low watermark.
    Acquired {
        status: RateLimitStatus,
        is_low: bool,
    },
    /// The limit is reached.
    Denied(RateLimitStatus),
    /// The account must decide.
    Undecided,
}

/// Splits a counter ID for storage. 0 marks a free slot, so that one hash in 2¹²⁸ shares the
/// counter of the next.
fn halves(counter: CounterId) -> [u64; 2] {
    match <[u64; 2]>::from(counter.halves()) {
        [0, 0] => [0, 1],
        halves => halves,
    }
}

#[expect(clippy::cast_possible_truncation, reason = "the lower half")]
fn low_bits(time_ms: u64) -> u32 {
    time_ms as u32
}

/// Returns the token count in a word.
fn count(word: u64) -> u64 {
    word & TOKENS_MAX
}

impl LocalTokens {
    #[inline]
    fn id(&self) -> [u64; 2] {
        let [high, low] = &self.counter;
        [high.load(Ordering::Acquire), low.load(Ordering::Acquire)]
    }

    /// Returns whether this slot holds `counter`.
    #[inline]
    pub(super) fn holds(&self, counter: CounterId) -> bool {
        self.id() == halves(counter)
    }

    pub(super) fn is_free(&self) -> bool {
        self.id() == [0, 0]
    }

    /// Returns whether this slot has never been used.
    #[inline]
    pub(super) fn is_unused(&self) -> bool {
        self.tokens.load(Ordering::Acquire) == 0 && self.is_free()
    }

    /// Assigns the slot to a counter.
    pub(super) fn assign(&self, counter: CounterId, limit: u64) {
        self.close();
        self.set_limit(limit);
        self.set_held(0);
        self.set_low(0);
        self.set_id(halves(counter));
    }

    /// Frees the slot.
    pub(super) fn release(&self) {
        self.close();
        self.set_id([0, 0]);
    }

    fn set_id(&self, id: [u64; 2]) {
        for (half, value) in self.counter.iter().zip(id) {
            half.store(value, Ordering::Release);
        }
    }

    /// Takes `weight` tokens, if the slot still holds `counter` with the same limit.
    #[inline]
    pub(super) fn try_acquire(
        &self,
        counter: CounterId,
        limit: u64,
        weight: u64,
        now_ms: u64,
    ) -> AcquireResult {
        let mut word = self.tokens.load(Ordering::Acquire);
        loop {
            let until_ms = self.until_ms.load(Ordering::Acquire);
            let is_same = limit == self.limit.load(Ordering::Acquire) && self.holds(counter);
            if now_ms >= until_ms || !is_same {
                return AcquireResult::Undecided;
            }
            let remaining = count(word);
            if remaining < weight {
                let result = if now_ms < self.denied_until_ms() {
                    AcquireResult::Denied(self.denial(self.status(remaining), now_ms))
                } else {
                    AcquireResult::Undecided
                };
                match self.tokens.load(Ordering::Acquire) {
                    same if same == word => return result,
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
                    let remaining = remaining - weight;
                    let low = u64::from(self.low.load(Ordering::Relaxed));
                    return AcquireResult::Acquired {
                        status: self.status(remaining),
                        is_low: remaining < low && low <= remaining.saturating_add(weight),
                    };
                }
                Err(newer) => word = newer,
            }
        }
    }

    /// Like [`LocalTokens::try_acquire`], for the counter in this slot.
    pub(super) fn try_acquire_current(
        &self,
        limit: u64,
        weight: u64,
        now_ms: u64,
    ) -> AcquireResult {
        let [high, low] = self.id();
        let counter = CounterId::from_halves(high, low);
        self.try_acquire(counter, limit, weight, now_ms)
    }

    /// Removes `removed` tokens if there are that many, and returns the rest.
    pub(super) fn remove(&self, removed: u64) -> Option<u64> {
        self.tokens
            .try_update(Ordering::AcqRel, Ordering::Acquire, |word| {
                (removed <= count(word)).then(|| word - removed)
            })
            .ok()
            .map(|before| count(before) - removed)
    }

    /// Removes up to `max` tokens and returns how many.
    pub(super) fn remove_up_to(&self, max: u64) -> u64 {
        let mut removed = 0;
        let update = |word: u64| {
            removed = count(word).min(max);
            Some(word - removed)
        };
        // The closure always returns a value.
        let _ = self
            .tokens
            .try_update(Ordering::AcqRel, Ordering::Acquire, update);
        removed
    }

    /// Adds tokens. The total must not exceed [`TOKENS_MAX`].
    pub(super) fn add(&self, added: u64) {
        self.tokens.fetch_add(added, Ordering::AcqRel);
    }

    pub(super) fn tokens(&self) -> u64 {
        count(self.tokens.load(Ordering::Acquire))
    }

    /// Closes the window and starts a new generation. Returns the remaining tokens.
    pub(super) fn close(&self) -> u64 {
        let generation = self.tokens.load(Ordering::Acquire) >> GENERATION_SHIFT;
        // Generation 0 is reserved for unused slots.
        let next = match generation {
            GENERATION_MAX => 1,
            generation => generation + 1,
        };
        let remaining = self.tokens.swap(next << GENERATION_SHIFT, Ordering::AcqRel);
        self.until_ms.store(0, Ordering::Release);
        self.set_denied_until(0);
        count(remaining)
    }

    /// Sets when the tokens expire and when their window ends, which is slightly later because
    /// clocks differ.
    pub(super) fn set_end(&self, until_ms: u64, reset_ms: u64) {
        self.reset_low_ms
            .store(low_bits(reset_ms), Ordering::Release);
        self.until_ms.store(until_ms, Ordering::Release);
    }

    pub(super) fn set_limit(&self, limit: u64) {
        self.limit.store(limit, Ordering::Release);
    }

    pub(super) fn denied_until_ms(&self) -> u64 {
        self.denied_until_ms.load(Ordering::Acquire)
    }

    pub(super) fn set_denied_until(&self, until_ms: u64) {
        self.denied_until_ms.store(until_ms, Ordering::Release);
    }

    pub(super) fn set_held(&self, held: u64) {
        self.held.store(held, Ordering::Release);
    }

    pub(super) fn set_low(&self, low: u64) {
        let low = u32::try_from(low).unwrap_or(u32::MAX);
        self.low.store(low, Ordering::Relaxed);
    }

    /// Returns whether the tokens are below the low watermark.
    pub(super) fn is_low(&self) -> bool {
        self.tokens() < u64::from(self.low.load(Ordering::Relaxed))
    }

    /// Returns the status of a rejected request. While other edges may still return tokens, its client should retry soon.
    pub(super) fn denial(&self, mut status: RateLimitStatus, now_ms: u64) -> RateLimitStatus {
        if self.denied_until_ms() <= now_ms + RECHECK_MS {
            status.reset_ms = status.reset_ms.min(now_ms + RETURN_MS);
        }
        status
    }

    pub(super) fn status(&self, remaining: u64) -> RateLimitStatus {
        let until_ms = self.until_ms.load(Ordering::Acquire);
        let reset_low_ms = self.reset_low_ms.load(Ordering::Acquire);
        let margin_ms = reset_low_ms.wrapping_sub(low_bits(until_ms)).cast_signed();
        RateLimitStatus {
            count: self.held.load(Ordering::Acquire).saturating_sub(remaining),
            reset_ms: until_ms.saturating_add_signed(margin_ms.into()),
        }
    }
}
