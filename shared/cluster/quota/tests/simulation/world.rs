//! Edges, owners, the replicated state and the network between them, in one thread and one order of events.

use std::cmp::Ordering;
use std::collections::{BTreeMap, BinaryHeap};
use std::mem;

use tidegate_quota::edge::{Answer, Bounds as EdgeBounds, Take, Terms, Tokens, Turn, WAIT_MS_MAX};
use tidegate_quota::mode::{Mode, Unreachable};
use tidegate_quota::owner::{Books, Bounds, Effect, Handover, Input, Mark, Tenure};
use tidegate_quota::time::RATE_MS;
use tidegate_quota::{CounterId, EdgeId, Grant, Report, TenantId};

use crate::clock::Clock;
use crate::oracle::{Oracle, Window};
use crate::random::Random;

const COUNTER: CounterId = CounterId(7);
const MS: u64 = 1000;

/// What a world is like.
#[derive(Clone, Debug)]
pub(crate) struct Plan {
    pub(crate) edges: usize,
    pub(crate) limit: u64,
    pub(crate) length_ms: u64,
    pub(crate) mode: Mode,
    /// Requests per second of all edges.
    pub(crate) requests_per_s: u64,
    /// The share of the first edge, in percent; the rest is even.
    pub(crate) first_percent: u64,
    pub(crate) weight_max: u64,
    /// Times of a message, in microseconds.
    pub(crate) delay_us: (u64, u64),
    /// Percent of messages lost, doubled, very late.
    pub(crate) trouble: u64,
    /// Time between two events such as a crash, a pause, a new owner or a new limit; 0 for none.
    pub(crate) misfortune_ms: u64,
    /// The rule that is missing.
    pub(crate) without: Option<Rule>,
}

/// Rules without which too many pass.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Rule {
    /// A new owner takes all below the marks as spent.
    Marks,
    /// A new owner opens no short windows before those of the old one have ended.
    Quiet,
    /// Tokens are given only below a mark that was written.
    Reserve,
    /// An edge counts the time that remains from when it asked.
    FromSent,
    /// Tokens of the next window wait for its opening.
    Boundary,
}

impl Rule {
    pub(crate) const ALL: [Self; 5] = [
        Self::Marks,
        Self::Quiet,
        Self::Reserve,
        Self::FromSent,
        Self::Boundary,
    ];
}

#[derive(Clone)]
enum Event {
    Request {
        edge: usize,
    },
    Retry {
        edge: usize,
        request: Request,
    },
    Reports {
        edge: usize,
    },
    Report {
        node: usize,
        edge: EdgeId,
        report: Report,
    },
    Grant {
        edge: EdgeId,
        grant: Grant,
    },
    /// The replicated state gets a mark.
    Propose {
        node: usize,
        epoch: u64,
        row: Row,
    },
    Committed {
        node: usize,
        epoch: u64,
        mark: Mark,
    },
    /// A node asks the replicated state whether it still owns the shard.
    Ask {
        node: usize,
    },
    Confirm {
        node: usize,
        epoch: u64,
        at_ms: u64,
    },
    Confirmed {
        node: usize,
        epoch: u64,
        at_ms: u64,
    },
    /// A node learns that the owner changed, and the marks of that moment.
    Learn {
        node: usize,
        owner: usize,
        epoch: u64,
        rows: Vec<Row>,
    },
    /// An edge learns it.
    Follow {
        edge: usize,
        owner: usize,
    },
    NewOwner,
    Misfortune,
}

#[derive(Clone, Copy)]
struct Request {
    weight: u64,
    number: u64,
    since_ms: u64,
}

/// A mark with its times, as the replicated state keeps it.
#[derive(Clone, Copy)]
struct Row {
    mark: Mark,
    opens_us: u64,
    ends_us: u64,
}

struct Edge {
    tokens: Tokens,
    life: EdgeId,
    clock: Clock,
    paused_until_us: u64,
    owner: usize,
    waiting: Vec<Request>,
    reports_at_us: u64,
}

struct Node {
    clock: Clock,
    /// Epoch and books, while it believes that it owns the shard.
    books: Option<(u64, Books)>,
    paused_until_us: u64,
    cut_off_until_us: u64,
}

/// What survives all nodes: who owns the shard, and the marks by window.
#[derive(Default)]
struct State {
    epoch: u64,
    owner: usize,
    rows: BTreeMap<u64, Row>,
    /// Accounts by the epoch that may continue them, and by window.
    handovers: BTreeMap<(u64, u64), Handover>,
}

struct Due(u64, u64, Event);

impl PartialEq for Due {
    fn eq(&self, other: &Self) -> bool {
        (self.0, self.1) == (other.0, other.1)
    }
}

impl Eq for Due {}

impl PartialOrd for Due {
    fn partial_cmp(&self, other: &Self) -> Option<Ordering> {
        Some(self.cmp(other))
    }
}

impl Ord for Due {
    /// The earliest is the greatest, for the heap.
    fn cmp(&self, other: &Self) -> Ordering {
        (other.0, other.1).cmp(&(self.0, self.1))
    }
}

pub(crate) struct World {
    plan: Plan,
    random: Random,
    now_us: u64,
    events: BinaryHeap<Due>,
    order: u64,
    edges: Vec<Edge>,
    nodes: Vec<Node>,
    state: State,
    limit: u64,
    pub(crate) oracle: Oracle,
    /// Tokens that were asked for.
    pub(crate) asked: u64,
    pub(crate) messages: u64,
    /// Requests that had to wait.
    pub(crate) waited: u64,
    /// Requests that no owner decided.
    pub(crate) undecided: u64,
}

/// How long a message takes at most.
const LATE_US: u64 = 2_000 * MS;

/// Room for the counters of one edge.
const ROOM: EdgeBounds = EdgeBounds {
    counters_max: 32,
    tenant_counters_max: 32,
};

/// How wrong the times of marks are at most.
const MARGIN_MS: u64 = 100;

impl World {
    pub(crate) fn new(plan: Plan, seed: u64) -> Self {
        let mut random = Random(seed);
        let nodes = (0..3).map(|_| Node {
            clock: Clock::random(&mut random),
            books: None,
            paused_until_us: 0,
            cut_off_until_us: 0,
        });
        let nodes = nodes.collect();
        let edges = (0..plan.edges).map(|index| Edge {
            tokens: Tokens::new(ROOM),
            life: EdgeId(index as u64),
            clock: Clock::random(&mut random),
            paused_until_us: 0,
            owner: 0,
            waiting: Vec::new(),
            reports_at_us: u64::MAX,
        });
        let edges = edges.collect();
        let mut world = Self {
            random,
            now_us: 0,
            events: BinaryHeap::new(),
            order: 0,
            edges,
            nodes,
            state: State::default(),
            limit: plan.limit,
            oracle: Oracle::default(),
            asked: 0,
            messages: 0,
            waited: 0,
            undecided: 0,
            plan,
        };
        world.oracle.limits.push((0, world.limit));
        world.learn(0, 0, 0, &[]);
        for edge in 0..world.edges.len() {
            world.next_request(edge);
        }
        if world.plan.misfortune_ms > 0 {
            world.after(world.plan.misfortune_ms * MS, Event::Misfortune);
        }
        for node in 0..3 {
            world.after(0, Event::Ask { node });
        }
        world
    }

    /// Lets it run until an instant.
    pub(crate) fn run_until(&mut self, end_ms: u64) {
        while self.events.peek().is_some_and(|due| due.0 <= end_ms * MS) {
            let Some(Due(at_us, _, event)) = self.events.pop() else {
                break;
            };
            self.now_us = at_us;
            self.happen(event);
        }
    }

    /// Says which window let too many through.
    pub(crate) fn verdict(&self) -> Result<(), String> {
        match self.is_rate() {
            true => self.oracle.verdict_of_rate(LATE_US),
            false => self.oracle.verdict(LATE_US),
        }
    }

    /// Whether tokens may be used a little late.
    pub(crate) fn is_rate(&self) -> bool {
        self.plan.length_ms <= RATE_MS
    }

    /// Sends all further requests to other edges.
    pub(crate) fn move_load(&mut self, first_percent: u64) {
        self.plan.first_percent = first_percent;
        self.events
            .retain(|due| !matches!(due.2, Event::Request { .. }));
        for edge in 0..self.edges.len() {
            self.next_request(edge);
        }
    }

    fn after(&mut self, time_us: u64, event: Event) {
        self.order += 1;
        self.events
            .push(Due(self.now_us + time_us, self.order, event));
    }

    /// Sends a message over a network that may lose, double, delay and thereby reorder it.
    fn send(&mut self, event: &Event) {
        self.messages += 1;
        let copies = match self.random.chance(self.plan.trouble) {
            true => self.random.pick(&[0, 0, 2]),
            false => 1,
        };
        for _ in 0..copies {
            let (low, high) = self.plan.delay_us;
            let high = if self.random.chance(self.plan.trouble) {
                LATE_US
            } else {
                high
            };
            let delay_us = self.random.within(low, high);
            self.after(delay_us, event.clone());
        }
    }

    /// Who stands still does nothing until it goes on, and then has not noticed.
    fn paused_until(&self, event: &Event) -> u64 {
        match event {
            Event::Request { edge } | Event::Retry { edge, .. } | Event::Reports { edge } => {
                self.edges[*edge].paused_until_us
            }
            Event::Report { node, .. }
            | Event::Committed { node, .. }
            | Event::Ask { node }
            | Event::Confirmed { node, .. }
            | Event::Learn { node, .. } => self.nodes[*node].paused_until_us,
            _ => 0,
        }
    }

    fn happen(&mut self, event: Event) {
        let paused_until_us = self.paused_until(&event);
        if paused_until_us > self.now_us {
            return self.after(paused_until_us - self.now_us, event);
        }
        match event {
            Event::Request { edge } => self.new_request(edge),
            Event::Retry { edge, request } => self.retry(edge, request),
            Event::Reports { edge } => self.reports(edge),
            Event::Report { node, edge, report } => self.book(node, Input::Report(edge, report)),
            Event::Grant { edge, grant } => self.granted(edge, grant),
            Event::Propose { node, epoch, row } => self.propose(node, epoch, row),
            Event::Committed { node, epoch, mark } => {
                if self.tenure(node) == Some(epoch) {
                    self.book(node, Input::Reserved(mark));
                }
            }
            Event::Ask { node } => self.ask_state(node),
            Event::Confirm { node, epoch, at_ms } => {
                if (self.state.owner, self.state.epoch) == (node, epoch) {
                    self.send(&Event::Confirmed { node, epoch, at_ms });
                }
            }
            Event::Confirmed { node, epoch, at_ms } => {
                if self.tenure(node) == Some(epoch) {
                    self.book(node, Input::Confirmed { at_ms });
                }
            }
            Event::Learn {
                node,
                owner,
                epoch,
                rows,
            } => self.learn(node, owner, epoch, &rows),
            Event::Follow { edge, owner } => self.edges[edge].owner = owner,
            Event::NewOwner => self.new_owner(),
            Event::Misfortune => self.misfortune(),
        }
    }
}

/// The edges and their clients.
impl World {
    fn edge_ms(&self, edge: usize) -> u64 {
        self.edges[edge].clock.ms(self.now_us)
    }

    fn next_request(&mut self, edge: usize) {
        let others = (self.edges.len() as u64 - 1).max(1);
        let (percent, sharers) = match edge {
            0 => (self.plan.first_percent, 1),
            _ => (100 - self.plan.first_percent, others),
        };
        if percent > 0 {
            let mean_us = 100_000_000 * sharers / (self.plan.requests_per_s * percent);
            let pause_us = self.random.within(0, 2 * mean_us);
            self.after(pause_us, Event::Request { edge });
        }
    }

    fn new_request(&mut self, edge: usize) {
        self.next_request(edge);
        let request = Request {
            weight: self.random.within(1, self.plan.weight_max),
            number: self.order,
            since_ms: self.edge_ms(edge),
        };
        self.asked += request.weight;
        let tokens = &self.edges[edge].tokens;
        match tokens.take(COUNTER, self.limit, request.weight, request.since_ms) {
            Take::Yes(_) => self.admit(request),
            Take::No(_) => {}
            Take::Ask => self.ask(edge, request, Turn::First),
        }
        self.plan_reports(edge);
    }

    fn admit(&mut self, request: Request) {
        self.oracle.admitted.push((self.now_us, request.weight));
    }

    fn retry(&mut self, edge: usize, request: Request) {
        let waiting = &mut self.edges[edge].waiting;
        if let Some(index) = waiting.iter().position(|it| it.number == request.number) {
            waiting.remove(index);
            self.again(edge, request);
        }
    }

    fn again(&mut self, edge: usize, request: Request) {
        let since_ms = request.since_ms;
        let turn = match self.edge_ms(edge) >= since_ms + WAIT_MS_MAX {
            true => Turn::Last { since_ms },
            false => Turn::Again { since_ms },
        };
        self.ask(edge, request, turn);
        self.plan_reports(edge);
    }

    fn ask(&mut self, edge: usize, request: Request, turn: Turn) {
        let now_ms = self.edge_ms(edge);
        let terms = Terms {
            tenant: TenantId(1),
            limit: self.limit,
            length_ms: self.plan.length_ms,
            mode: self.plan.mode,
            unreachable: Unreachable::Closed,
        };
        let it = &mut self.edges[edge];
        match it
            .tokens
            .ask(COUNTER, &terms, (request.weight, turn), now_ms)
        {
            Answer::Yes(_) => self.admit(request),
            Answer::No(_) => {}
            Answer::Alone { is_allowed: false } => self.undecided += 1,
            Answer::Alone { is_allowed: true } => unreachable!("nobody allowed this"),
            Answer::Crowded => unreachable!("one counter has room"),
            Answer::Wait { until_ms } => {
                assert!(until_ms > now_ms, "waits until {until_ms} at {now_ms}");
                it.waiting.push(request);
                self.waited += u64::from(turn == Turn::First);
                let until_ms = until_ms.min(request.since_ms + WAIT_MS_MAX);
                let until_us = it.clock.real_us(until_ms).max(self.now_us);
                self.after(until_us - self.now_us, Event::Retry { edge, request });
            }
        }
    }

    /// Reports go out a millisecond after somebody began to wait, and otherwise when they are due.
    fn plan_reports(&mut self, edge: usize) {
        let it = &mut self.edges[edge];
        let Some(due_ms) = it.tokens.due_ms() else {
            return;
        };
        let at_us = it.clock.real_us(due_ms).max(self.now_us + MS);
        if at_us < it.reports_at_us {
            it.reports_at_us = at_us;
            self.after(at_us - self.now_us, Event::Reports { edge });
        }
    }

    fn reports(&mut self, edge: usize) {
        let now_ms = self.edge_ms(edge);
        let it = &mut self.edges[edge];
        if it.reports_at_us > self.now_us {
            return;
        }
        it.reports_at_us = u64::MAX;
        let (node, life) = (it.owner, it.life);
        for report in it.tokens.reports(now_ms) {
            self.send(&Event::Report {
                node,
                edge: life,
                report,
            });
        }
        self.plan_reports(edge);
    }

    fn granted(&mut self, life: EdgeId, mut grant: Grant) {
        let Some(edge) = self.edges.iter().position(|edge| edge.life == life) else {
            return;
        };
        if self.edges[edge].paused_until_us > self.now_us {
            let pause_us = self.edges[edge].paused_until_us - self.now_us;
            return self.after(pause_us, Event::Grant { edge: life, grant });
        }
        let now_ms = self.edge_ms(edge);
        match self.plan.without {
            Some(Rule::FromSent) => grant.sent_ms = now_ms,
            Some(Rule::Boundary) => grant.opens_ms = 0,
            _ => {}
        }
        if self.edges[edge].tokens.granted(&grant, now_ms) {
            for request in mem::take(&mut self.edges[edge].waiting) {
                self.again(edge, request);
            }
        }
        self.plan_reports(edge);
    }
}

/// The nodes and their replicated state.
impl World {
    fn tenure(&self, node: usize) -> Option<u64> {
        self.nodes[node].books.as_ref().map(|(epoch, _)| *epoch)
    }

    fn book(&mut self, node: usize, input: Input) {
        let it = &mut self.nodes[node];
        let (clock, now_ms) = (it.clock, it.clock.ms(self.now_us));
        let is_cut_off = it.cut_off_until_us > self.now_us;
        let Some((epoch, books)) = &mut it.books else {
            return;
        };
        let epoch = *epoch;
        for effect in books.handle(input, now_ms) {
            match effect {
                Effect::Grant(edge, grant) => {
                    self.see(node, &grant, now_ms);
                    self.send(&Event::Grant { edge, grant });
                }
                Effect::Reserve(mark) if self.plan.without == Some(Rule::Reserve) => {
                    self.after(0, Event::Committed { node, epoch, mark });
                }
                Effect::Reserve(mark) => {
                    let row = Row {
                        mark,
                        opens_us: clock.real_us(now_ms + mark.opens_ms),
                        ends_us: clock.real_us(now_ms + mark.remaining_ms),
                    };
                    if !is_cut_off {
                        self.send(&Event::Propose { node, epoch, row });
                    }
                }
            }
        }
    }

    /// Notes the window of a grant.
    fn see(&mut self, node: usize, grant: &Grant, now_ms: u64) {
        let Node {
            books: Some((_, books)),
            clock,
            ..
        } = &self.nodes[node]
        else {
            return;
        };
        if grant.granted == 0 {
            return;
        }
        let opens_ms = now_ms + grant.opens_ms;
        let statement = books.statement(COUNTER, opens_ms);
        let number = statement
            .expect("a granted window is in the books")
            .line
            .window;
        let opens_us = match grant.opens_ms {
            0 => self.now_us,
            _ => clock.real_us(opens_ms),
        };
        let ends_us = clock.real_us(now_ms + grant.remaining_ms);
        let window = match self.state.rows.get(&number) {
            // Later owners know its times less exactly.
            Some(row) => Window {
                opens_us: row.opens_us,
                ends_us: row.ends_us,
            },
            None => Window { opens_us, ends_us },
        };
        self.oracle.saw(number, window);
    }

    fn propose(&mut self, node: usize, epoch: u64, row: Row) {
        if (self.state.owner, self.state.epoch) != (node, epoch) {
            return;
        }
        let known = self.state.rows.entry(row.mark.window).or_insert(row);
        known.mark.up_to = known.mark.up_to.max(row.mark.up_to);
        self.send(&Event::Committed {
            node,
            epoch,
            mark: row.mark,
        });
    }

    fn ask_state(&mut self, node: usize) {
        self.after(200 * MS, Event::Ask { node });
        let at_ms = self.nodes[node].clock.ms(self.now_us);
        if let Some(epoch) = self.tenure(node)
            && self.now_us >= self.nodes[node].cut_off_until_us
        {
            self.send(&Event::Confirm { node, epoch, at_ms });
        }
    }

    fn new_owner(&mut self) {
        let owner = self.random.within(0, 2) as usize;
        if owner != self.state.owner {
            if self.random.chance(50) {
                self.hand_over();
            }
            self.change_owner(owner);
        }
    }

    /// Lets the owner close its shard and store exact marks, if it has learned that it is the owner.
    fn hand_over(&mut self) {
        let (node, epoch) = (&mut self.nodes[self.state.owner], self.state.epoch);
        let Some((_, books)) = node.books.take_if(|(of, _)| *of == epoch) else {
            return;
        };
        for (mark, handover) in books.hand_over(node.clock.ms(self.now_us)) {
            if let Some(row) = self.state.rows.get_mut(&mark.window) {
                row.mark.up_to = mark.up_to;
                self.state
                    .handovers
                    .insert((epoch + 1, mark.window), handover);
            }
        }
    }

    /// Gives the shard to another node; all learn it after a while.
    pub(crate) fn change_owner(&mut self, owner: usize) {
        self.state.owner = owner;
        self.state.epoch += 1;
        let epoch = self.state.epoch;
        let rows: Vec<_> = self.state.rows.values().copied().collect();
        for node in 0..self.nodes.len() {
            let late_ms = self.random.pick(&[20, 300, 3000]);
            let delay_us = self.random.within(0, late_ms * MS);
            let rows = rows.clone();
            self.after(
                delay_us,
                Event::Learn {
                    node,
                    owner,
                    epoch,
                    rows,
                },
            );
        }
        for edge in 0..self.edges.len() {
            let delay_us = self.random.within(0, 500 * MS);
            self.after(delay_us, Event::Follow { edge, owner });
        }
    }

    fn learn(&mut self, node: usize, owner: usize, epoch: u64, rows: &[Row]) {
        // Entries of the log come in order.
        if self.tenure(node).is_some_and(|known| known > epoch) {
            return;
        }
        let error_us = self.random.within(0, 2 * (MARGIN_MS - 5) * MS);
        let it = &mut self.nodes[node];
        it.books = None;
        if node != owner {
            return;
        }
        let from_now_ms =
            |at_us: u64| (at_us + error_us).saturating_sub(self.now_us + (MARGIN_MS - 5) * MS) / MS;
        let marks = rows
            .iter()
            .filter(|_| self.plan.without != Some(Rule::Marks))
            .filter(|row| row.ends_us + 2 * MARGIN_MS * MS > self.now_us)
            .map(|row| Mark {
                opens_ms: from_now_ms(row.opens_us),
                remaining_ms: from_now_ms(row.ends_us),
                ..row.mark
            });
        let tenure = Tenure {
            epoch,
            is_inherited: epoch > 0 && self.plan.without != Some(Rule::Quiet),
            margin_ms: MARGIN_MS,
        };
        let now_ms = it.clock.ms(self.now_us);
        let mut books = Books::new(tenure, Bounds::default(), marks, now_ms);
        for ((_, row), handover) in self.state.handovers.range((epoch, 0)..(epoch + 1, 0)) {
            books.resume((COUNTER, *row), handover, now_ms);
        }
        it.books = Some((epoch, books));
    }

    fn misfortune(&mut self) {
        let pause_ms = self.random.within(0, 2 * self.plan.misfortune_ms);
        self.after(pause_ms * MS, Event::Misfortune);
        let time_us = self.random.within(1, 3000) * MS;
        let until_us = self.now_us + time_us;
        let node = self.random.within(0, 2) as usize;
        let edge = self.random.within(0, self.edges.len() as u64 - 1) as usize;
        match self.random.within(0, 7) {
            0 | 1 => self.new_owner(),
            2 => {
                // Killed; the others notice and choose another owner.
                self.nodes[self.state.owner].books = None;
                self.after(time_us / 3, Event::NewOwner);
            }
            3 => self.nodes[node].paused_until_us = until_us,
            4 => {
                self.nodes[self.state.owner].cut_off_until_us = until_us;
                self.after(time_us / 3, Event::NewOwner);
            }
            5 => self.edges[edge].paused_until_us = self.now_us + time_us / 10,
            6 => {
                let life = EdgeId(self.edges[edge].life.0 + 1000);
                let it = &mut self.edges[edge];
                (it.tokens, it.life) = (Tokens::new(ROOM), life);
                it.waiting.clear();
                it.reports_at_us = u64::MAX;
            }
            _ => {
                self.limit = self.random.within(1, 2 * self.plan.limit);
                self.oracle.limits.push((self.now_us, self.limit));
            }
        }
    }
}
