//! Lists the transactions that convert the records of earlier releases.
//!
//! Each is atomic, and conditional on what it has read. The list follows from the state alone, so a migration that is
//! interrupted, or that several nodes run at once, ends with the same state. All operations are of the minimum feature
//! level, so nodes of the previous release apply them too.

use tidegate_control_admin_apis::data_migration::{migrate_message_apis, migrate_reviews};
use tidegate_control_admin_core::{AdminError, paging};
use tidegate_control_admin_gateways::migrate_routes;
use tidegate_state::{StateReader, Txn, query};

const ACTOR: &str = "data migration";

/// Returns the next transactions, which are independent of each other. There are none when all records are converted.
pub(crate) fn next_transactions(
    state: &dyn StateReader,
    now_ms: u64,
) -> Result<Vec<Txn>, AdminError> {
    let mut environments = Vec::new();
    paging::for_each(
        |after| query::environments(state, after, query::PAGE_MAX),
        |stored| environments.push(stored.value.id),
    )?;
    let mut transactions = Vec::new();
    for environment in &environments {
        transactions.extend(migrate_message_apis(state, environment)?);
        let mut writes = migrate_reviews(state, environment)?;
        writes.extend(migrate_routes(state, environment)?);
        transactions.extend(writes.into_iter().map(|write| Txn {
            actor: ACTOR.to_owned(),
            time_ms: now_ms,
            preconditions: write.preconditions,
            ops: write.ops,
            ..Txn::default()
        }));
    }
    Ok(transactions)
}
