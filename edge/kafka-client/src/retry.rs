//! Retries with backoff.

use std::time::Duration;

use tokio::time::{Instant, sleep};

use crate::ClientError;

const BACKOFF_MIN: Duration = Duration::from_millis(50);
const BACKOFF_MAX: Duration = Duration::from_secs(1);

/// Returns the pause before the next attempt of something that has been failing for this long.
pub(crate) fn backoff(failing: Duration) -> Duration {
    // With jitter, because all consumers of a broker fail together.
    (failing / 2)
        .clamp(BACKOFF_MIN, BACKOFF_MAX)
        .mul_f32(rand::random_range(0.8..1.2))
}

/// Repeats `attempt` while its error `is_retriable`, for `limit` after the first failure.
pub(crate) async fn retry<T>(
    limit: Duration,
    is_retriable: impl Fn(&ClientError) -> bool,
    mut attempt: impl AsyncFnMut() -> Result<T, ClientError>,
) -> Result<T, ClientError> {
    let mut first_failure = None;
    loop {
        let result = attempt().await;
        let failing = first_failure.get_or_insert_with(Instant::now).elapsed();
        match result {
            Err(error) if is_retriable(&error) && failing < limit => sleep(backoff(failing)).await,
            result => return result,
        }
    }
}
