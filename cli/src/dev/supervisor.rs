//! Starts, supervises and stops the processes of `tidegate dev`.

use std::{net::Ipv4Addr, path::PathBuf, time::Duration};

use futures::{StreamExt as _, stream::FuturesUnordered};
use tidegate_proto::admin::v1::{ListEdgesRequest, edge_service_client::EdgeServiceClient};
use tokio::{
    signal::unix::{SignalKind, signal},
    time::Instant,
};

use super::{
    layout::Layout,
    pki,
    plan::Plan,
    process::{self, Process},
    sample,
    summary::banner,
};
use crate::{
    args::{DevArgs, Global, NewToken, Role},
    commands::tokens,
    connection::{self, home},
    failure::Failure,
    output, private_file,
};

/// How long a child may take until it is ready; a first start creates keys and databases.
const READY_DEADLINE: Duration = Duration::from_secs(60);
/// How long edges may take to find the control plane, and the sample to reach them.
const WAIT: Duration = Duration::from_secs(30);
/// How long a child may take to end after it was asked to.
const STOP_DEADLINE: Duration = Duration::from_secs(15);

/// Where `tidegate dev` keeps everything unless told otherwise.
pub(crate) fn default_data_dir() -> Result<PathBuf, Failure> {
    let base = match std::env::var_os("XDG_DATA_HOME") {
        Some(folder) => PathBuf::from(folder),
        None => home()?.join(".local").join("share"),
    };
    Ok(base.join("tidegate").join("dev"))
}

/// Starts the system, prints how to use it, and stops it on Ctrl-C or SIGTERM.
pub(crate) async fn run(args: DevArgs) -> Result<(), Failure> {
    if args.parent_bound {
        bind_to_parent()?;
    }
    let temporary = match args.ephemeral {
        true => Some(tempfile::tempdir()?),
        false => None,
    };
    let data_dir = match (&temporary, &args.data_dir) {
        (Some(folder), _) => folder.path().to_owned(),
        (None, Some(folder)) => folder.clone(),
        (None, None) => default_data_dir()?,
    };
    let layout = Layout::open(&data_dir)?;
    let plan = Plan::prepare(&layout, &args)?;
    pki::ensure(&layout)?;

    let mut processes = Vec::new();
    let outcome = tokio::select! {
        result = start(&layout, &plan, &args, &mut processes) => result,
        () = interrupted()? => Err(Failure::refused("interrupted while starting")),
    };
    let outcome = match outcome {
        Ok(()) => {
            output::line(&banner(&layout, &plan))?;
            supervise(&mut processes).await
        }
        Err(failure) => Err(failure),
    };
    layout.forget_endpoints();
    output::remark("stopping");
    stop(processes).await;
    outcome
}

/// Asks the kernel for a SIGTERM when the parent process ends.
pub(super) fn bind_to_parent() -> Result<(), Failure> {
    nix::sys::prctl::set_pdeathsig(nix::sys::signal::Signal::SIGTERM)
        .map_err(|error| Failure::refused(format!("cannot watch the parent process: {error}")))
}

async fn start(
    layout: &Layout,
    plan: &Plan,
    args: &DevArgs,
    processes: &mut Vec<Process>,
) -> Result<(), Failure> {
    processes.push(process::start_upstream(layout, plan)?);
    for node in 1..=plan.control.len() {
        processes.push(process::start_control(layout, plan, node)?);
    }
    // Nodes form a quorum together, so all are started before the first is waited for.
    for started in processes.iter_mut() {
        started.wait_until_ready(READY_DEADLINE).await?;
    }
    let servers = plan
        .control
        .iter()
        .map(|node| node.grpc.to_string())
        .collect();
    let cluster = Global::for_nodes(servers, layout.ca_certificate(), layout.admin_token(), WAIT);
    let token = invite_edges(&cluster, layout, plan.edges.len()).await?;
    let first_edge = processes.len();
    let host = match args.expose {
        true => Ipv4Addr::UNSPECIFIED,
        false => Ipv4Addr::LOCALHOST,
    };
    for number in 1..=plan.edges.len() {
        processes.push(process::start_edge(layout, plan, number, host)?);
    }
    for started in &mut processes[first_edge..] {
        started.wait_until_ready(READY_DEADLINE).await?;
    }
    await_edges(&cluster, plan.edges.len()).await?;
    tokens::revoke(&cluster, &token).await?;
    if !args.no_sample && !layout.sample_was_deployed() {
        sample::deploy(cluster, plan.upstream).await?;
        layout.remember_sample()?;
    }
    layout.write_endpoints(&plan.endpoints(layout))?;
    Ok(())
}

/// Leaves a join bundle for edges that have none yet, and gives the id of its token.
async fn invite_edges(cluster: &Global, layout: &Layout, count: usize) -> Result<String, Failure> {
    let new = NewToken {
        name: Some("dev".to_owned()),
        role: Role::Edge,
        ttl: None,
        tags: Vec::new(),
        region: String::new(),
        relays: false,
        uses: u32::try_from(count).ok(),
        control: Vec::new(),
        write: None,
    };
    let made = tokens::make(cluster, &new).await?;
    private_file::write(&layout.join_bundle(), made.bundle.as_bytes())?;
    Ok(made.token.unwrap_or_default().id)
}

/// Waits until the control plane serves every edge: from then on a deployment that waits waits for all of them.
async fn await_edges(cluster: &Global, count: usize) -> Result<(), Failure> {
    let deadline = Instant::now() + WAIT;
    loop {
        let mut client = EdgeServiceClient::new(connection::connect(cluster).await?);
        let edges = client
            .list_edges(ListEdgesRequest {})
            .await?
            .into_inner()
            .edges;
        let connected = edges.iter().filter(|edge| edge.connected).count();
        if connected >= count {
            return Ok(());
        }
        if Instant::now() > deadline {
            return Err(Failure::refused(format!(
                "only {connected} of {count} edges have found the control plane"
            )));
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

/// Waits for Ctrl-C, SIGTERM, or the end of the last process.
async fn supervise(processes: &mut [Process]) -> Result<(), Failure> {
    let mut ends: FuturesUnordered<_> = processes.iter_mut().map(Process::ended).collect();
    let interrupted = interrupted()?;
    tokio::pin!(interrupted);
    loop {
        tokio::select! {
            () = &mut interrupted => return Ok(()),
            end = ends.next() => match end {
                Some(end) => output::remark(&end),
                None => return Err(Failure::refused("every process has ended")),
            },
        }
    }
}

async fn stop(mut processes: Vec<Process>) {
    // Edges first: they drain while the control plane can still tell them to move.
    for process in processes.iter().rev() {
        process.ask_to_stop();
    }
    for process in processes.iter_mut().rev() {
        process.wait_until_gone(STOP_DEADLINE).await;
    }
}

fn interrupted() -> Result<impl Future<Output = ()>, Failure> {
    let mut interrupt = signal(SignalKind::interrupt())?;
    let mut terminate = signal(SignalKind::terminate())?;
    Ok(async move {
        tokio::select! {
            _ = interrupt.recv() => {}
            _ = terminate.recv() => {}
        }
    })
}
