//! Linearizability of registers: every operation takes effect at one moment between its call and its return.
//!
//! An operation whose outcome is unknown may take effect at any moment after its call, or never: it
//! stays open until the end of the history.

#![expect(clippy::needless_pass_by_value, reason = "a call returns once")]

use std::collections::BTreeMap;

use parking_lot::Mutex;
use todc_utils::{Action, History as Actions, Specification, WGLChecker};

/// One operation on one register, with its outcome. Every written value is written once.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Operation {
    /// Saw this value.
    Read(Option<u64>),
    /// Replaced whatever was there.
    Write(u64),
    /// Was to replace one value by another.
    Swap {
        /// The value that had to be there.
        expected: Option<u64>,
        /// The value to be put in its place.
        value: u64,
        /// Whether it was there, if that is known.
        done: Option<bool>,
    },
}

struct Register;

impl Specification for Register {
    type State = Option<u64>;
    type Operation = Operation;

    fn init() -> Self::State {
        None
    }

    fn apply(operation: &Operation, state: &Self::State) -> (bool, Self::State) {
        match *operation {
            Operation::Read(seen) => (seen == *state, *state),
            Operation::Write(value) => (true, Some(value)),
            Operation::Swap {
                expected,
                value,
                done,
            } => {
                let holds = expected == *state;
                let after = if holds { Some(value) } else { *state };
                (done.is_none_or(|done| done == holds), after)
            }
        }
    }
}

/// Handle of a pending call.
#[derive(Debug)]
#[must_use = "a call that never returns has an unknown outcome"]
pub struct Call {
    key: String,
    number: usize,
}

#[derive(Debug, Clone)]
struct Record {
    operation: Operation,
    called: u64,
    /// `None` while the outcome is unknown.
    returned: Option<u64>,
}

/// Operations of all clients on all registers.
#[derive(Debug, Default)]
pub struct History {
    inner: Mutex<Inner>,
}

#[derive(Debug, Default)]
struct Inner {
    clock: u64,
    registers: BTreeMap<String, Vec<Option<Record>>>,
}

impl Inner {
    fn tick(&mut self) -> u64 {
        self.clock += 1;
        self.clock
    }
}

impl History {
    /// Records the start of an operation.
    pub fn call(&self, key: &str, operation: Operation) -> Call {
        let mut inner = self.inner.lock();
        let called = inner.tick();
        let records = inner.registers.entry(key.to_owned()).or_default();
        let number = records.len();
        records.push(Some(Record {
            operation,
            called,
            returned: None,
        }));
        Call {
            key: key.to_owned(),
            number,
        }
    }

    /// Records that a call returned, with its outcome.
    pub fn returned(&self, call: Call, operation: Operation) {
        let mut inner = self.inner.lock();
        let returned = Some(inner.tick());
        if let Some(Some(record)) = inner.record(&call) {
            record.operation = operation;
            record.returned = returned;
        }
    }

    /// Removes a call that definitely had no effect.
    pub fn forget(&self, call: Call) {
        if let Some(record) = self.inner.lock().record(&call) {
            *record = None;
        }
    }

    /// Records that a call's outcome is unknown.
    pub fn unknown(&self, call: Call) {
        drop(call);
    }

    /// Returns the registers whose history is not linearizable.
    #[must_use]
    pub fn check(&self) -> Vec<String> {
        let inner = self.inner.lock();
        let wrong = inner.registers.iter().filter(|(_, records)| {
            let records: Vec<_> = records.iter().flatten().cloned().collect();
            !is_linearizable(records)
        });
        wrong.map(|(key, _)| key.clone()).collect()
    }
}

impl Inner {
    fn record(&mut self, call: &Call) -> Option<&mut Option<Record>> {
        self.registers.get_mut(&call.key)?.get_mut(call.number)
    }
}

/// Bounds the operations with an unknown outcome, since the search would otherwise try every order
/// of them.
///
/// One whose value was observed happened before the observer returned. One whose value was never
/// observed is dropped, along with every failed swap that it might explain.
fn resolve_unknown(records: Vec<Record>) -> Vec<Record> {
    let (mut settled, open): (Vec<_>, Vec<_>) = records
        .into_iter()
        .partition(|record| record.returned.is_some());
    let mut unseen = u64::MAX;
    // The latest first: a swap that turns out to have happened has seen the value of one before it.
    for mut record in open.into_iter().rev() {
        let value = match record.operation {
            // A read without a response carries no information.
            Operation::Read(_) => continue,
            Operation::Write(value) | Operation::Swap { value, .. } => value,
        };
        let seen = settled.iter().filter(|other| match other.operation {
            Operation::Read(seen) => seen == Some(value),
            Operation::Swap { expected, done, .. } => expected == Some(value) && done == Some(true),
            Operation::Write(_) => false,
        });
        record.returned = seen.filter_map(|other| other.returned).min();
        if record.returned.is_some() {
            if let Operation::Swap { done, .. } = &mut record.operation {
                *done = Some(true);
            }
            settled.push(record);
        } else {
            unseen = unseen.min(record.called);
        }
    }
    settled.retain(|record| {
        let failed = matches!(
            record.operation,
            Operation::Swap {
                done: Some(false),
                ..
            }
        );
        !failed || record.returned < Some(unseen)
    });
    settled
}

fn is_linearizable(records: Vec<Record>) -> bool {
    let records = resolve_unknown(records);
    if records.is_empty() {
        return true;
    }
    let mut actions = Vec::with_capacity(2 * records.len());
    for (process, record) in records.into_iter().enumerate() {
        let returned = record.returned.unwrap_or(u64::MAX);
        let call = Action::Call(record.operation.clone());
        actions.push((record.called, process, call));
        actions.push((returned, process, Action::Response(record.operation)));
    }
    actions.sort_by_key(|(at, process, _)| (*at, *process));
    let actions = actions
        .into_iter()
        .map(|(_, process, action)| (process, action));
    WGLChecker::<Register>::is_linearizable(Actions::from_actions(actions.collect()))
}
