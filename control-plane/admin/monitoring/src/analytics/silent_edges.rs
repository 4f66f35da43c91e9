//! Finds the edges that have served traffic without reporting it.

use tidegate_control_admin_core::{
    AdminError,
    entitlement::{Entitlement, is_revoked},
};
use tidegate_control_analytics::{Analytics, StoreError};
use tidegate_control_distribution::edges::EdgeDirectory;
use tidegate_model::{ErrorCode, tags::fold};
use tidegate_proto::raft::v1::PeerEdge;
use tidegate_state::{EnvironmentId, StateReader, query};
use tidegate_telemetry::clock::now_ms;

use super::{names::gateway_tags, scope::Scope};

const NAMES_MAX: usize = 100;
/// Time for an edge to send its first batch.
const FIRST_REPORT_MS: u64 = 5_000;

/// Returns the edges of `scope` that have not reported at the end of the range: connected ones, and those that were lost
/// during it. An end of 0 is now.
pub(super) async fn find(
    (analytics, directory): (&Analytics, &EdgeDirectory),
    state: &(dyn StateReader + Sync),
    scope: &Scope,
    (from_ms, to_ms): (u64, u64),
) -> Result<Vec<String>, AdminError> {
    // The members of applications see nothing of edges.
    if scope.is_consumer {
        return Ok(Vec::new());
    }
    let end_ms = if to_ms == 0 {
        now_ms()
    } else {
        to_ms.min(now_ms())
    };
    let allows = |list: &[String], value: &String| list.is_empty() || list.contains(value);
    let is_expected = |edge: &PeerEdge| {
        let is_lost =
            !edge.stopping && !edge.rejected && (from_ms..end_ms).contains(&edge.last_seen_ms);
        let has_run = if edge.connected {
            edge.connected_since_ms + FIRST_REPORT_MS <= end_ms
        } else {
            is_lost
        };
        has_run
            && scope
                .environments
                .contains(&EnvironmentId::unchecked(&edge.environment))
            && allows(&scope.filter.edges, &edge.edge_id)
            && allows(&scope.filter.regions, &edge.region)
    };
    let (expected, reporting) = tokio::join!(
        directory.filter_map(|edge| is_expected(edge).then(|| (
            edge.edge_id.clone(),
            edge.environment.clone(),
            edge.tags.clone()
        ))),
        analytics.reporting_edges(scope.environment_texts(), end_ms)
    );
    let (reporting, mut silent) = (reporting.map_err(store_error)?, Vec::new());
    for (edge, environment, tags) in expected
        .into_iter()
        .filter(|(edge, ..)| !reporting.contains(edge))
        .take(NAMES_MAX)
    {
        if !is_revoked(state, &edge)?
            && serves_any(
                state,
                &EnvironmentId::unchecked(&environment),
                &scope.filter.apis,
                &tags,
            )?
        {
            silent.push(edge);
        }
    }
    silent.sort();
    Ok(silent)
}

/// Returns whether an edge with `tags` receives one of `apis`. An empty list is all APIs.
fn serves_any(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    apis: &[String],
    tags: &[String],
) -> Result<bool, AdminError> {
    for api in apis {
        let gateway = gateway_tags(state, environment, api)?;
        if gateway.is_some_and(|own| tags.iter().any(|tag| own.contains(&fold(tag)))) {
            return Ok(true);
        }
        let live = query::live(state, environment, "api", api)?;
        if live.is_some_and(|live| Entitlement::new(environment, live.value).includes_tags(tags)) {
            return Ok(true);
        }
    }
    Ok(apis.is_empty())
}

pub(super) fn store_error(error: StoreError) -> AdminError {
    match error {
        StoreError::TooExpensive => {
            AdminError::precondition(ErrorCode::QueryTooExpensive, error.to_string())
        }
        error @ (StoreError::Unavailable(_) | StoreError::InvalidBatch(_)) => {
            AdminError::Unreachable {
                code: ErrorCode::AnalyticsUnavailable,
                message: error.to_string(),
            }
        }
    }
}
