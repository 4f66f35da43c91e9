//! Discovery task of one group: queries, publishes, backs off.

use std::{cell::Cell, rc::Rc, sync::Arc, time::Duration};

use rand::Rng as _;
use tidegate_edge_transport::upstream::UpstreamPools;
use tokio::time::Instant;

use super::{
    DiscoveryHandle,
    state::{Change, error_chain},
};

/// Minimum interval between queries, for sources that change constantly.
const QUERY_INTERVAL_MIN: Duration = Duration::from_millis(100);

/// Backoff after the first failure; it doubles with each further one.
const BACKOFF_MIN: Duration = Duration::from_millis(500);

/// Maximum backoff: a source that recovers is noticed within this time.
const BACKOFF_MAX: Duration = Duration::from_secs(30);

/// Watches the source of `discovery` until dropped. Sets `changed` when the endpoints change.
pub(crate) async fn run(
    discovery: Arc<dyn DiscoveryHandle>,
    api: String,
    group: String,
    pools: UpstreamPools,
    changed: Rc<Cell<bool>>,
) {
    let mut provider = discovery.source().provider(&pools);
    let kind = discovery.source().kind();
    let mut failures = 0_u32;
    loop {
        let started = Instant::now();
        match provider.next().await {
            Ok(instances) => {
                let was_failing = failures > 0;
                failures = 0;
                let Change {
                    added,
                    removed,
                    is_changed,
                    omitted,
                } = discovery.publish(instances);
                if is_changed || was_failing {
                    tracing::info!(api, group, kind, added, removed, "endpoints discovered");
                }
                if omitted > 0 && is_changed {
                    tracing::warn!(
                        api,
                        group,
                        kind,
                        omitted,
                        "some discovered endpoints were omitted"
                    );
                }
                if is_changed {
                    changed.set(true);
                }
                tokio::time::sleep_until(started + QUERY_INTERVAL_MIN).await;
            }
            Err(error) => {
                let cause = error_chain(&error);
                if failures == 0 {
                    tracing::warn!(api, group, kind, cause, "discovery failed");
                } else {
                    tracing::debug!(api, group, kind, cause, failures, "discovery failed again");
                }
                discovery.record_failure(cause);
                tokio::time::sleep(backoff(failures, rand::rng().random())).await;
                failures = failures.saturating_add(1);
            }
        }
    }
}

/// Returns the backoff after failure number `failures`. `jitter` spreads it over its upper half, so
/// that edges that lost a source together do not retry together.
fn backoff(failures: u32, jitter: f64) -> Duration {
    let full = BACKOFF_MIN.saturating_mul(1 << failures.min(10));
    full.min(BACKOFF_MAX)
        .mul_f64(0.5 + jitter.clamp(0.0, 1.0) / 2.0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn backoff_is_capped_and_jittered() {
        for (failures, min, max) in [
            (0, 250, 500),
            (1, 500, 1000),
            (5, 8000, 16_000),
            (6, 15_000, 30_000),
            (u32::MAX, 15_000, 30_000),
        ] {
            assert_eq!(backoff(failures, 0.0), Duration::from_millis(min));
            assert_eq!(backoff(failures, 1.0), Duration::from_millis(max));
        }
    }
}
