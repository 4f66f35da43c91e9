//! Many workers take from the same tokens while grants come and windows change.

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::thread;

use tidegate_quota::edge::{Answer, Bounds, Take, Terms, Tokens, Turn};
use tidegate_quota::mode::{Mode, Unreachable};
use tidegate_quota::owner::{self, Books, Effect, Input, Tenure};
use tidegate_quota::{CounterId, EdgeId, TenantId};

const WINDOWS: u64 = 20;
const LIMIT: u64 = 500;
/// Requests of each counter within a millisecond: more than the limit allows, however the system schedules threads.
const ROUNDS: u64 = 8;

#[test]
fn no_token_is_taken_twice() {
    let terms = Terms {
        tenant: TenantId(1),
        limit: LIMIT,
        length_ms: 100,
        mode: Mode::Lease,
        unreachable: Unreachable::Closed,
    };
    let tokens = Tokens::new(Bounds::default());
    let counters = [CounterId(1), CounterId(2)];
    let now_ms = AtomicU64::new(0);
    let is_over = AtomicBool::new(false);
    let rounds = AtomicU64::new(0);
    let work = || {
        let mut admitted = [0; 2];
        while !is_over.load(Ordering::Relaxed) {
            for (counter, admitted) in counters.iter().zip(&mut admitted) {
                let now_ms = now_ms.load(Ordering::Relaxed);
                let is_admitted = match tokens.take(*counter, LIMIT, 1, now_ms) {
                    Take::Yes(_) => true,
                    Take::No(_) => false,
                    // Nobody waits here: the question alone brings tokens for the next.
                    Take::Ask => {
                        let answer = tokens.ask(*counter, &terms, 1, Turn::First, now_ms);
                        matches!(answer, Answer::Yes(_))
                    }
                };
                *admitted += u64::from(is_admitted);
            }
            rounds.fetch_add(1, Ordering::Relaxed);
            thread::yield_now();
        }
        admitted
    };

    let (granted, admitted) = thread::scope(|scope| {
        let workers: Vec<_> = (0..2).map(|_| scope.spawn(work)).collect();
        let granted = deal(&tokens, &now_ms, &rounds);
        is_over.store(true, Ordering::Relaxed);
        let admitted = workers.into_iter().map(|worker| worker.join().unwrap());
        let sums = admitted.fold([0, 0], |sum, one| [sum[0] + one[0], sum[1] + one[1]]);
        (granted, sums)
    });
    for admitted in admitted {
        assert!(
            admitted <= granted,
            "{admitted} admitted with {granted} tokens"
        );
        assert!(
            admitted > granted / 4,
            "only {admitted} of {granted} admitted"
        );
    }
}

/// Plays the owner and the clock; returns the tokens that there were of each counter.
fn deal(tokens: &Tokens, now_ms: &AtomicU64, rounds: &AtomicU64) -> u64 {
    let tenure = Tenure {
        epoch: 1,
        is_inherited: false,
        margin_ms: 0,
    };
    let mut books = Books::new(tenure, owner::Bounds::default(), [], 0);
    for at_ms in 0..WINDOWS * 100 {
        now_ms.store(at_ms, Ordering::Relaxed);
        books.handle(Input::Confirmed { at_ms }, at_ms);
        for report in tokens.reports(at_ms) {
            for effect in books.handle(Input::Report(EdgeId(1), report), at_ms) {
                if let Effect::Grant(_, grant) = effect {
                    tokens.granted(&grant, at_ms);
                }
            }
        }
        let next = rounds.load(Ordering::Relaxed) + ROUNDS;
        while rounds.load(Ordering::Relaxed) < next {
            thread::yield_now();
        }
    }
    (WINDOWS + 1) * LIMIT
}
