//! Whether this node can answer now, which takes a leader that a majority follows: for clients, load balancers and the
//! service manager.

use std::time::Duration;

use axum::{
    Router,
    extract::State,
    response::{IntoResponse as _, Response},
    routing::get,
};
use http::{StatusCode, header};
use tidegate_consensus::{Consensus, ReadError};
use tidegate_control_distribution::sync::Alone;
use tidegate_rest::AdminApi;
use tidegate_telemetry::{service_manager, tasks::Tasks};
use tokio::{sync::watch, time::Instant};
use tokio_util::sync::CancellationToken;
use tonic_health::{
    ServingStatus,
    pb::{
        HealthCheckRequest, health_check_response,
        health_client::HealthClient,
        health_server::{Health, HealthServer},
    },
    server::health_reporter,
};

/// Pause between two looks; each costs the leader one round of heartbeats, whoever else reads.
const INTERVAL: Duration = Duration::from_secs(1);
/// Time a majority gets to answer. Callers that have a choice should not wait for one that is slower.
const PATIENCE: Duration = Duration::from_secs(2);
/// How long a start waits for other nodes. Whoever started this one may have to go on, and start those.
const START_MAX: Duration = Duration::from_secs(30);

/// Makes the service, which follows what this node can do until `drain`.
///
/// The leader that a node knows of says nothing: cut off from the others, it goes on believing in it.
pub(crate) async fn service(
    consensus: &Consensus,
    tasks: &Tasks,
    drain: &CancellationToken,
) -> (HealthServer<impl Health>, Alone) {
    let (reporter, service) = health_reporter();
    reporter
        .set_service_status("", ServingStatus::NotServing)
        .await;
    let (consensus, drain) = (consensus.clone(), drain.clone());
    let (alone_since, alone) = watch::channel(None);
    tasks.spawn("health", async move {
        let begun = Instant::now();
        let mut told = None;
        let follow = async {
            loop {
                let before = consensus.status().applied;
                let confirmed = consensus.read_index(PATIENCE).await;
                let status = match confirmed {
                    Ok(_) => ServingStatus::Serving,
                    Err(_) => ServingStatus::NotServing,
                };
                reporter.set_service_status("", status).await;
                let is_alone = is_alone(&confirmed, consensus.status().applied > before);
                alone_since.send_if_modified(|since| note(since, is_alone));
                if let Some(standing) = standing(&confirmed, begun.elapsed())
                    && told != Some(standing)
                {
                    service_manager::ready(standing);
                    told = Some(standing);
                }
                tokio::time::sleep(INTERVAL).await;
            }
        };
        let _: Option<()> = drain.run_until_cancelled(follow).await;
        reporter
            .set_service_status("", ServingStatus::NotServing)
            .await;
    });
    (service, alone)
}

/// Whether nothing new reaches this node. One that is behind and catches up is not alone: under a load that it cannot keep up
/// with, others cannot either, and its edges would only add to that.
fn is_alone(confirmed: &Result<u64, ReadError>, catches_up: bool) -> bool {
    match confirmed {
        Ok(_) => false,
        Err(ReadError::Timeout) => !catches_up,
        Err(ReadError::NoLeader | ReadError::Shutdown) => true,
    }
}

/// Notes whether this node is alone; true if that is new.
fn note(since: &mut Option<Instant>, is_alone: bool) -> bool {
    let is_new = since.is_some() != is_alone;
    if is_new {
        *since = is_alone.then(Instant::now);
    }
    is_new
}

/// What the service manager is told, once the start is over.
pub(crate) fn standing(
    confirmed: &Result<u64, ReadError>,
    since_start: Duration,
) -> Option<&'static str> {
    match confirmed {
        Ok(_) => Some("serving edges and operators"),
        Err(ReadError::NoLeader) if since_start >= START_MAX => {
            Some("waiting for a majority of the voters")
        }
        // Behind the others: the next node is not to be stopped before this one has caught up.
        Err(ReadError::Timeout | ReadError::NoLeader | ReadError::Shutdown) => None,
    }
}

/// Serves `/health/live` and `/health/ready` to those who speak no gRPC and have no token: load balancers, orchestrators.
pub(crate) fn router(services: AdminApi) -> Router {
    let router = Router::new()
        .route("/health/live", get(|| async { answer(true) }))
        .route("/health/ready", get(ready));
    router.with_state(services)
}

async fn ready(State(services): State<AdminApi>) -> Response {
    let mut health = HealthClient::new(services);
    let checked = health.check(HealthCheckRequest::default()).await;
    let serving = health_check_response::ServingStatus::Serving;
    answer(checked.is_ok_and(|checked| checked.get_ref().status() == serving))
}

/// What edges answer too.
fn answer(is_up: bool) -> Response {
    let (status, body) = match is_up {
        true => (StatusCode::OK, r#"{"status":"UP"}"#),
        false => (StatusCode::SERVICE_UNAVAILABLE, r#"{"status":"DOWN"}"#),
    };
    let content_type = [(header::CONTENT_TYPE, "application/json")];
    (status, content_type, body).into_response()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_start_ends_when_the_node_has_caught_up_or_only_others_are_missing() {
        let is_over = |confirmed, since_start| standing(&confirmed, since_start).is_some();
        assert!(is_over(Ok(7), Duration::ZERO));
        assert!(!is_over(Err(ReadError::NoLeader), Duration::ZERO));
        assert!(is_over(Err(ReadError::NoLeader), START_MAX));
        assert!(!is_over(Err(ReadError::Timeout), START_MAX));
    }

    #[test]
    fn a_node_that_catches_up_keeps_its_edges() {
        assert!(!is_alone(&Ok(7), false));
        assert!(!is_alone(&Err(ReadError::Timeout), true));
        assert!(is_alone(&Err(ReadError::Timeout), false), "it hangs");
        assert!(is_alone(&Err(ReadError::NoLeader), true));
    }
}
