//! Connection rate limits.

use std::time::Duration;

use tidegate_policy::{KafkaMeasure, KafkaRate, Services, UNCOUNTED_PAUSE};
use tokio::time::{sleep, timeout};

/// Maximum wait for a permit before the client must reconnect; shorter than client timeouts.
const WAIT_MAX: Duration = Duration::from_secs(10);
/// Minimum wait, since this clock may differ slightly from the counter's.
const WAIT_MIN: Duration = Duration::from_millis(10);

/// Waits until the connection rate limits admit one more client. Returns false on timeout.
///
/// Only admitted clients are counted. Otherwise a fleet that keeps reconnecting after a restart
/// would lock itself out.
pub(super) async fn wait_for_permit(services: &Services, api: &str, rates: &[KafkaRate]) -> bool {
    let waiting = async {
        let limits = rates.iter();
        for rate in limits.filter(|rate| rate.measure == KafkaMeasure::Connections) {
            while let Some(pause) = retry_after(services, api, rate).await {
                sleep(pause).await;
            }
        }
    };
    timeout(WAIT_MAX, waiting).await.is_ok()
}

/// Tries to take a permit. Returns the time to wait if there is none.
async fn retry_after(services: &Services, api: &str, rate: &KafkaRate) -> Option<Duration> {
    let now_ms = services.time_and_random.now_ms();
    let taken = services.limiter.take(&rate.charge(api, 1, now_ms));
    let decision = taken.result().await;
    if decision.is_allowed {
        return None;
    }
    let pause = decision.status.map_or(UNCOUNTED_PAUSE, |status| {
        Duration::from_millis(status.reset_ms.saturating_sub(now_ms))
    });
    Some(pause.max(WAIT_MIN))
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use tidegate_expression::TimeAndRandom;
    use tidegate_policy::{Mode, Unreachable};
    use tokio::{
        task::{JoinSet, LocalSet},
        time::Instant,
    };

    use super::*;

    #[derive(Debug)]
    struct Clock(Instant);

    impl TimeAndRandom for Clock {
        fn now_ms(&self) -> u64 {
            u64::try_from(self.0.elapsed().as_millis()).unwrap()
        }

        fn nanos(&self) -> u64 {
            0
        }

        fn random(&self) -> u64 {
            0
        }
    }

    #[tokio::test(start_paused = true)]
    async fn connection_burst_is_admitted_at_the_limit_rate() {
        let services = Services::isolated(Arc::new(Clock(Instant::now())));
        let rates = Arc::new([KafkaRate {
            measure: KafkaMeasure::Connections,
            key: "connections".into(),
            per_second: 1,
            mode: Mode::Local,
            unreachable: Unreachable::Open,
        }]);
        let begun = Instant::now();
        let coming = async {
            let mut fleet = JoinSet::new();
            for _ in 0..30 {
                let (services, rates) = (services.clone(), Arc::clone(&rates));
                fleet.spawn_local(async move {
                    while !wait_for_permit(&services, "orders", &*rates).await {}
                });
            }
            while let Some(came) = fleet.join_next().await {
                came.unwrap();
            }
        };
        LocalSet::new().run_until(coming).await;
        assert_eq!(begun.elapsed().as_secs(), 29);
    }
}
