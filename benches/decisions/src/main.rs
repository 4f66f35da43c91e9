//! Measures the latency of one rate-limit decision over a million keys on two threads, for an
//! edge's leased tokens, the single-node limiter and governor.
//!
//! Each decision is timed separately, so the cost of two clock reads is measured and subtracted.
//! All three get the same keys as strings that are already in the CPU cache, like the key of a real
//! request.
//!
//! Uniformly distributed keys are the worst case, because no counter is cached. Real traffic is
//! skewed, so leased tokens are also measured with Zipf-distributed keys, and with as many keys as
//! an edge holds by default.

#![allow(clippy::print_stdout, reason = "this is a report")]
#![allow(clippy::unwrap_used, reason = "a measurement that fails may panic")]
#![allow(
    clippy::cast_possible_truncation,
    reason = "times and indices are small"
)]

use std::{
    hint::black_box,
    num::NonZeroU32,
    sync::atomic::{AtomicU64, Ordering},
    thread,
    time::Instant,
};

use governor::{Quota, RateLimiter};
use tidegate_policy::{LimitCheck, LimitRequest, Limiter, LocalLimiter, Window};
use tidegate_quota::{
    CounterHasher, Grant, TenantId,
    edge::{AcquireAttempt, Bounds, FastPathResult, LeasedTokens, LimitSpec, QuotaDecision},
    mode::{Mode, Unreachable},
};

#[global_allocator]
static ALLOCATOR: mimalloc::MiMalloc = mimalloc::MiMalloc;

const KEYS: u64 = 1_000_000;
const THREADS: u64 = 2;
const DECISIONS: usize = 200_000;
const ROUNDS: usize = 5;
const LIMIT: u64 = 1 << 30;
const HOUR_MS: u64 = 3_600_000;

/// Default maximum number of keys per API on an edge.
fn default_keys_max() -> u64 {
    Bounds::default().tenant_counters_max as u64
}

/// Key distribution.
#[derive(Clone, Copy)]
enum Keys {
    /// Uniform over this many keys.
    Uniform(u64),
    /// Zipf: the nth most frequent key occurs 1/n as often as the first.
    Zipf,
}

impl Keys {
    /// Chooses a key by a random number.
    fn choose(self, random: u64) -> u64 {
        match self {
            Self::Uniform(count) => random % count,
            // The sum of 1/n up to a key grows as its logarithm.
            Self::Zipf => {
                let share = (random >> 11) as f64 / (1_u64 << 53) as f64;
                ((KEYS as f64).powf(share) as u64 - 1).min(KEYS - 1)
            }
        }
    }
}

const SPEC: LimitSpec = LimitSpec {
    tenant: TenantId(1),
    limit: LIMIT,
    length_ms: HOUR_MS,
    mode: Mode::Lease,
    unreachable: Unreachable::Closed,
};

/// Rows of the report.
const ROWS: usize = 9;

/// Slots for a million counters, as in an edge's table.
const SLOTS: usize = 1 << 21;

/// One CPU cache line.
#[derive(Default)]
#[repr(align(64))]
struct CacheLine(AtomicU64);

/// A key as plans and subscriptions make it: two identifiers and the kind of the counter.
struct Key(String);

impl Key {
    fn new() -> Self {
        Self(
            "6c530064-0b2c-4004-9300-640b2ce0042f:00000000-98a4-4b1e-8c64-5e2f6f3b6a11:rl"
                .to_owned(),
        )
    }

    fn set(&mut self, number: u64) {
        let digits = format!("{number:08x}");
        self.0.replace_range(37..45, &digits);
    }
}

/// Returns an edge's token store with `granted` tokens for each of `keys` counters.
fn tokens(bounds: Bounds, hasher: CounterHasher, keys: u64, granted: u64) -> LeasedTokens {
    let tokens = LeasedTokens::new(bounds);
    let mut key = Key::new();
    for number in 0..keys {
        key.set(number);
        let response = tokens.acquire(
            hasher.counter_id(&key.0),
            &SPEC,
            1,
            AcquireAttempt::First,
            0,
        );
        assert!(
            matches!(response, QuotaDecision::Wait { .. }),
            "{response:?}"
        );
    }
    for report in tokens.reports(0) {
        let grant = Grant {
            counter: report.counter,
            account: report.account,
            window: 1,
            sent_ms: report.sent_ms,
            granted,
            opens_ms: 0,
            remaining_ms: HOUR_MS,
            others: 0,
            retry_ms: 0,
            is_over_capacity: false,
        };
        assert!(tokens.apply_grant(&grant, 0));
    }
    tokens
}

/// Times decisions on all threads; returns the sorted times in nanoseconds.
fn measure(decide: &(impl Fn(&String) + Sync), keys: Keys, seed: u64) -> Vec<u64> {
    let threads = (0..THREADS).map(|thread| {
        move || {
            let mut random = seed * THREADS + thread + 1;
            let mut key = Key::new();
            let mut times = Vec::with_capacity(DECISIONS);
            for _ in 0..DECISIONS {
                random ^= random << 13;
                random ^= random >> 7;
                random ^= random << 17;
                key.set(keys.choose(random));
                let start = Instant::now();
                decide(black_box(&key.0));
                times.push(start.elapsed().as_nanos() as u64);
            }
            times
        }
    });
    let mut times = thread::scope(|scope| {
        let running: Vec<_> = threads.map(|thread| scope.spawn(thread)).collect();
        let times = running.into_iter().flat_map(|it| it.join().unwrap());
        times.collect::<Vec<_>>()
    });
    times.sort_unstable();
    times
}

fn main() {
    let hasher = CounterHasher::new(b"secret");
    let all = Bounds {
        counters_max: KEYS as usize,
        tenant_counters_max: KEYS as usize,
    };
    let (many, used_up) = (
        tokens(all, hasher, KEYS, LIMIT),
        tokens(all, hasher, KEYS, 0),
    );
    let usual = tokens(Bounds::default(), hasher, default_keys_max(), LIMIT);
    let local = LocalLimiter::new(2 * KEYS as usize);
    let governor = RateLimiter::keyed(Quota::per_second(NonZeroU32::MAX));
    let take = |tokens: &LeasedTokens, key: &String| {
        let take = tokens.try_acquire(hasher.counter_id(key), LIMIT, 1, 1);
        assert!(matches!(take, FastPathResult::Allowed(_)));
    };
    // The owner is unreachable and no leased tokens are left.
    let lost = |key: &String| {
        let counter = hasher.counter_id(key);
        assert_eq!(
            used_up.try_acquire(counter, LIMIT, 1, 1),
            FastPathResult::Undecided
        );
        let response = used_up.acquire(counter, &SPEC, 1, AcquireAttempt::NoWait, 1);
        assert_eq!(response, QuotaDecision::Degraded { is_allowed: false });
    };
    let name = |key: &String| _ = black_box(hasher.counter_id(key));
    // Lower bound for any design with a counter per key: read and update one cache line in a table
    // of the same size.
    let lines: Vec<CacheLine> = (0..SLOTS).map(|_| CacheLine::default()).collect();
    let touch = |key: &String| {
        let CacheLine(count) = &lines[hasher.counter_id(key).0 as usize & (SLOTS - 1)];
        let mut before = count.load(Ordering::Acquire);
        while let Err(newer) =
            count.compare_exchange_weak(before, before + 1, Ordering::AcqRel, Ordering::Acquire)
        {
            before = newer;
        }
    };
    let lock = |key: &String| {
        let taken = local.take(&LimitRequest {
            key,
            limit: LIMIT,
            window: Window::Millis(HOUR_MS),
            weight: 1,
            now_ms: 1,
            secret: None,
            tenant: "",
            mode: Mode::Local,
            unreachable: Unreachable::Closed,
        });
        assert!(matches!(taken, LimitCheck::Decided(decision) if decision.is_allowed));
    };
    let theirs = |key: &String| assert!(governor.check_key(key).is_ok());
    let mut key = Key::new();
    for number in 0..KEYS {
        key.set(number);
        lock(&key.0);
        theirs(&key.0);
    }

    let even = Keys::Uniform(KEYS);
    let mut results: [Vec<[u64; 3]>; ROWS] = Default::default();
    for round in 0..ROUNDS as u64 {
        let mut run = |row: usize| {
            let times = match row {
                0 => measure(&|key| _ = black_box(key), even, round),
                1 => measure(&|key| take(&many, key), even, round),
                2 => measure(&name, even, round),
                3 => measure(&touch, even, round),
                4 => measure(&|key| take(&many, key), Keys::Zipf, round),
                5 => measure(
                    &|key| take(&usual, key),
                    Keys::Uniform(default_keys_max()),
                    round,
                ),
                6 => measure(&lost, even, round),
                7 => measure(&lock, even, round),
                _ => measure(&theirs, even, round),
            };
            let at = |per_mille: usize| times[times.len() * per_mille / 1000];
            results[row].push([at(500), at(990), at(999)]);
        };
        // Alternate the order, so that no case always runs first.
        match round % 2 {
            0 => (0..ROWS).for_each(&mut run),
            _ => (0..ROWS).rev().for_each(&mut run),
        }
    }
    print(&results);
}

/// Prints the medians of all rounds. The first row is the clock overhead.
fn print(results: &[Vec<[u64; 3]>]) {
    println!(
        "{THREADS} threads, {KEYS} keys, ns per decision (the clock's own time taken off), median of {ROUNDS} rounds"
    );
    println!("{:26}{:>8}{:>8}{:>8}", "", "p50", "p99", "p99.9");
    let median = |row: usize, column: usize| {
        let mut values: Vec<_> = results[row].iter().map(|values| values[column]).collect();
        values.sort_unstable();
        values[ROUNDS / 2]
    };
    let clock = median(0, 0);
    println!(
        "{:26}{clock:>8}{:>8}{:>8}",
        "reading the clock",
        median(0, 1),
        median(0, 2)
    );
    let names = [
        "leased tokens",
        "  hashing the key",
        "  and one memory access",
        "  Zipf-distributed keys",
        "  131,072 keys, by default",
        "rejected without an owner",
        "limiter of one node",
        "governor",
    ];
    for (row, name) in names.iter().enumerate() {
        let [p50, p99, p999] =
            [0, 1, 2].map(|column| median(row + 1, column).saturating_sub(clock));
        println!("{name:26}{p50:>8}{p99:>8}{p999:>8}");
    }
}
