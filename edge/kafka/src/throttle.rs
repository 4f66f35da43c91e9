//! Quota debt, shared by all connections of an edge that count against one key.
//!
//! Muting only the connection that exceeded a quota would let its client continue immediately on
//! another one.

use std::{collections::HashMap, sync::Arc, time::Duration};

use ahash::RandomState;
use parking_lot::Mutex;
use tokio::{
    sync::{Semaphore, SemaphorePermit},
    time::{Instant, sleep_until, timeout},
};

/// Longest pause for one charge: the timeouts of clients are longer.
const PAUSE_MAX: Duration = Duration::from_secs(10);
/// Longest wait behind the debt of other connections. Clients give up on a request after 30 seconds by default.
const WAIT_MAX: Duration = Duration::from_secs(20);
/// Minimum table size at which unused keys are swept.
const SWEEP_KEYS_MIN: usize = 64;

/// The throttles of an edge by quota key. Holds at most twice as many as have a connection or a debt.
#[derive(Debug, Default)]
pub(crate) struct Throttles(Mutex<Table>);

#[derive(Debug, Default)]
struct Table {
    throttles: HashMap<Arc<str>, Arc<Throttle>, RandomState>,
    sweep_at: usize,
}

/// The debt of one quota key.
#[derive(Debug)]
pub(crate) struct Throttle {
    /// When the debt is paid. `None` without debt, so that the usual charge reads no clock.
    until: Mutex<Option<Instant>>,
    /// Lets waiting connections charge one by one, in order of arrival.
    queue: Semaphore,
}

/// A connection has waited too long for the debt of others.
#[derive(Debug, PartialEq, Eq)]
pub(crate) struct WaitTimeout;

impl Throttles {
    /// Returns the throttle of a key, to keep for the life of a connection.
    pub(crate) fn get(&self, key: &Arc<str>) -> Arc<Throttle> {
        let mut table = self.0.lock();
        if table.throttles.len() >= table.sweep_at {
            let throttles = &mut table.throttles;
            throttles.retain(|_, throttle| Arc::strong_count(throttle) > 1 || throttle.is_active());
            table.sweep_at = (table.throttles.len() * 2).max(SWEEP_KEYS_MIN);
        }
        let throttle = table.throttles.entry(Arc::clone(key)).or_insert_with(|| {
            Arc::new(Throttle {
                until: Mutex::default(),
                queue: Semaphore::new(1),
            })
        });
        Arc::clone(throttle)
    }
}

impl Throttle {
    /// Whether a charge would have to wait.
    pub(crate) fn is_active(&self) -> bool {
        self.queue.available_permits() == 0 || self.debt_end().is_some()
    }

    fn debt_end(&self) -> Option<Instant> {
        let mut until = self.until.lock();
        until.take_if(|until| *until <= Instant::now());
        *until
    }

    /// Waits until earlier debt is paid, then runs `charge` and keeps the pause that it returns as the new debt.
    ///
    /// # Errors
    /// The wait took too long; nothing was charged.
    pub(crate) async fn charge(
        &self,
        charge: impl Future<Output = Duration>,
    ) -> Result<Duration, WaitTimeout> {
        // Without debt, connections charge concurrently: the limiter may need a round trip.
        let _permit = if self.is_active() {
            let waited = timeout(WAIT_MAX, self.wait()).await;
            waited.map_err(|_elapsed| WaitTimeout)?
        } else {
            None
        };
        let pause = charge.await.min(PAUSE_MAX);
        if !pause.is_zero() {
            let mut until = self.until.lock();
            *until = (*until).max(Some(Instant::now() + pause));
        }
        Ok(pause)
    }

    async fn wait(&self) -> Option<SemaphorePermit<'_>> {
        // The semaphore is never closed.
        let permit = self.queue.acquire().await.ok();
        while let Some(until) = self.debt_end() {
            sleep_until(until).await;
        }
        permit
    }
}

#[cfg(test)]
mod tests {
    use std::future::ready;

    use tokio::task::JoinSet;

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    #[tokio::test(start_paused = true)]
    async fn connections_of_a_key_pay_its_debt_one_by_one_or_time_out() {
        let (throttles, key) = (Throttles::default(), Arc::from("key"));
        let begun = Instant::now();
        let mut connections = JoinSet::new();
        for _ in 0..5 {
            let throttle = throttles.get(&key);
            connections.spawn(async move {
                let charged = throttle.charge(ready(6 * SECOND)).await;
                charged.map(|_pause| begun.elapsed().as_secs())
            });
        }
        let charged_at = connections.join_all().await;
        assert_eq!(charged_at, [Ok(0), Ok(6), Ok(12), Ok(18), Err(WaitTimeout)]);
        assert!(!throttles.get(&Arc::from("other")).is_active());
    }

    #[tokio::test(start_paused = true)]
    async fn a_key_is_kept_while_it_has_a_connection_or_a_debt() {
        let throttles = Throttles::default();
        let (indebted, connected) = (Arc::from("indebted"), Arc::from("connected"));
        let pause = throttles.get(&indebted).charge(ready(60 * SECOND)).await;
        assert_eq!(pause, Ok(PAUSE_MAX));
        let kept = throttles.get(&connected);
        for number in 0..1000 {
            throttles.get(&number.to_string().into());
        }
        assert!(throttles.0.lock().throttles.len() <= SWEEP_KEYS_MIN);
        assert!(throttles.get(&indebted).is_active());
        assert!(Arc::ptr_eq(&kept, &throttles.get(&connected)));
    }
}
