//! Runs this program again in a cluster for each implementation, and writes the table.

use std::{io, path::Path};

use anyhow::ensure;
use tidegate_testkit::{
    Image, TestCluster,
    gateway_api::{Channel, GatewayApi},
};

use super::{
    contender::Contender,
    measure::{BACKEND_CHANGES, Figures, NEW_ROUTES, Requests, measure},
};
use crate::{
    page, programs,
    rounds::{median, percentile},
};

const TITLE: &str = "Kubernetes Gateway API";
const ROUTES: u16 = 5000;

#[derive(Debug, clap::Args)]
pub(crate) struct Arguments {
    /// Number of existing routes; the results of another number are not saved
    #[arg(long, default_value_t = ROUTES, value_parser = clap::value_parser!(u16).range(1..=19_000))]
    routes: u16,
    /// Measure one implementation, and only print its figures
    #[arg(long)]
    only: Option<Contender>,
    /// Set for the process inside a cluster
    #[arg(long, hide = true)]
    inside: Option<Contender>,
}

pub(crate) fn run(arguments: &Arguments) -> anyhow::Result<()> {
    let programs = programs::folder()?;
    let routes = arguments.routes;
    if let Some(contender) = arguments.inside {
        return TestCluster::run(&images(contender, &programs)?, |cluster| {
            cluster.sh(&GatewayApi::installed()?.crd_script(Channel::Standard))?;
            let figures = measure(cluster, contender, routes.into())?;
            Ok(serde_json::to_writer(io::stdout(), &figures)?)
        });
    }
    if let Some(contender) = arguments.only {
        return page::print(
            TITLE,
            &format!("{:#.1?}", in_cluster(contender, &programs, routes)?),
        );
    }
    let ours = in_cluster(Contender::Tidegate, &programs, routes)?;
    let peer = in_cluster(Contender::Traefik, &programs, routes)?;
    let section = section(routes, &ours, &peer)?;
    if routes == ROUTES && !cfg!(debug_assertions) {
        page::publish(TITLE, &section)?;
    } else {
        page::print(TITLE, &section)?;
    }
    ensure!(
        ours.route_changes.failed + ours.pod_changes.failed == 0,
        "requests through Tidegate failed"
    );
    Ok(())
}

fn images(contender: Contender, programs: &Path) -> anyhow::Result<Vec<Image>> {
    let mut images = GatewayApi::installed()?.images();
    images.push(contender.image(programs)?);
    Ok(images)
}

fn in_cluster(contender: Contender, programs: &Path, routes: u16) -> anyhow::Result<Figures> {
    // Nothing can be downloaded in the cluster.
    images(contender, programs)?;
    let output = TestCluster::isolate(&[
        "gateway-api",
        &format!("--inside={}", contender.name()),
        &format!("--routes={routes}"),
        &format!("--programs={}", programs.display()),
    ])?;
    Ok(serde_json::from_str(&output)?)
}

fn section(routes: u16, ours: &Figures, peer: &Figures) -> anyhow::Result<String> {
    let ratio = |name: &str, figure: fn(&Figures) -> f64| {
        let (ours, peer) = (figure(ours), figure(peer));
        format!("| {name} | {ours:.0} | {peer:.0} | {:.2} |\n", ours / peer)
    };
    let failures = |name: &str, figure: fn(&Figures) -> &Requests| {
        let [ours, peer] = [figure(ours), figure(peer)]
            .map(|requests| format!("{} of {}", requests.failed, requests.sent));
        format!("| Failed requests while {name} | {ours} | {peer} | |\n")
    };
    let rows = [
        ratio(
            "From a new route to its first 200, median (ms)",
            |figures| median(&figures.first_response_ms),
        ),
        ratio("The same, maximum (ms)", |figures| {
            percentile(&figures.first_response_ms, 100)
        }),
        ratio(
            "Resident memory of proxy and controller, median (MiB)",
            |figures| figures.resident_mib,
        ),
        ratio(
            "The same, without pages of program files (MiB)",
            |figures| figures.anonymous_mib,
        ),
        ratio("Resident memory, sum of peaks (MiB)", |figures| {
            figures.peak_mib
        }),
        ratio(
            "Resident memory of the proxy alone, at the end (MiB)",
            |figures| figures.proxy_mib,
        ),
        ratio("Resident memory with Tidegate's node (MiB)", |figures| {
            figures.resident_mib + figures.node_mib
        }),
        failures("the route changes its backend", |figures| {
            &figures.route_changes
        }),
        failures("its pods are replaced", |figures| &figures.pod_changes),
    ];
    Ok(format!(
        "`make bench SUBJECT=gateway-api` on {}.\n\n\
         Each system runs once, in a Kubernetes cluster whose pods are processes and whose volumes are in memory. {routes} HTTPRoutes\n\
         share one Gateway, and each has a host and a Service with two endpoints. All endpoints change twice, and every route is called\n\
         after each change. {NEW_ROUTES} more routes are then created, each when the cluster is idle; their times\n\
         include the call of the API server. One route then changes its backend {BACKEND_CHANGES} times. A deleted pod serves for five more seconds.\n\
         Tidegate has one node, one edge and one controller. Traefik runs without its default delay of up to two seconds\n\
         between changes. Its limit of five calls a second to the API server, which 3.7.3 raises, is kept out of the times: the\n\
         existing routes have their status beforehand, and a pause precedes each new one.\n\n\
         | Measured | Tidegate | Traefik 3.7.1 | Ratio |\n| --- | --- | --- | --- |\n{}",
        page::run_info()?,
        rows.concat()
    ))
}
