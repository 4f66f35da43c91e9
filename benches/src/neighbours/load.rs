//! The clients of the healthy API and of the noisy API. Each function blocks on a runtime of its own, so that
//! noisy clients do not queue ahead of healthy ones inside the benchmark.

use std::{collections::BTreeMap, net::SocketAddr, time::Duration};

use futures::future::join_all;
use tokio::{
    runtime::Builder,
    time::{Instant, sleep_until},
};

use super::{
    cases::orders,
    client::{Outcome, Request},
};

/// A request to the healthy API that takes longer has failed.
pub(super) const HEALTHY_TIMEOUT: Duration = Duration::from_secs(5);
/// The bodies for the healthy API. An edge validates the larger on its compute threads.
pub(super) const POST_KIB: [usize; 2] = [1, 85];
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// One request to the healthy API.
pub(super) struct Sample {
    pub outcome: Outcome,
    /// From the time at which the request was due.
    pub latency: Duration,
    pub is_post: bool,
}

/// Sends `rate` requests a second to the healthy API, however slowly it responds.
pub(super) fn healthy(gateway: SocketAddr, rate: u32, seconds: u32) -> anyhow::Result<Vec<Sample>> {
    let get = &Request::get("/healthy/status");
    let [small, medium] = &POST_KIB.map(|kib| Request::post("/healthy/orders", orders(kib << 10)));
    let start = Instant::now();
    let requests = (0..rate * seconds).map(|index| async move {
        let post = match index % 10 {
            0 => Some(medium),
            3 | 6 => Some(small),
            _ => None,
        };
        let due = start + Duration::from_secs(index.into()) / rate;
        sleep_until(due).await;
        let outcome = post
            .unwrap_or(get)
            .send(gateway, "", due + HEALTHY_TIMEOUT)
            .await;
        Sample {
            outcome,
            latency: due.elapsed(),
            is_post: post.is_some(),
        }
    });
    run_all(requests)
}

/// Lets each client repeat a request, and closes all their connections after `seconds`.
pub(super) fn noisy(
    gateway: SocketAddr,
    request: &Request,
    clients: usize,
    seconds: u32,
) -> anyhow::Result<Vec<Outcome>> {
    let end = Instant::now() + Duration::from_secs(seconds.into());
    let clients = (0..clients).map(|client| async move {
        let mut outcomes = Vec::new();
        while Instant::now() < end {
            let query = format!("?client={client}&request={}", outcomes.len());
            let outcome = request.send(gateway, &query, end).await;
            outcomes.push(outcome);
            if outcome != Outcome::OK {
                sleep_until(end.min(Instant::now() + RETRY_DELAY)).await;
            }
        }
        outcomes
    });
    Ok(run_all(clients)?.concat())
}

fn run_all<T>(futures: impl Iterator<Item = impl Future<Output = T>>) -> anyhow::Result<Vec<T>> {
    Ok(Builder::new_current_thread()
        .enable_all()
        .build()?
        .block_on(join_all(futures)))
}

/// Returns how often each outcome occurs.
pub(super) fn count(outcomes: impl IntoIterator<Item = Outcome>) -> BTreeMap<Outcome, usize> {
    let mut counts = BTreeMap::new();
    for outcome in outcomes {
        *counts.entry(outcome).or_default() += 1;
    }
    counts
}
