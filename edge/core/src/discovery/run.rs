//! Discovery task of one group: queries, publishes, backs off.

use std::{cell::Cell, rc::Rc, sync::Arc};

use tokio::time::{Instant, timeout};

use super::{
    DiscoveryHandle, Instance,
    provider::{BACKOFF, DiscoveryError, FIRST_QUERY_TIMEOUT, Provider, QUERY_INTERVAL_MIN},
    state::Change,
};
use crate::causes::error_chain;

/// Watches the source of `discovery` until dropped. Sets `changed` when the endpoints change.
pub(crate) async fn run(
    discovery: Arc<dyn DiscoveryHandle>,
    api: String,
    group: String,
    mut provider: Box<dyn Provider>,
    changed: Rc<Cell<bool>>,
) {
    let kind = discovery.source().kind();
    let mut backoff = BACKOFF;
    let mut started = Instant::now();
    let mut result = first_query(&mut *provider, &*discovery).await;
    loop {
        match result {
            Ok(instances) => {
                let was_failing = backoff.failures() > 0;
                backoff.reset();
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
            }
            Err(error) => {
                // The source has responded, and other pods may get the last known addresses.
                if matches!(
                    error,
                    DiscoveryError::UnknownPort(_) | DiscoveryError::UnknownTargetPort(_)
                ) && discovery.publish(Vec::new()).is_changed
                {
                    changed.set(true);
                }
                let (cause, failures) = (describe(&*discovery, &error), backoff.failures());
                if failures == 0 {
                    tracing::warn!(api, group, kind, cause, "discovery failed");
                } else {
                    tracing::debug!(api, group, kind, cause, failures, "discovery failed again");
                }
                discovery.record_failure(cause);
                let delay = backoff.next_delay();
                if provider.needs_backoff() {
                    tokio::time::sleep(delay).await;
                }
            }
        }
        tokio::time::sleep_until(started + QUERY_INTERVAL_MIN).await;
        started = Instant::now();
        result = provider.next().await;
    }
}

fn describe(discovery: &dyn DiscoveryHandle, error: &DiscoveryError) -> String {
    format!("{}: {}", discovery.source().address(), error_chain(error))
}

/// Reports a silent source long before the query times out, which may take minutes.
async fn first_query(
    provider: &mut dyn Provider,
    discovery: &dyn DiscoveryHandle,
) -> Result<Vec<Instance>, DiscoveryError> {
    let mut query = provider.next();
    if let Ok(result) = timeout(FIRST_QUERY_TIMEOUT, &mut query).await {
        return result;
    }
    discovery.record_failure(describe(discovery, &DiscoveryError::Timeout));
    query.await
}
