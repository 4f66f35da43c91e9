//! What nobody should send.

use tidegate_quota::edge::{self, Answer, Standing, Take, Terms, Tokens, Turn};
use tidegate_quota::mode::{Mode, Unreachable};
use tidegate_quota::owner::{Books, Bounds, Effect, Input, Tenure};
use tidegate_quota::shard::Shard;
use tidegate_quota::{CounterId, EdgeId, Grant, GroupId, Names, Report, TenantId};

const COUNTER: CounterId = CounterId(1);
const EDGE: EdgeId = EdgeId(1);

fn books() -> Books {
    let tenure = Tenure {
        epoch: 1,
        is_inherited: false,
        margin_ms: 0,
    };
    let mut books = Books::new(tenure, Bounds::default(), [], 0);
    books.handle(Input::Confirmed { at_ms: 0 }, 0);
    books
}

/// The first report of an edge that needs one token.
fn first() -> Report {
    Report {
        counter: COUNTER,
        tenant: TenantId(1),
        group: GroupId(1),
        account: 1,
        window: 0,
        sent_ms: 1,
        limit: 10,
        length_ms: 1000,
        used: 0,
        returned: 0,
        needed: 1,
        wanted: 1,
    }
}

/// The answer of books that need no mark.
fn answer(books: &mut Books, edge: EdgeId, report: Report, now_ms: u64) -> Option<Grant> {
    let effects = books.handle(Input::Report(edge, report), now_ms);
    effects.into_iter().find_map(|effect| match effect {
        Effect::Grant(to, grant) if grant.opens_ms == 0 => {
            assert_eq!(to, edge);
            Some(grant)
        }
        _ => None,
    })
}

/// Tokens that another edge can still get.
fn left(books: &mut Books, limit: u64, now_ms: u64) -> u64 {
    let report = Report {
        limit,
        needed: u64::MAX,
        ..first()
    };
    answer(books, EdgeId(99), report, now_ms).map_or(0, |grant| grant.granted)
}

#[test]
fn a_limit_of_zero_gives_nothing_until_the_window_ends() {
    let mut books = books();
    let report = Report {
        limit: 0,
        ..first()
    };
    let grant = answer(&mut books, EDGE, report, 0).unwrap();
    assert_eq!((grant.granted, grant.retry_ms), (0, 1000));
}

#[test]
fn the_highest_limit_and_need_are_only_numbers() {
    let mut books = books();
    let report = Report {
        limit: u64::MAX,
        needed: u64::MAX,
        wanted: u64::MAX,
        ..first()
    };
    let grant = answer(&mut books, EDGE, report, 0).unwrap();
    assert_eq!(grant.granted, u64::MAX);
    assert_eq!(left(&mut books, u64::MAX, 1), 0);
}

#[test]
fn a_window_has_a_length_and_an_end() {
    for length_ms in [0, 1, u64::MAX] {
        let mut books = books();
        let report = Report {
            length_ms,
            ..first()
        };
        let effects = books.handle(Input::Report(EDGE, report), 5);
        let line = books.statement(COUNTER, 5).unwrap().line;
        assert!((1..=1 << 40).contains(&line.remaining_ms), "{line:?}");
        assert!(!effects.is_empty());
    }
}

#[test]
fn a_new_limit_holds_in_the_running_window() {
    let mut books = books();
    let all = Report {
        needed: 10,
        ..first()
    };
    assert_eq!(answer(&mut books, EDGE, all, 0).unwrap().granted, 10);
    assert_eq!(left(&mut books, 10, 1), 0);
    assert_eq!(left(&mut books, 15, 2), 5);
    assert_eq!(left(&mut books, 3, 3), 5, "what was given stays given");
}

#[test]
fn nobody_gives_back_what_he_does_not_have() {
    let mut books = books();
    let grant = answer(
        &mut books,
        EDGE,
        Report {
            needed: 4,
            ..first()
        },
        0,
    )
    .unwrap();
    let forged = Report {
        window: grant.window,
        sent_ms: 2,
        used: 3,
        returned: u64::MAX,
        needed: 0,
        wanted: 0,
        ..first()
    };
    answer(&mut books, EDGE, forged, 1);
    assert_eq!(left(&mut books, 10, 2), 7);
}

#[test]
fn who_says_he_used_more_than_he_had_takes_it_from_others_but_adds_nothing() {
    let mut books = books();
    let window = answer(&mut books, EDGE, first(), 0).unwrap().window;
    let report = |sent_ms, used| Report {
        window,
        sent_ms,
        used,
        needed: 0,
        wanted: 0,
        ..first()
    };
    answer(&mut books, EDGE, report(2, 6), 1);
    assert_eq!(books.statement(COUNTER, 1).unwrap().line.spent, 6);
    answer(&mut books, EDGE, report(3, u64::MAX), 2);
    assert_eq!(left(&mut books, 10, 3), 0);
    // Totals never shrink.
    answer(&mut books, EDGE, report(4, 0), 4);
    assert_eq!(left(&mut books, 10, 5), 0);
}

#[test]
fn tokens_given_to_who_used_more_than_he_had_are_nobody_elses() {
    let mut books = books();
    let window = answer(&mut books, EDGE, first(), 0).unwrap().window;
    let more = Report {
        window,
        sent_ms: 2,
        used: 5,
        needed: 3,
        wanted: 3,
        ..first()
    };
    assert_eq!(answer(&mut books, EDGE, more, 1).unwrap().granted, 4);
    assert_eq!(left(&mut books, 10, 2), 2);
}

#[test]
fn later_tokens_do_not_make_up_for_what_was_given_back_too_much() {
    let mut books = books();
    let all = Report {
        needed: 8,
        ..first()
    };
    let window = answer(&mut books, EDGE, all, 0).unwrap().window;
    let report = |sent_ms, needed| Report {
        window,
        sent_ms,
        used: 5,
        returned: 4,
        needed,
        wanted: needed,
        ..first()
    };
    assert_eq!(
        answer(&mut books, EDGE, report(2, 3), 1).unwrap().granted,
        11
    );
    answer(&mut books, EDGE, report(3, 0), 2);
    assert_eq!(left(&mut books, 10, 3), 2);
}

#[test]
fn replayed_reports_change_nothing() {
    let mut books = books();
    let grant = answer(
        &mut books,
        EDGE,
        Report {
            needed: 5,
            ..first()
        },
        0,
    )
    .unwrap();
    let news = Report {
        window: grant.window,
        sent_ms: 3,
        used: 5,
        needed: 0,
        wanted: 0,
        ..first()
    };
    answer(&mut books, EDGE, news, 1);
    let before = books.statement(COUNTER, 1);
    for _ in 0..10 {
        assert_eq!(
            answer(
                &mut books,
                EDGE,
                Report {
                    needed: 5,
                    ..first()
                },
                1
            ),
            None
        );
    }
    assert_eq!(books.statement(COUNTER, 1), before);
}

#[test]
fn the_same_question_twice_is_answered_with_the_same_tokens() {
    let mut books = books();
    let one = answer(&mut books, EDGE, first(), 0);
    assert_eq!(answer(&mut books, EDGE, first(), 0), one);
    assert_eq!(one.unwrap().granted, 1);
}

#[test]
fn an_edge_that_forgot_its_tokens_cannot_have_them_again() {
    let mut books = books();
    answer(
        &mut books,
        EDGE,
        Report {
            needed: 6,
            ..first()
        },
        0,
    );
    let again = Report {
        account: 2,
        sent_ms: 0,
        needed: 10,
        ..first()
    };
    assert_eq!(answer(&mut books, EDGE, again, 1).unwrap().granted, 4);
    // A late report of the former account is no news.
    assert_eq!(
        answer(
            &mut books,
            EDGE,
            Report {
                sent_ms: 9,
                ..first()
            },
            2
        ),
        None
    );
}

fn terms(limit: u64) -> Terms {
    Terms {
        tenant: TenantId(1),
        limit,
        length_ms: 60_000,
        mode: Mode::Lease,
        unreachable: Unreachable::Closed,
    }
}

#[test]
fn grants_for_others_and_old_ones_give_an_edge_nothing() {
    let tokens = Tokens::new(edge::Bounds::default());
    let terms = terms(10);
    tokens.ask(COUNTER, &terms, 1, Turn::First, 0);
    let report = tokens.reports(0)[0];
    let grant = Grant {
        counter: COUNTER,
        account: report.account,
        window: 7,
        sent_ms: 0,
        granted: 2,
        opens_ms: 0,
        remaining_ms: 60_000,
        others: 0,
        retry_ms: 0,
        is_crowded: false,
    };
    let wrong = [
        Grant {
            counter: CounterId(2),
            ..grant
        },
        Grant {
            account: report.account + 1,
            ..grant
        },
    ];
    for grant in wrong {
        assert!(!tokens.granted(&grant, 1), "{grant:?}");
    }
    assert!(tokens.granted(&grant, 1));
    for late in [
        grant,
        Grant {
            window: 6,
            granted: 10,
            ..grant
        },
        Grant {
            granted: 1,
            ..grant
        },
    ] {
        tokens.granted(&late, 2);
    }
    let taken = (0..10).filter(|_| matches!(tokens.take(COUNTER, 10, 1, 3), Take::Yes(_)));
    assert_eq!(taken.count(), 2);
}

#[test]
fn requests_that_can_never_pass_do_not_wait() {
    let tokens = Tokens::new(edge::Bounds::default());
    let ask = |limit, weight| tokens.ask(COUNTER, &terms(limit), weight, Turn::First, 0);
    // Nothing is used, and a window that opened now would end in a minute.
    let standing = Standing {
        count: 0,
        reset_ms: 60_000,
    };
    assert_eq!(ask(0, 1), Answer::No(standing));
    assert_eq!(ask(10, 11), Answer::No(standing));
    assert_eq!(ask(0, 0), Answer::Yes(standing));
}

#[test]
fn keys_that_crowd_one_place_are_apart_under_a_secret() {
    let guessed = Names::new(b"guessed");
    // As owners divide the counters, and the places that an edge looks through for one.
    let (shard, place) = (0xfff << 116, 0x7_ffc0);
    let victim = guessed.of("victim").0;
    let collide = |mask: u128| {
        let keys = (0..).map(|number| format!("key-{number}"));
        keys.filter(move |key| (guessed.of(key).0 ^ victim) & mask == 0)
    };
    let names = Names::new(b"secret");
    let shards = collide(shard)
        .take(600)
        .map(|key| Shard::of(names.of(&key)));
    let mut shards: Vec<_> = shards.collect();
    shards.sort_unstable();
    shards.dedup();
    assert!(shards.len() > 500, "{} shards", shards.len());

    let tokens = Tokens::new(edge::Bounds::default());
    let ask = |counter| tokens.ask(counter, &terms(10), 1, Turn::First, 0);
    for key in collide(place).take(200) {
        let answer = ask(names.of(&key));
        assert!(matches!(answer, Answer::Wait { .. }), "{key}: {answer:?}");
    }
}
