//! Times `tidegate key revoke` on an idle node, and while the same publisher keeps many diffs running.

use std::time::{Duration, Instant};

use anyhow::ensure;
use tidegate_proto::admin::v1::{ApplyRequest, api_service_client::ApiServiceClient};
use tokio::{sync::watch, task::JoinSet};

use super::publisher::Publisher;
use crate::control::cluster::authorised;

pub(super) const DIFFS: usize = 64;
/// Enough for the diffs to wait for the node, and not for this client.
pub(super) const APIS_PER_DIFF: usize = 10;
const KEYS_PER_RUN: usize = 5;
/// Time for all diffs to reach the node.
const RAMP_UP: Duration = Duration::from_secs(1);

/// Returns the sorted times in milliseconds: alone, and beside the diffs. Fails if any diff does.
pub(super) async fn measure(publisher: &Publisher, rounds: usize) -> anyhow::Result<[Vec<f64>; 2]> {
    ensure!(
        rounds * 2 * KEYS_PER_RUN <= publisher.key_ids.len(),
        "there are too few keys for {rounds} rounds"
    );
    let mut keys = publisher.key_ids.iter();
    let mut revoke = |times_ms: &mut Vec<f64>| {
        for key in keys.by_ref().take(KEYS_PER_RUN) {
            let started = Instant::now();
            publisher.run(&["key", "revoke", key])?;
            times_ms.push(started.elapsed().as_secs_f64() * 1000.0);
        }
        anyhow::Ok(())
    };
    let (mut alone, mut beside, mut clients) = (Vec::new(), Vec::new(), Vec::new());
    for first in (0..DIFFS).map(|number| number * APIS_PER_DIFF) {
        let request = ApplyRequest {
            dry_run: true,
            ..publisher.new_versions(first..first + APIS_PER_DIFF)
        };
        clients.push((
            ApiServiceClient::new(publisher.cluster.connect(1).await?),
            request,
        ));
    }
    for _ in 0..rounds {
        revoke(&mut alone)?;
        let (running, mut diffs) = (watch::Sender::new(true), JoinSet::new());
        for (mut client, request) in clients.iter().cloned() {
            let (token, is_running) = (publisher.token.clone(), running.subscribe());
            diffs.spawn(async move {
                while *is_running.borrow() {
                    client.apply(authorised(request.clone(), &token)).await?;
                }
                anyhow::Ok(())
            });
        }
        tokio::time::sleep(RAMP_UP).await;
        revoke(&mut beside)?;
        running.send_replace(false);
        while let Some(ended) = diffs.join_next().await {
            ended??;
        }
    }
    alone.sort_by(f64::total_cmp);
    beside.sort_by(f64::total_cmp);
    Ok([alone, beside])
}
