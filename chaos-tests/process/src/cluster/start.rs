//! Starts the nodes and edges of a cluster.

use std::{
    collections::BTreeMap,
    fs,
    net::SocketAddr,
    path::{Path, PathBuf},
    sync::{Arc, atomic::AtomicU64},
    time::Duration,
};

use anyhow::{Context as _, ensure};
use serde_json::Value;
use tidegate_testkit::{Upstream, eventually, released, wait_for};

use super::{
    edges::Edge,
    topology::{
        CLUSTER_ID, ClusterSpec, GRPC_PORT, HTTP_PORT, RAFT_PORT, REST_PORT, ROUND_TRIPS_MS,
        TECHNICAL_PORT, edge_host, node_host, region_hosts, region_of,
    },
};
use crate::{
    access::Nodes,
    interposer::Interposer,
    network::{Host, Network, OUTSIDE},
    process::Process,
    sandbox::system,
    timeline::Timeline,
    workload::Target,
};

pub(super) const CONTROL: &str = "tidegate-control";
pub(super) const EDGE: &str = "tidegate-edge";

/// Startup timeout, sized for a busy machine.
pub(super) const READY_TIMEOUT: Duration = Duration::from_secs(90);

/// All processes of a run.
#[derive(Debug)]
pub struct Cluster {
    /// Links between the hosts.
    pub network: Network,
    /// Control-plane nodes by ID, including stopped ones.
    pub nodes: BTreeMap<u64, Process>,
    /// Edges, in order.
    pub edges: Vec<Edge>,
    /// The upstream that edges forward to.
    pub upstream: Upstream,
    pub(super) timeline: Arc<Timeline>,
    /// The nodes that clients use.
    pub(super) in_service: Nodes,
    pub(super) programs: PathBuf,
    run_path: PathBuf,
    spec: ClusterSpec,
    interposer: Interposer,
}

impl Cluster {
    /// Starts the cluster under `dir` and waits until it is ready.
    pub(crate) fn start(
        dir: &Path,
        spec: ClusterSpec,
        timeline: Arc<Timeline>,
    ) -> anyhow::Result<Self> {
        let mut cluster = Self {
            network: Network::new()?,
            nodes: BTreeMap::new(),
            edges: Vec::new(),
            upstream: Upstream::start_at(OUTSIDE, "upstream")?,
            timeline,
            in_service: Nodes::default(),
            programs: programs()?,
            run_path: dir.to_owned(),
            spec,
            interposer: Interposer::compile(dir)?,
        };
        for (one, other, round_trip_ms) in ROUND_TRIPS_MS.into_iter().filter(|_| spec.has_regions) {
            cluster.network.separate(
                &region_hosts(one)?,
                &region_hosts(other)?,
                Duration::from_millis(round_trip_ms),
            )?;
        }
        let (peers, ca_file) = (peers(spec.nodes)?, cluster.run_path("ca.pem"));
        for id in 1..=spec.nodes {
            let mut extra_args = vec!["--peers", &peers];
            if spec.has_regions {
                extra_args.extend(["--region", region_of(id)]);
            }
            if id == 1 {
                extra_args.extend(["--bootstrap", "--ca-file", &ca_file]);
            }
            cluster.add_node(id, &extra_args)?;
        }
        eventually("the cluster to bootstrap", READY_TIMEOUT, || {
            cluster.ensure_running()?;
            cluster.access().map(|_access| true)
        })?;
        cluster.update_client_nodes();
        for id in 1..=spec.nodes {
            cluster.await_node(id)?;
        }
        cluster.start_edges()?;
        Ok(cluster)
    }

    fn start_edges(&mut self) -> anyhow::Result<()> {
        let bundle = self.run_path("edges.join");
        let uses = self.spec.edges.to_string();
        let token = ["token", "create", "--kind", "edge", "--write", &bundle];
        self.ok(&[&token[..], &["--uses", &uses]].concat())?;
        for number in 1..=self.spec.edges {
            let edge = self.add_edge(number, &format!("edge-{number}"), &bundle)?;
            self.edges.push(edge);
        }
        for edge in 0..self.edges.len() {
            self.await_edge(edge)?;
        }
        Ok(())
    }

    /// Starts an initial member, configured with its peers.
    fn add_node(&mut self, id: u64, extra_args: &[&str]) -> anyhow::Result<()> {
        let host = node_host(id)?;
        self.network.add(&host)?;
        let identity = self.identity_args(id);
        let identity: Vec<&str> = identity.iter().map(String::as_str).collect();
        let name = host.name.clone();
        let mut process = self.new_node(&name, host, &[&identity[..], extra_args].concat())?;
        process.start()?;
        self.nodes.insert(id, process);
        Ok(())
    }

    /// Starts a node on a new host. It joins with a bundle and waits to be added. Returns its ID.
    ///
    /// # Errors
    /// Fails if the node cannot join.
    pub fn join_node(&mut self, host: u64) -> anyhow::Result<u64> {
        let host = node_host(host)?;
        self.network.add(&host)?;
        let name = host.name.clone();
        let bundle = self.run_path(&format!("{name}.join"));
        self.ok(&["token", "create", "--kind", "node", "--write", &bundle])?;
        let mut process = self.new_node(&name, host, &["--join", &bundle])?;
        process.start()?;
        let file = process.data_dir.join("node.json");
        let id = wait_for(&format!("{name} to join"), READY_TIMEOUT, || {
            let info: Value = serde_json::from_str(&fs::read_to_string(&file)?)?;
            Ok(info["id"].as_u64())
        })?;
        self.nodes.insert(id, process);
        Ok(id)
    }

    /// Replaces a permanently lost node with a new, not yet started one on the same host.
    ///
    /// # Errors
    /// Fails if there is no node `old`.
    pub fn replace_node(&mut self, old: u64, new: u64) -> anyhow::Result<()> {
        let host = self.node(old)?.host.clone();
        self.nodes.remove(&old);
        let identity = self.identity_args(new);
        let identity: Vec<&str> = identity.iter().map(String::as_str).collect();
        let process = self.new_node(&format!("control-{new}"), host, &identity)?;
        self.nodes.insert(new, process);
        Ok(())
    }

    /// Identity arguments for a node that does not use a join bundle.
    fn identity_args(&self, id: u64) -> Vec<String> {
        flag_args([
            ("--node-id", id.to_string()),
            ("--cluster-id", CLUSTER_ID.to_owned()),
            ("--cluster-key", self.run_path("cluster.key")),
        ])
    }

    fn new_node(&self, name: &str, host: Host, extra_args: &[&str]) -> anyhow::Result<Process> {
        let data_dir = self.run_path(name);
        if let Some(mib) = self.spec.disk_mib {
            fs::create_dir_all(&data_dir)?;
            let size = format!("size={mib}m");
            let disk = ["-t", "tmpfs", "-o", &size, "none", &data_dir];
            system("mount", &disk, "")?;
        }
        let address = |port| format!("{}:{port}", host.address);
        let mut arguments = flag_args([
            ("--data-dir", data_dir),
            ("--grpc", address(GRPC_PORT)),
            ("--raft", address(RAFT_PORT)),
            ("--rest", address(REST_PORT)),
            ("--admin-token-file", self.run_path("admin-token")),
            // The nodes share this machine's CPUs with each other and the workload.
            (
                "--timing",
                if self.spec.has_regions { "wan" } else { "dev" }.to_owned(),
            ),
        ]);
        let extra_args = self.spec.settings.iter().chain(extra_args);
        arguments.extend(extra_args.map(|word| (*word).to_owned()));
        self.process(name, host, CONTROL, arguments)
    }

    /// Starts an edge on a new host, joining as `name`.
    ///
    /// # Errors
    /// Fails if it cannot be started.
    pub fn add_edge(&self, number: u64, name: &str, bundle: &str) -> anyhow::Result<Edge> {
        let host = edge_host(number)?;
        self.network.add(&host)?;
        let (dir, address) = (host.name.clone(), host.address);
        let mut arguments = flag_args([
            ("--data-dir", self.run_path(&dir)),
            ("--edge-id", name.to_owned()),
            ("--join", bundle.to_owned()),
            ("--http", format!("{address}:{HTTP_PORT}")),
            ("--technical", format!("{address}:{TECHNICAL_PORT}")),
            ("--access-log", "off".to_owned()),
            // An upgraded edge does not start without it.
            ("--trusted-proxies", String::new()),
        ]);
        if self.spec.has_regions {
            arguments.extend(flag_args([("--region", region_of(number).to_owned())]));
        }
        let mut process = self.process(&dir, host, EDGE, arguments)?;
        process.start()?;
        let target = Target {
            name: name.to_owned(),
            address: SocketAddr::from((address, HTTP_PORT)),
            outages: Arc::new(AtomicU64::new(0)),
        };
        Ok(Edge { process, target })
    }

    /// Configures a process on a host, with its files under `name`.
    fn process(
        &self,
        name: &str,
        host: Host,
        program: &str,
        arguments: Vec<String>,
    ) -> anyhow::Result<Process> {
        let faults = self.path(&format!("{name}.orders"));
        let programs = if self.spec.uses_previous_release {
            previous_programs()?
        } else {
            self.programs.clone()
        };
        Ok(Process {
            faults: self.interposer.fault_control(&faults)?,
            log: self.path(&format!("{name}.txt")),
            program: programs.join(program),
            data_dir: self.path(name),
            host,
            arguments,
            child: None,
        })
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.run_path.join(name)
    }

    /// Returns the path of a file of this run as a command-line argument.
    #[must_use]
    pub fn run_path(&self, name: &str) -> String {
        self.path(name).display().to_string()
    }

    fn ensure_running(&mut self) -> anyhow::Result<()> {
        for node in self.nodes.values_mut() {
            let is_running = node.is_running();
            ensure!(is_running, "{} ended: {}", node.host.name, node.log()?);
        }
        Ok(())
    }
}

fn flag_args<const N: usize>(pairs: [(&str, String); N]) -> Vec<String> {
    let pairs = pairs.into_iter();
    pairs
        .flat_map(|(flag, value)| [flag.to_owned(), value])
        .collect()
}

/// Formats the initial members for `--peers`.
fn peers(nodes: u64) -> anyhow::Result<String> {
    let peers = (1..=nodes).map(|id| {
        let address = node_host(id)?.address;
        Ok(format!("{id}={address}:{RAFT_PORT}/{GRPC_PORT}"))
    });
    Ok(peers.collect::<anyhow::Result<Vec<_>>>()?.join(","))
}

/// Returns the directory of the binaries under test, which is this binary's directory.
fn programs() -> anyhow::Result<PathBuf> {
    let here = std::env::current_exe()?;
    let here = here
        .parent()
        .context("the executable has no parent directory")?;
    for name in ["tidegate", CONTROL, EDGE] {
        let path = here.join(name);
        ensure!(path.exists(), "{} is missing: make build", path.display());
    }
    Ok(here.to_owned())
}

/// Returns the directory of the programs that an upgrade begins with: `PREVIOUS`, or a build of the latest release.
///
/// # Errors
/// Fails if the release cannot be built.
pub fn previous_programs() -> anyhow::Result<PathBuf> {
    match std::env::var_os("PREVIOUS").filter(|directory| !directory.is_empty()) {
        Some(directory) => Ok(directory.into()),
        None => released::latest_programs(),
    }
}

/// Returns the last lines of a log.
pub(crate) fn last_lines(log: &str) -> String {
    let lines: Vec<&str> = log.lines().collect();
    lines[lines.len().saturating_sub(5)..].join("\n")
}
