//! Backpressure for work that must not be rejected.

use std::time::Duration;

use tidegate_net::Backoff;
use tidegate_policy::{
    Services,
    budget::{Permit, Resource},
};

/// The delays between attempts to get a share. Waiters poll, so that releasing a permit costs a request no wake-up.
pub const SHARE_BACKOFF: Backoff =
    Backoff::new(Duration::from_millis(2), Duration::from_millis(500)).with_jitter(0.5, 1.0);

/// Waits until an API may hold `bytes` more. A wait counts as one rejection.
///
/// More than half of the total might never fit, and counts as half. Such buffers thus pass one at a time.
pub async fn wait_for_memory(services: &Services, bytes: usize) -> Permit {
    let Services {
        shares, budgets, ..
    } = services;
    let bytes = bytes.min(budgets.total(Resource::Memory) / 2);
    let (mut acquired, mut backoff) = (shares.acquire(Resource::Memory, bytes).ok(), SHARE_BACKOFF);
    loop {
        if let Some(permit) = acquired {
            return permit;
        }
        // Boxed, because idle connections hold this future.
        Box::pin(tokio::time::sleep(backoff.next_delay())).await;
        acquired = shares.try_acquire(Resource::Memory, bytes);
    }
}
