//! Starts, supervises and stops the processes of `tidegate dev`.

use std::{net::Ipv4Addr, time::Duration};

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
    settings::Settings,
    summary::{banner, missing_sites},
};
use crate::{
    args::{DevArgs, Global, NewToken, Role},
    commands::tokens,
    connection,
    connection::default_data_dir,
    failure::Failure,
    output, private_file,
};

/// How long a child may take until it is ready; a first start creates keys and databases.
const READY_DEADLINE: Duration = Duration::from_secs(60);
/// Timeout for edges to connect and for the sample API to reach them.
const SYNC_TIMEOUT: Duration = Duration::from_secs(30);
/// Timeout for a child to exit after SIGTERM.
const STOP_DEADLINE: Duration = Duration::from_secs(15);

/// Starts the system, prints how to use it, and stops it on Ctrl-C or SIGTERM.
pub(crate) async fn run(args: DevArgs) -> Result<(), Failure> {
    if args.parent_bound {
        bind_to_parent()?;
    }
    let settings = Settings::read(&args)?;
    let temporary = if args.ephemeral {
        Some(tempfile::tempdir()?)
    } else {
        None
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
        result = start(&layout, &plan, &args, settings, &mut processes) => result,
        () = interrupted()? => Err(Failure::failed("interrupted while starting")),
    };
    let outcome = match outcome {
        Ok(()) => {
            output::line(&banner(&layout, &plan))?;
            // Beside the supervision, which must not miss a signal.
            let notes = async {
                missing_sites(&plan)
                    .await
                    .iter()
                    .for_each(|note| output::note(note));
                // A program that starts a system may count its requests.
                let is_wanted = !args.no_sample && !args.parent_bound;
                if is_wanted
                    && let Some(edge) = plan.edges.iter().find(|edge| edge.takes_untagged())
                {
                    sample::trickle(edge.http).await;
                }
                std::future::pending().await
            };
            tokio::select! {
                biased;
                outcome = supervise(&mut processes) => outcome,
                never = notes => never,
            }
        }
        Err(failure) => Err(failure),
    };
    layout.remove_endpoints();
    output::note("stopping");
    stop(processes).await;
    outcome
}

/// Asks the kernel for a SIGTERM when the parent process exits.
pub(super) fn bind_to_parent() -> Result<(), Failure> {
    nix::sys::prctl::set_pdeathsig(nix::sys::signal::Signal::SIGTERM)
        .map_err(|error| Failure::failed(format!("cannot watch the parent process: {error}")))
}

async fn start(
    layout: &Layout,
    plan: &Plan,
    args: &DevArgs,
    mut settings: Settings,
    processes: &mut Vec<Process>,
) -> Result<(), Failure> {
    processes.push(process::start_upstream(layout, plan)?);
    for node in 1..=plan.control.len() {
        processes.push(process::start_control(
            layout,
            plan,
            node,
            host(args.expose_console),
            settings.control.as_mut(),
        )?);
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
    let cluster = Global::for_nodes(
        servers,
        layout.ca_certificate(),
        layout.admin_token(),
        SYNC_TIMEOUT,
    );
    let token = retry(|| write_join_bundle(&cluster, layout, plan.edges.len())).await?;
    let first_edge = processes.len();
    for number in 1..=plan.edges.len() {
        processes.push(process::start_edge(
            layout,
            plan,
            number,
            host(args.expose),
            settings.edge.as_mut(),
        )?);
    }
    for started in &mut processes[first_edge..] {
        started.wait_until_ready(READY_DEADLINE).await?;
    }
    retry(|| await_edges(&cluster, plan.edges.len())).await?;
    retry(|| tokens::revoke(&cluster, &token)).await?;
    if !args.no_sample && !layout.sample_was_deployed() {
        sample::deploy(cluster, plan.upstream).await?;
        layout.mark_sample_deployed()?;
    }
    layout.write_endpoints(&plan.endpoints(layout))?;
    Ok(())
}

fn host(is_exposed: bool) -> Ipv4Addr {
    if is_exposed {
        Ipv4Addr::UNSPECIFIED
    } else {
        Ipv4Addr::LOCALHOST
    }
}

/// Writes a join bundle for edges that have not joined yet, and returns its token ID.
async fn write_join_bundle(
    cluster: &Global,
    layout: &Layout,
    count: usize,
) -> Result<String, Failure> {
    let new = NewToken {
        name: Some("dev".to_owned()),
        role: Some(Role::Edge),
        user: None,
        ttl: None,
        tags: Vec::new(),
        region: String::new(),
        relays: false,
        uses: u32::try_from(count).ok(),
        control: Vec::new(),
        write: None,
    };
    let created = tokens::issue(cluster, &new).await?;
    private_file::write(&layout.join_bundle(), created.bundle.as_bytes())?;
    Ok(created.token.unwrap_or_default().id)
}

/// Repeats a call while the nodes do not respond. On a busy machine, a node that has just started can miss a connect timeout.
async fn retry<T, F: Future<Output = Result<T, Failure>>>(
    call: impl Fn() -> F,
) -> Result<T, Failure> {
    let deadline = Instant::now() + READY_DEADLINE;
    loop {
        match call().await {
            Err(failure) if failure.is_transient() && Instant::now() < deadline => {
                tokio::time::sleep(Duration::from_millis(200)).await;
            }
            result => return result,
        }
    }
}

/// Waits until every edge is connected, so that `--wait` covers all of them.
async fn await_edges(cluster: &Global, count: usize) -> Result<(), Failure> {
    let deadline = Instant::now() + SYNC_TIMEOUT;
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
            return Err(Failure::failed(format!(
                "only {connected} of {count} edges connected to the control plane"
            )));
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
}

/// Waits for Ctrl-C, SIGTERM, or the last process to exit.
async fn supervise(processes: &mut [Process]) -> Result<(), Failure> {
    let mut exits: FuturesUnordered<_> = processes.iter_mut().map(Process::wait_for_exit).collect();
    let interrupted = interrupted()?;
    tokio::pin!(interrupted);
    loop {
        tokio::select! {
            () = &mut interrupted => return Ok(()),
            end = exits.next() => match end {
                Some(end) => output::note(&end),
                None => return Err(Failure::failed("all processes have exited")),
            },
        }
    }
}

async fn stop(mut processes: Vec<Process>) {
    // Stop edges first, so that they drain while the control plane can still redirect them.
    for process in processes.iter().rev() {
        process.terminate();
    }
    for process in processes.iter_mut().rev() {
        process.wait_or_kill(STOP_DEADLINE).await;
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
