//! Applies one transaction to a state.

use crate::{
    Event, Precondition, ReadError, Reply, ResourceKind, StateReader, Txn, Write,
    bounds::Bounds,
    event_log, idempotency, key, level, op,
    query::decode_stored,
    rejection::{ApplyError, OpError, Rejection, code},
    txn_overlay::TxnOverlay,
};

/// Result of applying a transaction. Commit `writes` together with the applied index.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Applied {
    /// Changes of the state, each key once, ordered by table and key.
    pub writes: Vec<Write>,
    /// The reply to the proposer.
    pub reply: Reply,
    /// The resulting events, in order; empty unless the reply is a first `Done`.
    pub events: Vec<Event>,
}

/// Maximum operations per transaction, and likewise preconditions.
const PARTS_MAX: usize = 4096;

/// Applies the transaction at log `index`.
///
/// Pure: the same state, index and transaction give the same result on every node. A conflict or
/// rejection writes only the idempotency record. A duplicate writes nothing and returns the
/// original reply.
///
/// # Errors
/// Only when the replica must stop: its state is unreadable, or the transaction is from a newer
/// release.
pub fn apply(reader: &dyn StateReader, index: u64, txn: &Txn) -> Result<Applied, ApplyError> {
    apply_within(reader, index, txn, &Bounds::REPLICATED)
}

pub(crate) fn apply_within(
    reader: &dyn StateReader,
    index: u64,
    txn: &Txn,
    bounds: &Bounds,
) -> Result<Applied, ApplyError> {
    level::check_release(txn.min_level)?;
    if let Some(reply) = idempotency::recall(reader, txn)? {
        return Ok(Applied {
            writes: Vec::new(),
            reply,
            events: Vec::new(),
        });
    }
    let (mut overlay, reply) = match attempt(reader, index, txn, bounds)? {
        Attempt::Done(overlay) => {
            let numbers = overlay.numbers.clone();
            (
                overlay,
                Reply::Done {
                    revision: index,
                    numbers,
                    duplicate: false,
                    response: txn.response.clone(),
                },
            )
        }
        Attempt::Rejected(reply) => (TxnOverlay::new(reader, index, txn, bounds), reply),
    };
    event_log::record(&mut overlay)?;
    idempotency::store(&mut overlay, txn, &reply)?;
    let (writes, events) = overlay.into_parts();
    Ok(Applied {
        writes,
        reply,
        events,
    })
}

enum Attempt<'a> {
    Done(TxnOverlay<'a>),
    Rejected(Reply),
}

fn attempt<'a>(
    reader: &'a dyn StateReader,
    index: u64,
    txn: &'a Txn,
    bounds: &'a Bounds,
) -> Result<Attempt<'a>, ApplyError> {
    if txn.ops.len() > PARTS_MAX || txn.preconditions.len() > PARTS_MAX {
        let message = format!("more than {PARTS_MAX} operations or preconditions");
        let (code, path) = (code::LIMIT.to_owned(), "ops".to_owned());
        return Ok(Attempt::Rejected(Reply::Rejected {
            code,
            message,
            path,
        }));
    }
    for precondition in &txn.preconditions {
        let actual = revision_of(reader, precondition)?;
        if actual != precondition.revision {
            return Ok(Attempt::Rejected(Reply::Conflict {
                kind: precondition.kind,
                environment: precondition.environment.clone(),
                id: precondition.id.clone(),
                expected: precondition.revision,
                actual,
            }));
        }
    }
    let mut overlay = TxnOverlay::new(reader, index, txn, bounds);
    for (position, op) in txn.ops.iter().enumerate() {
        let outcome =
            op::check_cluster(overlay.state(), op).and_then(|()| op::run(&mut overlay, op));
        match outcome {
            Ok(()) => {}
            Err(OpError::Fatal(error)) => return Err(error),
            Err(OpError::Rejected(rejection)) => {
                return Ok(Attempt::Rejected(rejected(position, rejection)));
            }
        }
    }
    Ok(Attempt::Done(overlay))
}

fn revision_of(reader: &dyn StateReader, precondition: &Precondition) -> Result<u64, ReadError> {
    let Precondition {
        kind,
        environment,
        id,
        ..
    } = precondition;
    // An environment may be named in either field.
    let id = if *kind == ResourceKind::Environment && id.is_empty() {
        environment.as_str()
    } else {
        id
    };
    let Some((table, key)) = key::locate(*kind, environment, id) else {
        return Ok(0);
    };
    match reader.get(table, &key)? {
        Some(bytes) => Ok(decode_stored(table, &bytes)?.revision),
        None => Ok(0),
    }
}

fn rejected(position: usize, rejection: Rejection) -> Reply {
    let Rejection {
        code,
        message,
        field,
    } = rejection;
    let path = match field.as_str() {
        "" => format!("ops[{position}]"),
        field => format!("ops[{position}].{field}"),
    };
    Reply::Rejected {
        code: code.to_owned(),
        message,
        path,
    }
}
