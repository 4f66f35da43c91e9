//! Queries an edge for the state of its secrets.

use tidegate_control_distribution::edges::{EdgeDirectory, QueryError};
use tidegate_proto::{
    report::v1::SecretReport,
    sync::v1::{SecretsAsk, answer, ask},
};
use tokio::time::Instant;

pub(crate) async fn secret_report(
    directory: &EdgeDirectory,
    node: u64,
    edge_id: &str,
    deadline: Instant,
) -> Result<SecretReport, QueryError> {
    let query = ask::Kind::Secrets(SecretsAsk {});
    match directory.query(node, edge_id, query, deadline).await? {
        answer::Kind::Secrets(report) => Ok(report),
        answer::Kind::Busy(_) => Err(QueryError::Busy),
        _ => Err(QueryError::Unsupported),
    }
}
