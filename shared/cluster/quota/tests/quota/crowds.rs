//! More keys than there is room for.

use tidegate_quota::edge::{self, Answer, Take, Terms, Tokens, Turn};
use tidegate_quota::mode::{Mode, Unreachable};
use tidegate_quota::owner::{Books, Bounds, Effect, Input, Tenure};
use tidegate_quota::{CounterId, EdgeId, GroupId, Report, TenantId};

const EDGE: EdgeId = EdgeId(1);

const TERMS: Terms = Terms {
    tenant: TenantId(1),
    limit: 2,
    length_ms: 60_000,
    mode: Mode::Lease,
    unreachable: Unreachable::Open,
};

fn books(bounds: Bounds) -> Books {
    let tenure = Tenure {
        epoch: 1,
        is_inherited: false,
        margin_ms: 0,
    };
    Books::new(tenure, bounds, [], 0)
}

/// The first report of a counter, with requests that wait.
fn report(counter: u128, sent_ms: u64, needed: u64) -> Report {
    Report {
        counter: CounterId(counter),
        tenant: TenantId(1),
        group: GroupId(1),
        account: 1,
        window: 0,
        sent_ms,
        limit: 10,
        length_ms: 60_000,
        used: 0,
        returned: 0,
        needed,
        wanted: needed,
    }
}

/// An edge and the owner of its counters. Messages take no time.
struct World {
    books: Books,
    tokens: Tokens,
    now_ms: u64,
}

impl World {
    fn new(counters_max: usize, bounds: Bounds) -> Self {
        Self {
            books: books(bounds),
            tokens: Tokens::new(edge::Bounds::of(counters_max)),
            now_ms: 1000,
        }
    }

    /// Says all that is to be said now.
    fn speak(&mut self) {
        let reports = self.tokens.reports(self.now_ms).into_iter();
        let mut inputs: Vec<_> = reports.map(|it| Input::Report(EDGE, it)).collect();
        while let Some(input) = inputs.pop() {
            for effect in self.books.handle(input, self.now_ms) {
                match effect {
                    Effect::Reserve(mark) => inputs.push(Input::Reserved(mark)),
                    Effect::Grant(_, grant) => _ = self.tokens.granted(&grant, self.now_ms),
                }
            }
        }
    }

    /// Lets time pass.
    fn pass(&mut self, time_ms: u64) {
        let until_ms = self.now_ms + time_ms;
        while let Some(due_ms) = self.tokens.due_ms()
            && due_ms <= until_ms
        {
            self.now_ms = self.now_ms.max(due_ms);
            self.speak();
        }
        self.now_ms = until_ms;
    }

    /// What becomes of a request.
    fn request(&mut self, counter: u128) -> Answer {
        let (counter, now_ms) = (CounterId(counter), self.now_ms);
        match self.tokens.take(counter, TERMS.limit, 1, now_ms) {
            Take::Yes(standing) => return Answer::Yes(standing),
            Take::No(standing) => return Answer::No(standing),
            Take::Ask => {}
        }
        let first = self.tokens.ask(counter, &TERMS, 1, Turn::First, now_ms);
        if !matches!(first, Answer::Wait { .. }) {
            return first;
        }
        self.speak();
        let again = Turn::Again { since_ms: now_ms };
        self.tokens.ask(counter, &TERMS, 1, again, now_ms)
    }

    /// Uses up the limit of so many counters.
    fn use_up(&mut self, counters: u128) {
        for counter in 0..counters {
            for passes in [true, true, false] {
                let answer = self.request(counter);
                assert_eq!(matches!(answer, Answer::Yes(_)), passes, "{answer:?}");
            }
        }
    }
}

#[test]
fn ten_million_keys_of_one_api_leave_room_for_others() {
    let tokens = Tokens::new(edge::Bounds::of(10_000));
    let mut books = books(Bounds {
        counters_max: 10_000,
        tenant_counters_max: 5_000,
        group_counters_max: 2_500,
    });
    let mut crowded = 0;
    for counter in 0..10_000_000 {
        let answer = tokens.ask(CounterId(counter), &TERMS, 1, Turn::First, 0);
        crowded += usize::from(answer == Answer::Crowded);
        books.handle(Input::Report(EDGE, report(counter, 0, 1)), 0);
    }
    assert_eq!((tokens.counters(), crowded), (5_000, 9_995_000));
    assert_eq!(books.lines(0).count(), 2_500);
    let effects = books.handle(Input::Report(EDGE, report(u128::MAX, 0, 1)), 0);
    let [Effect::Grant(EDGE, grant)] = effects[..] else {
        panic!("{effects:?}");
    };
    assert!(grant.is_crowded && grant.window == 0, "{grant:?}");

    let (other, tenant) = (CounterId(u128::MAX), TenantId(2));
    let answer = tokens.ask(other, &Terms { tenant, ..TERMS }, 1, Turn::First, 0);
    assert!(matches!(answer, Answer::Wait { .. }), "{answer:?}");
    for (counter, tenant, group) in [(u128::MAX, 1, 2), (u128::MAX - 1, 2, 1)] {
        let other = Report {
            tenant: TenantId(tenant),
            group: GroupId(group),
            ..report(counter, 0, 1)
        };
        let effects = books.handle(Input::Report(EDGE, other), 0);
        assert!(matches!(effects[..], [Effect::Reserve(_)]), "{effects:?}");
    }

    // What has ended makes room.
    let late = report(u128::MAX - 2, 70_000, 1);
    books.handle(Input::Report(EDGE, late), 70_000);
    assert_eq!(books.lines(70_000).count(), 1);
}

#[test]
fn used_up_limits_are_remembered_until_their_windows_are_over() {
    let mut world = World::new(1000, Bounds::default());
    world.use_up(300);
    world.pass(20_000);
    assert_eq!(world.tokens.counters(), 300);
    world.pass(50_000);
    assert_eq!(world.tokens.counters(), 0);
}

#[test]
fn used_up_limits_make_room_for_others_and_stay_used_up() {
    let mut world = World::new(200, Bounds::default());
    world.use_up(100);
    assert_eq!(world.request(1000), Answer::Crowded);
    world.pass(20_000);
    assert_eq!(world.tokens.counters(), 75, "a quarter is free");
    for counter in 1000..1010 {
        let answer = world.request(counter);
        assert!(matches!(answer, Answer::Yes(_)), "{answer:?}");
    }
    for counter in 0..100 {
        let answer = world.request(counter);
        assert!(!matches!(answer, Answer::Yes(_)), "{answer:?}");
    }
}

#[test]
fn an_edge_asks_later_whether_the_owner_has_room() {
    let full = Bounds {
        counters_max: 0,
        ..Bounds::default()
    };
    let mut world = World::new(100, full);
    assert_eq!(world.request(1), Answer::Crowded);
    let counter = CounterId(1);
    let pause_ms = world.tokens.charge(counter, &TERMS, 5, false, world.now_ms);
    assert_eq!(pause_ms, None);
    let again = |now_ms| world.tokens.ask(counter, &TERMS, 1, Turn::First, now_ms);
    assert_eq!(again(world.now_ms + 900), Answer::Crowded);
    let answer = again(world.now_ms + 1000);
    assert!(matches!(answer, Answer::Wait { .. }), "{answer:?}");
}

#[test]
fn a_counter_without_room_for_its_mark_is_counted_by_its_owner_alone() {
    let mut books = books(Bounds::default());
    let effects = books.handle(Input::Report(EDGE, report(1, 1, 4)), 1);
    let [Effect::Reserve(mark)] = effects[..] else {
        panic!("a long window begins with a mark: {effects:?}");
    };
    let effects = books.handle(Input::Unreserved(mark), 20);
    let [Effect::Grant(EDGE, grant)] = effects[..] else {
        panic!("{effects:?}");
    };
    assert_eq!(grant.granted, 4);
    // Nobody asks for a mark again.
    let effects = books.handle(Input::Report(EdgeId(2), report(1, 30, 20)), 30);
    let [Effect::Grant(EdgeId(2), grant)] = effects[..] else {
        panic!("{effects:?}");
    };
    assert_eq!(grant.granted, 6, "the limit holds");
}
