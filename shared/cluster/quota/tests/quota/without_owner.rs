//! Modes and strategies that decide without an owner.

use tidegate_quota::edge::{Answer, Bounds, Take, Terms, Tokens, Turn};
use tidegate_quota::mode::{Mode, Unreachable};
use tidegate_quota::owner::{self, Books, Effect, Input, Tenure};
use tidegate_quota::{CounterId, EdgeId, Grant, TenantId};

const COUNTER: CounterId = CounterId(1);

fn terms(mode: Mode, unreachable: Unreachable) -> Terms {
    Terms {
        tenant: TenantId(1),
        limit: 100,
        length_ms: 10_000,
        mode,
        unreachable,
    }
}

/// What an owner says about the first ten seconds.
fn grant(window: u64, sent_ms: u64, granted: u64, others: u64) -> Grant {
    Grant {
        counter: COUNTER,
        account: 1,
        window,
        sent_ms,
        granted,
        opens_ms: 0,
        remaining_ms: 10_000 - sent_ms,
        others,
        retry_ms: 0,
        is_crowded: false,
    }
}

/// An edge that was given 40 of 100 tokens for ten seconds.
fn leased(terms: &Terms) -> Tokens {
    let tokens = Tokens::new(Bounds::default());
    tokens.ask(COUNTER, terms, 1, Turn::First, 0);
    assert_eq!(tokens.reports(0)[0].account, 1);
    assert!(tokens.granted(&grant(1, 0, 40, 0), 0));
    tokens
}

/// Requests that pass between two instants, one each millisecond, while there is no connection.
fn pass(tokens: &Tokens, terms: &Terms, from_ms: u64, until_ms: u64) -> u64 {
    let passes = |now_ms: &u64| match tokens.take(COUNTER, terms.limit, 1, *now_ms) {
        Take::Yes(_) => true,
        Take::No(_) => false,
        Take::Ask => match tokens.ask(COUNTER, terms, 1, Turn::Only, *now_ms) {
            Answer::Yes(_) => true,
            Answer::No(_) => false,
            Answer::Alone { is_allowed } => is_allowed,
            Answer::Wait { .. } => unreachable!("waits without a connection"),
            Answer::Crowded => unreachable!("one counter has room"),
        },
    };
    (from_ms..until_ms).filter(passes).count() as u64
}

#[test]
fn closed_ends_with_the_tokens_in_hand() {
    let terms = terms(Mode::Lease, Unreachable::Closed);
    assert_eq!(pass(&leased(&terms), &terms, 0, 30_000), 40);
}

#[test]
fn tokens_of_a_higher_limit_are_not_spent() {
    for (used, limit, passing) in [
        (0, 20, 20),
        (0, 0, 0),
        (30, 35, 5),
        (30, 20, 0),
        (30, 200, 10),
    ] {
        let terms = terms(Mode::Lease, Unreachable::Closed);
        let tokens = leased(&terms);
        assert_eq!(pass(&tokens, &terms, 0, used), used);
        let changed = Terms { limit, ..terms };
        let passed = pass(&tokens, &changed, used, 9000);
        assert_eq!(passed, passing, "{used} of {limit}");
    }
}

#[test]
fn open_lets_all_pass_and_tells_the_owner_later() {
    let terms = terms(Mode::Lease, Unreachable::Open);
    let tokens = leased(&terms);
    assert_eq!(pass(&tokens, &terms, 0, 500), 500);
    let report = tokens.reports(1000)[0];
    assert_eq!((report.window, report.used), (1, 500));
}

#[test]
fn another_owner_hears_what_the_one_before_was_not_told() {
    let open = terms(Mode::Lease, Unreachable::Open);
    let tokens = leased(&open);
    assert_eq!(pass(&tokens, &open, 0, 500), 500);
    tokens.granted(&grant(2, 600, 0, 40), 600);
    let report = tokens.reports(1000)[0];
    assert_eq!((report.window, report.used), (2, 460));

    let merging = terms(Mode::Async { merge_ms: 1000 }, Unreachable::Open);
    let tokens = Tokens::new(Bounds::default());
    assert_eq!(pass(&tokens, &merging, 0, 50), 50);
    assert_eq!(tokens.reports(1000)[0].used, 50);
    tokens.granted(&grant(1, 1000, 0, 0), 1000);
    assert_eq!(pass(&tokens, &merging, 1000, 1030), 30);
    tokens.granted(&grant(2, 1100, 0, 50), 1100);
    assert_eq!(pass(&tokens, &merging, 1100, 1200), 20, "100 together");
}

#[test]
fn the_last_lease_goes_on_for_its_time_and_no_faster() {
    let terms = terms(Mode::Lease, Unreachable::LastLease { for_ms: 5000 });
    // 40 in hand, then 40 in ten seconds for five seconds.
    assert_eq!(pass(&leased(&terms), &terms, 0, 2541), 40 + 10);
    assert_eq!(pass(&leased(&terms), &terms, 0, 60_000), 40 + 20);
}

#[test]
fn an_unknown_counter_has_no_last_lease() {
    for (unreachable, expected) in [
        (Unreachable::Closed, 0),
        (Unreachable::LastLease { for_ms: 5000 }, 0),
        (Unreachable::Open, 1000),
    ] {
        let terms = terms(Mode::Lease, unreachable);
        let tokens = Tokens::new(Bounds::default());
        assert_eq!(pass(&tokens, &terms, 0, 1000), expected, "{unreachable:?}");
    }
}

/// Two edges that merge every second and meet `per_edge` requests each, evenly over ten seconds.
fn merged(per_edge: u64) -> u64 {
    let terms = terms(Mode::Async { merge_ms: 1000 }, Unreachable::Open);
    let edges = [0, 1].map(|_| Tokens::new(Bounds::default()));
    let tenure = Tenure {
        epoch: 1,
        is_inherited: false,
        margin_ms: 0,
    };
    let mut books = Books::new(tenure, owner::Bounds::default(), [], 0);
    let mut admitted = 0;
    for now_ms in 0..10_000 {
        for (number, tokens) in (0..).zip(&edges) {
            if now_ms % (10_000 / per_edge) == 0 {
                admitted += pass(tokens, &terms, now_ms, now_ms + 1);
            }
            for report in tokens.reports(now_ms) {
                for effect in books.handle(Input::Report(EdgeId(number), report), now_ms) {
                    match effect {
                        Effect::Grant(_, grant) => _ = tokens.granted(&grant, now_ms),
                        Effect::Reserve(mark) => {
                            books.handle(Input::Reserved(mark), now_ms);
                        }
                    }
                }
            }
        }
    }
    admitted
}

#[test]
fn async_edges_never_wait_and_exceed_by_what_they_did_not_know() {
    assert_eq!(merged(40), 80);
    // Ten a second arrive at the other edge, and what it did is known two seconds later.
    let admitted = merged(100);
    assert!((100..=120).contains(&admitted), "{admitted}");
}

#[test]
fn a_counter_whose_mode_changes_begins_a_new_account() {
    let lease = terms(Mode::Lease, Unreachable::Closed);
    let tokens = leased(&lease);
    let exact = terms(Mode::Exact, Unreachable::Closed);
    let answer = tokens.ask(COUNTER, &exact, 1, Turn::First, 10);
    assert!(matches!(answer, Answer::Wait { .. }), "{answer:?}");
    let report = tokens.reports(10)[0];
    assert_eq!((report.account, report.window, report.needed), (2, 0, 1));
}
