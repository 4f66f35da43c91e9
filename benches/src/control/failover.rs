//! Measures write downtime after the leader is killed, and its effect on an edge's clients.

use std::time::{Duration, Instant};

use tidegate_proto::admin::v1::{
    CreateApplicationRequest, application_service_client::ApplicationServiceClient,
};
use tidegate_testkit::{Traffic, promptly};
use tokio::runtime::Runtime;

use super::cluster::Cluster;
use crate::{
    page,
    rounds::{median, percentile},
};

/// Nodes of the cluster.
const NODES: usize = 3;
/// Timeout for a node to restart and catch up.
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(60);

/// Kills the leader repeatedly and publishes the write downtime.
pub(crate) fn measure(runtime: &Runtime, kills: usize) -> anyhow::Result<()> {
    let cluster = Cluster::start(NODES, &["--edges", "1"])?;
    let traffic = Traffic::with_pause(cluster.system.edge(0)?, "/echo/", Duration::ZERO);
    let mut gaps_ms = Vec::new();
    for kill in 0..kills {
        gaps_ms.push(kill_leader(runtime, &cluster, kill)?);
    }
    gaps_ms.sort_by(f64::total_cmp);
    let (sent, failed) = traffic.finish();
    let body = format!(
        "`make bench SUBJECT=\"control failover\"` on {}.\n\n\
         Three nodes. The leader is killed {kills} times (SIGKILL); an operator writes at another node meanwhile.\n\n\
         | Writes resume after: p50 ms | p99 ms | longest ms | requests through an edge meanwhile | of them failed |\n\
         | --- | --- | --- | --- | --- |\n\
         | {:.0} | {:.0} | {:.0} | {sent} | {failed} |\n",
        page::run_info()?,
        median(&gaps_ms),
        percentile(&gaps_ms, 99),
        gaps_ms.last().copied().unwrap_or_default(),
    );
    page::publish("Leader failover time", &body)
}

/// Kills the leader and restarts it. Returns the milliseconds until a write was acknowledged.
fn kill_leader(runtime: &Runtime, cluster: &Cluster, kill: usize) -> anyhow::Result<f64> {
    let node = runtime.block_on(cluster.connect(1))?;
    let leader = runtime.block_on(cluster.status(&node))?.leader_id;
    let leader = usize::try_from(leader)?;
    let survivor = runtime.block_on(cluster.connect(leader % NODES + 1))?;
    let request = cluster.authorised(CreateApplicationRequest {
        name: format!("after kill {kill}"),
        ..CreateApplicationRequest::default()
    });

    let started = Instant::now();
    let stopped = cluster.system.kill(&format!("control-{leader}"))?;
    let mut client = ApplicationServiceClient::new(survivor.clone());
    runtime.block_on(client.create_application(request))?;
    let gap = started.elapsed();

    cluster.system.restart(&stopped)?;
    promptly("the node to catch up", CATCH_UP_TIMEOUT, || {
        let status = runtime.block_on(cluster.status(&survivor))?;
        let mut members = status.members.iter();
        Ok(members.all(|member| member.reachable && member.lag == 0))
    })?;
    Ok(gap.as_secs_f64() * 1_000.0)
}
