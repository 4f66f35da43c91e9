//! What users and the audit log cost: a member's list among many APIs, and writes with and without the log.

use std::{fmt::Write as _, time::Instant};

use anyhow::ensure;
use futures::TryStreamExt as _;
use tidegate_proto::admin::v1::{
    ListApisRequest, SearchApisRequest, api_service_client::ApiServiceClient,
};
use tokio::runtime::Runtime;

use super::{
    cluster::{Cluster, authorised},
    commits::{Applications, load},
    load::Operation,
    populate,
};
use crate::{
    page,
    rounds::{Comparison, median, percentile},
};

const APIS: usize = 10_000;
const PAGE_SIZE: u32 = 50;
const LISTS: usize = 200;
const NODES_ONLY: &[&str] = &["--edges", "0", "--no-sample"];

/// Measures both, and prints the results.
pub(crate) fn measure(runtime: &Runtime, rounds: usize) -> anyhow::Result<()> {
    let section = format!(
        "`make bench SUBJECT=\"control access\"` on {}. Clients and servers share the cores.\n\n{}\n{}",
        page::run_info()?,
        runtime.block_on(lists())?,
        audit(runtime, rounds)?
    );
    page::print("Control plane with users and the audit log", &section)
}

async fn lists() -> anyhow::Result<String> {
    let cluster = Cluster::start(3, NODES_ONLY)?;
    let connections = [cluster.connect(1).await?];
    populate::apis(&cluster, &connections, APIS)
        .try_collect::<Vec<_>>()
        .await?;
    let run = |line: &str| cluster.system.json(&line.split(' ').collect::<Vec<_>>());
    run("user create ada --no-password")?;
    for number in (0..APIS).step_by(APIS / usize::try_from(PAGE_SIZE)?) {
        run(&format!("member add ada --api api-{number} --role OWNER"))?;
    }
    let member = format!("Bearer {}", cluster.user_token("ada")?).parse()?;
    let mut table = format!(
        "One client reads a page of {PAGE_SIZE} of {APIS} APIs from three nodes, {LISTS} times. The member has a role in {PAGE_SIZE} of \
         them. `SearchApis` sorts by name and returns the definitions; REST's `GET /apis` uses it.\n\n\
         | Call | Caller | p50 ms | p99 ms |\n| --- | --- | --- | --- |\n"
    );
    let [channel] = connections;
    let mut client = ApiServiceClient::new(channel);
    for (call, is_search) in [("ListApis", false), ("SearchApis", true)] {
        for (caller, token) in [("member", &member), ("admin token", &cluster.token())] {
            let mut latencies_ms = Vec::new();
            for _ in 0..LISTS {
                let started = Instant::now();
                let apis = if is_search {
                    let request = SearchApisRequest {
                        page_size: PAGE_SIZE,
                        ..SearchApisRequest::default()
                    };
                    client
                        .search_apis(authorised(request, token))
                        .await?
                        .into_inner()
                        .apis
                } else {
                    let request = ListApisRequest {
                        page_size: PAGE_SIZE,
                        ..ListApisRequest::default()
                    };
                    client
                        .list_apis(authorised(request, token))
                        .await?
                        .into_inner()
                        .apis
                };
                latencies_ms.push(started.elapsed().as_secs_f64() * 1_000.0);
                ensure!(
                    u32::try_from(apis.len())? == PAGE_SIZE,
                    "{} APIs",
                    apis.len()
                );
            }
            latencies_ms.sort_by(f64::total_cmp);
            writeln!(
                table,
                "| `{call}` | {caller} | {:.1} | {:.1} |",
                percentile(&latencies_ms, 50),
                percentile(&latencies_ms, 99)
            )?;
        }
    }
    Ok(table)
}

fn audit(runtime: &Runtime, rounds: usize) -> anyhow::Result<String> {
    let on = Cluster::start(3, NODES_ONLY)?;
    let off = Cluster::start_with(3, NODES_ONLY, &[("TIDEGATE_AUDIT_RETENTION", "0")])?;
    let connections = [
        runtime.block_on(Applications::connect(&on))?,
        runtime.block_on(Applications::connect(&off))?,
    ];
    let mut table = format!(
        "Two clusters of three nodes, with the audit log on (A) and off (B); {rounds} rounds of A B B A, 1 s a run. A write is \
         `UpdateApplication` of 256 bytes, the cheapest write, so the log's share is at its largest.\n\n\
         | Clients | writes per second A | B | ratio A:B (range) | p50 ms A | B | CPU µs of all nodes per write A | B |\n\
         | --- | --- | --- | --- | --- | --- | --- | --- |\n"
    );
    for clients in [1, 64] {
        let writes = |name, cluster: &Cluster, connections: &[Applications]| {
            let connections = connections.iter().take(clients).cloned().collect();
            anyhow::Ok(load(
                name,
                connections,
                cluster.pids()?,
                Operation::Write,
                clients,
                runtime,
            ))
        };
        let compared = Comparison::run(
            &writes("on", &on, &connections[0])?,
            &writes("off", &off, &connections[1])?,
            rounds,
        )?;
        let ratios = compared.ratios(|measured| measured.per_second);
        let (rate_on, rate_off) = compared.medians(|measured| measured.per_second);
        let (p50_on, p50_off) = compared.medians(|measured| measured.p50_ms);
        let (cpu_on, cpu_off) = compared.medians(|measured| measured.cpu_us);
        let (ratio, low, high) = (
            median(&ratios),
            percentile(&ratios, 0),
            ratios.last().copied().unwrap_or_default(),
        );
        writeln!(
            table,
            "| {clients} | {rate_on:.0} | {rate_off:.0} | {ratio:.2} ({low:.2}–{high:.2}) | {p50_on:.2} | {p50_off:.2} | {cpu_on:.0} | {cpu_off:.0} |"
        )?;
    }
    Ok(table)
}
