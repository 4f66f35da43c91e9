//! The books of the shards that this node owns, each behind a lock of its own. Nothing waits while one is held.

use std::collections::HashMap;

use bytes::Bytes;
use parking_lot::Mutex;
use tidegate_quota::{
    CounterId, EdgeId, Grant, GroupId, Report, TenantId,
    owner::{Books, Bounds, Effect, Input, Line, Mark, Statement, Tenure},
    shard::Shard,
};
use tidegate_state::{QuotaMark, QuotaOwnersRecord};
use tidegate_telemetry::clock::now_ms;

use crate::{clock::Clock, confirmation::Confirmed, handover};

/// The most by which the clocks of two owners may differ, in milliseconds: `naming` keeps those out that are more than half
/// of it from the leader's.
pub(crate) const MARGIN_MS: u64 = 1000;
/// Counters of one shard: 4 million of all, half of them for one environment, half of these for one API. A node that owns all
/// needs 2 GB for so many.
const BOUNDS: Bounds = Bounds {
    counters_max: 1024,
    tenant_counters_max: 512,
    group_counters_max: 256,
};
/// Fewest keys at which those of ended windows are looked for.
const KEYS_SWEEP_MIN: usize = 32;

/// All shards; those of other nodes are empty places.
#[derive(Debug)]
pub(crate) struct Shelf {
    places: Box<[Mutex<Option<Place>>]>,
    clock: Clock,
}

/// One shard in the care of this node.
#[derive(Debug)]
struct Place {
    books: Books,
    /// Number of the change of owners that brought the shard.
    since: u64,
    /// Number of the newest change, which left it here.
    epoch: u64,
    keys: Keys,
}

/// A mark that must be durable before tokens flow.
#[derive(Debug, Clone)]
pub(crate) struct Reservation {
    pub(crate) mark: Mark,
    /// The same for the replicated state.
    pub(crate) row: QuotaMark,
    /// Change of owners that brought the shard: the books of another tenure do not want it.
    since: u64,
}

/// What came of an input.
#[derive(Debug, Default)]
pub(crate) struct Outcome {
    pub(crate) grants: Vec<(EdgeId, Grant)>,
    pub(crate) reservations: Vec<Reservation>,
}

impl Shelf {
    pub(crate) fn new(clock: Clock) -> Self {
        Self {
            places: Shard::all().map(|_| Mutex::default()).collect(),
            clock,
        }
    }

    fn place(&self, counter: CounterId) -> &Mutex<Option<Place>> {
        // A shard's index is below their number, which is the length.
        &self.places[Shard::of(counter).index()]
    }

    /// Books what an edge reports. Nothing comes of it if another node owns the counter.
    pub(crate) fn report(
        &self,
        edge: EdgeId,
        report: Report,
        key: &str,
        confirmed: Option<Confirmed>,
        outcome: &mut Outcome,
    ) {
        let now_ms = self.clock.now_ms();
        let mut place = self.place(report.counter).lock();
        let Some(place) = place.as_mut() else {
            return;
        };
        if let Some(Confirmed { epoch, at_ms }) = confirmed
            && epoch == place.epoch
        {
            place.books.handle(Input::Confirmed { at_ms }, now_ms);
        }
        let effects = place.books.handle(Input::Report(edge, report), now_ms);
        if !key.is_empty() && !effects.is_empty() {
            place.keys.learn(report.counter, key, &place.books, now_ms);
        }
        outcome.add(effects, place.since);
    }

    /// Books that a mark is durable, or that there is no room for it, and gives the tokens that waited for that.
    pub(crate) fn reserved(
        &self,
        reservation: &Reservation,
        has_room: bool,
        outcome: &mut Outcome,
    ) {
        let mark = reservation.mark;
        let input = match has_room {
            true => Input::Reserved(mark),
            false => Input::Unreserved(mark),
        };
        let now_ms = self.clock.now_ms();
        let mut place = self.place(mark.counter).lock();
        if let Some(place) = place.as_mut().filter(|it| it.since == reservation.since) {
            let effects = place.books.handle(input, now_ms);
            outcome.add(effects, place.since);
        }
    }

    /// The epoch in which this node may write the mark; `None` if the books that asked for it are closed.
    pub(crate) fn epoch_for(&self, reservation: &Reservation) -> Option<u64> {
        let place = self.place(reservation.mark.counter).lock();
        let place = place.as_ref().filter(|it| it.since == reservation.since)?;
        Some(place.epoch)
    }

    /// Closes the books of shards that are others' now and returns the shards that are new here, whose books
    /// [`Shelf::open`] opens.
    ///
    /// With `is_next`, no change was missed since the last call: what was and is this node's has been so all the time.
    pub(crate) fn follow(
        &self,
        owners: &QuotaOwnersRecord,
        node_id: u64,
        life: u64,
        is_next: bool,
    ) -> Vec<Shard> {
        let nodes: Vec<u64> = owners.owners.iter().map(|owner| owner.node_id).collect();
        let is_owner = owners
            .owners
            .iter()
            .any(|owner| (owner.node_id, owner.life) == (node_id, life));
        let mut gained = Vec::new();
        for (shard, place) in Shard::all().zip(&self.places) {
            let is_own = is_owner && shard.owner(&nodes) == Some(node_id);
            let mut place = place.lock();
            match place.as_mut() {
                Some(kept) if is_own && is_next => kept.epoch = owners.epoch,
                Some(_) | None => {
                    *place = None;
                    if is_own {
                        gained.push(shard);
                    }
                }
            }
        }
        gained
    }

    /// Opens the books of a shard with the marks that earlier owners left.
    pub(crate) fn open(&self, shard: Shard, epoch: u64, marks: &[QuotaMark]) {
        let wall_ms = now_ms();
        let inherited = marks.iter().filter_map(|row| {
            Some(Mark {
                counter: counter_of(&row.counter)?,
                tenant: TenantId(row.tenant),
                group: GroupId(row.group),
                window: row.window,
                up_to: row.up_to,
                opens_ms: row.opens_ms.saturating_sub(wall_ms),
                remaining_ms: row.ends_ms.saturating_sub(wall_ms),
            })
        });
        let tenure = Tenure {
            epoch,
            is_inherited: epoch > 1,
            margin_ms: MARGIN_MS,
        };
        let now_ms = self.clock.now_ms();
        let (mut books, mut keys) = (
            Books::new(tenure, BOUNDS, inherited, now_ms),
            Keys::default(),
        );
        for row in marks {
            let (Some(counter), Some(record)) = (counter_of(&row.counter), &row.handover) else {
                continue;
            };
            if let Some(handover) = handover::from_record(record, epoch) {
                books.resume(counter, row.window, &handover, now_ms);
            }
            if !record.key.is_empty() {
                keys.learn(counter, &record.key, &books, now_ms);
            }
        }
        let place = Place {
            books,
            since: epoch,
            epoch,
            keys,
        };
        *self.places[shard.index()].lock() = Some(place);
    }

    /// Whether a shard is open here, and `epoch` is the newest that it knows.
    pub(crate) fn owns(&self, shard: Shard, epoch: u64) -> bool {
        let place = self.places[shard.index()].lock();
        place.as_ref().is_some_and(|place| place.epoch == epoch)
    }

    /// Closes shards that are open in `epoch`, and returns their exact marks.
    pub(crate) fn close(&self, shards: &[Shard], epoch: u64) -> Vec<QuotaMark> {
        let mut marks = Vec::new();
        for shard in shards {
            let place = self.places[shard.index()]
                .lock()
                .take_if(|it| it.epoch == epoch);
            let Some(Place { books, keys, .. }) = place else {
                continue;
            };
            for (mark, handover) in books.hand_over(self.clock.now_ms()) {
                marks.push(QuotaMark {
                    handover: handover::to_record(&handover, epoch, keys.get(mark.counter)),
                    ..row(&mark)
                });
            }
        }
        marks
    }

    /// The marks that a reset of a counter needs, and the epoch to write them in; `None` if another node owns it.
    pub(crate) fn zero_marks(&self, counter: CounterId) -> Option<(u64, Vec<QuotaMark>)> {
        let place = self.place(counter).lock();
        let place = place.as_ref()?;
        let marks = place.books.zero_marks(counter, self.clock.now_ms());
        Some((place.epoch, marks.iter().map(row).collect()))
    }

    /// Sets a counter to zero, once [`Shelf::zero_marks`] are durable.
    pub(crate) fn reset(&self, counter: CounterId) {
        if let Some(place) = self.place(counter).lock().as_mut() {
            place.books.reset(counter);
        }
    }

    /// How many shards this node owns.
    pub(crate) fn shards(&self) -> u64 {
        self.places
            .iter()
            .map(|place| u64::from(place.lock().is_some()))
            .sum()
    }

    /// Visits every counter with a running window, with its key.
    pub(crate) fn for_each(&self, mut visit: impl FnMut(&Line, &str)) {
        for place in &self.places {
            let place = place.lock();
            let Some(place) = place.as_ref() else {
                continue;
            };
            for line in place.books.lines(self.clock.now_ms()) {
                visit(&line, place.keys.get(line.counter));
            }
        }
    }

    /// Describes one counter of a tenant; `None` if this node does not own it or no window runs.
    pub(crate) fn statement(
        &self,
        tenant: TenantId,
        counter: CounterId,
    ) -> Option<(Statement, String)> {
        let place = self.place(counter).lock();
        let place = place.as_ref()?;
        let statement = place.books.statement(counter, self.clock.now_ms());
        // The ids of other tenants are known to some.
        let statement = statement.filter(|statement| statement.line.tenant == tenant)?;
        Some((statement, place.keys.get(counter).to_owned()))
    }
}

impl Outcome {
    fn add(&mut self, effects: Vec<Effect>, since: u64) {
        for effect in effects {
            match effect {
                Effect::Grant(edge, grant) => self.grants.push((edge, grant)),
                Effect::Reserve(mark) => self.reservations.push(Reservation {
                    mark,
                    row: row(&mark),
                    since,
                }),
            }
        }
    }
}

/// The mark with times that mean the same on other nodes.
fn row(mark: &Mark) -> QuotaMark {
    let wall_ms = now_ms();
    QuotaMark {
        counter: Bytes::copy_from_slice(&mark.counter.0.to_be_bytes()),
        window: mark.window,
        tenant: mark.tenant.0,
        up_to: mark.up_to,
        opens_ms: wall_ms.saturating_add(mark.opens_ms),
        ends_ms: wall_ms.saturating_add(mark.remaining_ms),
        group: mark.group.0,
        handover: None,
    }
}

/// The counter of a row; rows have 16 bytes for it.
pub(crate) fn counter_of(bytes: &[u8]) -> Option<CounterId> {
    let bytes = bytes.try_into().ok()?;
    Some(CounterId(u128::from_be_bytes(bytes)))
}

/// What operators call the counters of one shard.
#[derive(Debug, Default)]
struct Keys {
    known: HashMap<CounterId, Box<str>>,
    sweep_at: usize,
}

impl Keys {
    fn get(&self, counter: CounterId) -> &str {
        self.known.get(&counter).map_or("", |key| &**key)
    }

    /// Takes a key; forgets those of ended windows each time they have doubled.
    fn learn(&mut self, counter: CounterId, key: &str, books: &Books, now_ms: u64) {
        if self.known.contains_key(&counter) {
            return;
        }
        if self.known.len() >= self.sweep_at.max(KEYS_SWEEP_MIN) {
            self.known
                .retain(|counter, _| books.statement(*counter, now_ms).is_some());
            self.sweep_at = self.known.len() * 2;
        }
        self.known.insert(counter, key.into());
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_counter_is_described_to_its_tenant_only() {
        let shelf = Shelf::new(Clock::start());
        let (counter, tenant) = (CounterId(7), TenantId(1));
        shelf.open(Shard::of(counter), 1, &[]);
        let report = Report {
            counter,
            tenant,
            group: GroupId(1),
            account: 1,
            window: 0,
            sent_ms: 1,
            limit: 10,
            length_ms: 60_000,
            used: 0,
            returned: 0,
            needed: 1,
            wanted: 1,
        };
        let mut outcome = Outcome::default();
        shelf.report(EdgeId(1), report, "key", None, &mut outcome);
        assert_eq!(outcome.reservations.len(), 1);
        let (statement, key) = shelf.statement(tenant, counter).unwrap();
        assert_eq!((statement.line.limit, &*key), (10, "key"));
        assert!(shelf.statement(TenantId(2), counter).is_none());
    }
}
