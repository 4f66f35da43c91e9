//! Days and months, in which edges come and go and limits change.

#![allow(
    clippy::unwrap_used,
    clippy::panic,
    reason = "a test fails by panicking"
)]

use std::collections::{BTreeSet, VecDeque};

use tidegate_quota::edge::{Answer, Bounds, Take, Terms, Tokens, Turn, WAIT_MS_MAX};
use tidegate_quota::mode::{Mode, Traffic, Unreachable};
use tidegate_quota::owner::{self, Books, Effect, Input, Mark, Tenure};
use tidegate_quota::{CounterId, EdgeId, Grant, GroupId, TenantId};

const COUNTER: CounterId = CounterId(1);
const MINUTE_MS: u64 = 60_000;
const DAY_MS: u64 = 1440 * MINUTE_MS;

fn terms(limit: u64, days: u64) -> Terms {
    Terms {
        tenant: TenantId(1),
        limit,
        length_ms: days * DAY_MS,
        mode: Mode::Lease,
        unreachable: Unreachable::Closed,
    }
}

fn tokens() -> Tokens {
    Tokens::new(Bounds {
        counters_max: 32,
        tenant_counters_max: 32,
    })
}

/// Edges and the owner of one counter.
struct World {
    books: Books,
    edges: Vec<Tokens>,
    now_ms: u64,
    /// How long a grant takes to reach its edge; reports take no time.
    delay_ms: u64,
}

impl World {
    fn new(edges: usize) -> Self {
        let tenure = Tenure {
            epoch: 1,
            is_inherited: false,
            margin_ms: 0,
        };
        Self {
            books: Books::new(tenure, owner::Bounds::default(), [], 0),
            edges: (0..edges).map(|_| tokens()).collect(),
            now_ms: 0,
            delay_ms: 0,
        }
    }

    /// Says all that is to be said now.
    fn speak(&mut self) {
        let mut inputs = VecDeque::new();
        for (number, edge) in (0..).zip(&self.edges) {
            let reports = edge.reports(self.now_ms).into_iter();
            inputs.extend(reports.map(|report| Input::Report(EdgeId(number), report)));
        }
        while let Some(input) = inputs.pop_front() {
            for effect in self.books.handle(input, self.now_ms) {
                match effect {
                    Effect::Reserve(mark) => inputs.push_back(Input::Reserved(mark)),
                    Effect::Grant(EdgeId(number), grant) => {
                        let edge = &self.edges[usize::try_from(number).unwrap()];
                        self.now_ms += self.delay_ms;
                        edge.granted(&grant, self.now_ms);
                    }
                }
            }
        }
    }

    /// Hands the counter over to the owner of the next epoch.
    fn hand_over(&mut self, epoch: u64) {
        let old = std::mem::replace(&mut self.books, Self::new(0).books);
        let closed = old.hand_over(self.now_ms);
        let tenure = Tenure {
            epoch,
            is_inherited: true,
            margin_ms: 1000,
        };
        let marks = closed.iter().map(|(mark, _)| *mark);
        self.books = Books::new(tenure, owner::Bounds::default(), marks, self.now_ms);
        for (mark, handover) in &closed {
            self.books
                .resume(COUNTER, mark.window, handover, self.now_ms);
        }
    }

    /// Lets time pass.
    fn pass(&mut self, time_ms: u64) {
        let until_ms = self.now_ms + time_ms;
        while let Some(due_ms) = self.edges.iter().filter_map(Tokens::due_ms).min()
            && due_ms <= until_ms
        {
            self.now_ms = self.now_ms.max(due_ms);
            self.speak();
        }
        self.now_ms = self.now_ms.max(until_ms);
    }

    /// Sends one request, and tells whether it passes.
    fn request(&mut self, edge: usize, terms: &Terms) -> bool {
        match self.edges[edge].take(COUNTER, terms.limit, 1, self.now_ms) {
            Take::Yes(_) => return true,
            Take::No(_) => return false,
            Take::Ask => {}
        }
        let since_ms = self.now_ms;
        let mut turn = Turn::First;
        loop {
            match self.edges[edge].ask(COUNTER, terms, 1, turn, self.now_ms) {
                Answer::Yes(_) => return true,
                Answer::No(_) => return false,
                Answer::Alone { .. } | Answer::Crowded => {
                    panic!("nobody decided at {}", self.now_ms)
                }
                Answer::Wait { .. } => self.pass(10),
            }
            turn = match self.now_ms < since_ms + WAIT_MS_MAX {
                true => Turn::Again { since_ms },
                false => Turn::Last { since_ms },
            };
        }
    }

    fn requests(&mut self, edge: usize, terms: &Terms, count: usize) -> usize {
        (0..count).filter(|_| self.request(edge, terms)).count()
    }
}

#[test]
fn a_used_up_limit_refuses_at_once_however_long_it_lasts() {
    let mut world = World::new(1);
    let year = terms(10, 365);
    assert_eq!(world.requests(0, &year, 20), 10);
    world.pass(DAY_MS);
    let taken = world.edges[0].take(COUNTER, year.limit, 1, world.now_ms);
    assert!(matches!(taken, Take::No(_)), "{taken:?}");
}

#[test]
fn tokens_come_back_after_a_used_up_limit_was_raised() {
    let mut world = World::new(1);
    assert_eq!(world.requests(0, &terms(10, 30), 20), 10);
    world.pass(DAY_MS);
    let raised = terms(100_000, 30);
    for _ in 0..500 {
        assert!(world.request(0, &raised));
        world.pass(10);
    }
    world.pass(MINUTE_MS);
    let line = world.books.statement(COUNTER, world.now_ms).unwrap().line;
    assert_eq!(line.spent, 510, "what was not used is back");
}

#[test]
fn a_thousand_lives_of_edges_leave_no_trace_but_what_they_used() {
    let mut world = World::new(1);
    let month = terms(1_000_000, 30);
    for life in 0..1000 {
        world.edges.push(tokens());
        assert_eq!(world.requests(life + 1, &month, 3), 3);
        // Killed, with what it had in hand.
        world.edges[life + 1] = tokens();
        world.pass(40 * MINUTE_MS);
    }
    assert_eq!(world.requests(0, &month, 1), 1);
    let statement = world.books.statement(COUNTER, world.now_ms).unwrap();
    assert!(statement.holdings.len() < 3, "{}", statement.holdings.len());
    assert!(
        (3000..10_000).contains(&statement.gone),
        "{}",
        statement.gone
    );
}

#[test]
fn an_edge_that_was_quiet_for_long_goes_on_where_it_was() {
    // With `Async`, what comes before the next merge is too much.
    for (mode, most) in [
        (Mode::Lease, 100),
        (Mode::Exact, 100),
        (Mode::Async { merge_ms: 1000 }, 106),
    ] {
        let mut world = World::new(2);
        let month = Terms {
            mode,
            ..terms(100, 30)
        };
        let mut passed = 0;
        for _ in 0..30 {
            for edge in [0, 1] {
                passed += world.requests(edge, &month, 3);
                // The other one sees to it that the books are looked through.
                world.pass(5 * MINUTE_MS);
                passed += world.requests(1 - edge, &month, 1);
                world.pass(20 * MINUTE_MS);
            }
        }
        assert!((95..=most).contains(&passed), "{mode:?}: {passed}");
    }
}

#[test]
fn the_next_month_is_as_long_as_its_first_request_says() {
    let mut world = World::new(1);
    let (january, february) = (terms(1_000_000, 31), terms(1_000_000, 28));
    assert!(world.request(0, &january));
    world.pass(january.length_ms - 10_000);
    // A steady client, whose tokens come in time.
    while world.now_ms < january.length_ms + 10_000 {
        let terms = match world.now_ms + 3000 < january.length_ms {
            true => &january,
            false => &february,
        };
        assert!(world.request(0, terms));
        world.pass(50);
    }
    let line = world.books.statement(COUNTER, world.now_ms).unwrap().line;
    let begun_ms = february.length_ms - line.remaining_ms;
    assert!((5_000..=20_000).contains(&begun_ms), "{line:?}");
}

#[test]
fn nobody_waits_while_a_new_owner_cannot_tell_whether_a_window_is_over() {
    let mut world = World::new(1);
    let minute = Terms {
        length_ms: MINUTE_MS,
        ..terms(100, 1)
    };
    assert!(world.request(0, &minute));
    let line = world.books.statement(COUNTER, world.now_ms).unwrap().line;
    let mark = Mark {
        counter: COUNTER,
        tenant: TenantId(1),
        group: GroupId(1),
        window: line.window,
        up_to: 20,
        opens_ms: 0,
        remaining_ms: line.remaining_ms,
    };
    let tenure = Tenure {
        epoch: 2,
        is_inherited: true,
        margin_ms: 1000,
    };
    world.books = Books::new(tenure, owner::Bounds::default(), [mark], world.now_ms);
    world.pass(line.remaining_ms + 500);

    let since_ms = world.now_ms;
    let ask = |world: &World, turn| world.edges[0].ask(COUNTER, &minute, 1, turn, since_ms);
    let first = ask(&world, Turn::First);
    assert!(matches!(first, Answer::Wait { .. }), "{first:?}");
    world.speak();
    let again = ask(&world, Turn::Again { since_ms });
    assert_eq!(again, Answer::Alone { is_allowed: false });
    world.pass(600);
    assert!(world.request(0, &minute), "the next window is open");
}

#[test]
fn clients_are_told_when_their_window_ends_and_not_when_tokens_expire() {
    let mut world = World::new(1);
    let month = terms(10, 30);
    for time_ms in [0, 5 * MINUTE_MS, 10 * DAY_MS] {
        world.pass(time_ms);
        assert!(world.request(0, &month));
        let Take::Yes(standing) = world.edges[0].take(COUNTER, month.limit, 0, world.now_ms) else {
            panic!("weighs nothing");
        };
        // The first request waited a moment for the owner.
        let late_ms = standing.reset_ms - month.length_ms;
        assert!(late_ms <= 20, "{late_ms} ms late after {time_ms} ms");
    }
}

#[test]
fn all_requests_of_a_window_are_told_the_same_end_however_long_grants_take() {
    let modes = [Mode::Exact, Mode::Lease, Mode::Async { merge_ms: 100 }];
    for mode in modes {
        let mut world = World::new(1);
        let minute = Terms {
            mode,
            length_ms: MINUTE_MS,
            ..terms(8, 1)
        };
        let mut ends = BTreeSet::new();
        for delay_ms in [9, 7, 8, 3, 5, 1, 6, 0, 2, 4] {
            world.delay_ms = delay_ms;
            world.request(0, &minute);
            let seen = world.edges[0].take(COUNTER, minute.limit, 0, world.now_ms);
            if let Take::Yes(standing) | Take::No(standing) = seen {
                ends.insert(standing.reset_ms);
            }
            world.pass(200);
        }
        assert_eq!(ends.len(), 1, "{mode:?}: {ends:?}");
    }
}

#[test]
fn what_edges_do_not_use_is_little_and_comes_back() {
    const LIMIT: u64 = 10_000;
    let mut world = World::new(5);
    let day = terms(LIMIT, 1);
    let mut passed = 0;
    // Four edges get a hundred requests a second each.
    for _ in 0..300 {
        for edge in 1..5 {
            passed += world.requests(edge, &day, 1);
        }
        world.pass(10);
    }
    let traffic = Traffic {
        edges: 5,
        elsewhere_per_s: 400,
        delay_ms: 0,
    };
    let unused = usize::try_from(Mode::Lease.unused(day.length_ms, &traffic)).unwrap();
    // All of a sudden everybody comes to the fifth.
    passed += world.requests(0, &day, 10_000);
    assert!((10_000 - unused..=10_000).contains(&passed), "{passed}");
    world.pass(3000);
    passed += world.requests(0, &day, 10_000);
    assert_eq!(passed, 10_000);
}

#[test]
fn a_handover_loses_no_token_not_even_those_that_edges_hold() {
    for mode in [Mode::Lease, Mode::Exact] {
        let mut world = World::new(2);
        let day = Terms {
            mode,
            ..terms(200, 1)
        };
        let mut passed = 0;
        for epoch in 2..8 {
            passed += world.requests(0, &day, 7) + world.requests(1, &day, 5);
            world.hand_over(epoch);
        }
        assert_eq!(passed, 72, "{mode:?}");
        world.pass(MINUTE_MS);
        assert_eq!(passed + world.requests(0, &day, 200), 200, "{mode:?}");
    }
}

#[test]
fn a_reset_gives_the_whole_limit_again_until_the_same_end() {
    for mode in [Mode::Lease, Mode::Exact, Mode::Async { merge_ms: 1000 }] {
        let mut world = World::new(1);
        let month = Terms {
            mode,
            ..terms(10, 30)
        };
        assert_eq!(world.requests(0, &month, 20), 10);
        world.pass(DAY_MS);
        let line = |world: &World| world.books.statement(COUNTER, world.now_ms).unwrap().line;
        let before = line(&world);
        world.books.reset(COUNTER);
        world.edges[0].granted(&Grant::reset(COUNTER), world.now_ms);
        let after = line(&world);
        assert_eq!((after.spent, after.remaining_ms), (0, before.remaining_ms));
        assert_eq!(world.requests(0, &month, 20), 10, "{mode:?}");
    }
}
