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
use tidegate_testkit::{Upstream, eventually, wait_for};

use super::{
    edges::Edge,
    topology::{
        CLUSTER_ID, GRPC_PORT, HTTP_PORT, RAFT_PORT, REST_PORT, Shape, TECHNICAL_PORT, edge_host,
        node_host,
    },
};
use crate::{
    access::Nodes,
    interposer::Interposer,
    network::{Host, Network, OUTSIDE},
    process::Process,
    sandbox::system,
    story::Story,
    work::Target,
};

pub(super) const CONTROL: &str = "tidegate-control";
pub(super) const EDGE: &str = "tidegate-edge";

/// Time a program gets to be ready, on a machine that is busy.
pub(super) const SOON: Duration = Duration::from_secs(90);

/// Everything that runs.
#[derive(Debug)]
pub struct Cluster {
    /// Links between the hosts.
    pub network: Network,
    /// Control-plane nodes by id, also those that are down.
    pub nodes: BTreeMap<u64, Process>,
    /// Edges, in order.
    pub edges: Vec<Edge>,
    /// What edges forward to.
    pub upstream: Upstream,
    pub(super) story: Arc<Story>,
    /// Those that clients use.
    pub(super) in_service: Nodes,
    pub(super) programs: PathBuf,
    place: PathBuf,
    shape: Shape,
    interposer: Interposer,
}

impl Cluster {
    /// Starts everything below `place` and waits until all of it is ready.
    pub(crate) fn start(place: &Path, shape: Shape, story: Arc<Story>) -> anyhow::Result<Self> {
        let mut cluster = Self {
            network: Network::new()?,
            nodes: BTreeMap::new(),
            edges: Vec::new(),
            upstream: Upstream::start_at(OUTSIDE, "upstream")?,
            story,
            in_service: Nodes::default(),
            programs: programs()?,
            place: place.to_owned(),
            shape,
            interposer: Interposer::compile(place)?,
        };
        let (peers, ca_file) = (peers(shape.nodes)?, cluster.place("ca.pem"));
        for id in 1..=shape.nodes {
            let mut further = vec!["--peers", &peers];
            if id == 1 {
                further.extend(["--bootstrap", "--ca-file", &ca_file]);
            }
            cluster.add_node(id, &further)?;
        }
        eventually("the cluster to be made", SOON, || {
            cluster.ensure_running()?;
            cluster.access().map(|_access| true)
        })?;
        cluster.meet_clients();
        for id in 1..=shape.nodes {
            cluster.await_node(id)?;
        }
        cluster.start_edges()?;
        Ok(cluster)
    }

    fn start_edges(&mut self) -> anyhow::Result<()> {
        let bundle = self.place("edges.join");
        let uses = self.shape.edges.to_string();
        let token = ["token", "create", "--kind", "edge", "--write", &bundle];
        self.ok(&[&token[..], &["--uses", &uses]].concat())?;
        for number in 1..=self.shape.edges {
            let edge = self.add_edge(number, &format!("edge-{number}"), &bundle)?;
            self.edges.push(edge);
        }
        for edge in 0..self.edges.len() {
            self.await_edge(edge)?;
        }
        Ok(())
    }

    /// Starts one of the first nodes, which know each other from the start.
    fn add_node(&mut self, id: u64, further: &[&str]) -> anyhow::Result<()> {
        let host = node_host(id)?;
        self.network.add(&host)?;
        let known = self.known(id);
        let known: Vec<&str> = known.iter().map(String::as_str).collect();
        let name = host.name.clone();
        let mut process = self.new_node(&name, host, &[&known[..], further].concat())?;
        process.start()?;
        self.nodes.insert(id, process);
        Ok(())
    }

    /// Starts a node on a new host, which joins by a bundle and waits to be added; gives its number.
    ///
    /// # Errors
    /// Fails if it does not get in.
    pub fn join_node(&mut self, host: u64) -> anyhow::Result<u64> {
        let host = node_host(host)?;
        self.network.add(&host)?;
        let name = host.name.clone();
        let bundle = self.place(&format!("{name}.join"));
        self.ok(&["token", "create", "--kind", "node", "--write", &bundle])?;
        let mut process = self.new_node(&name, host, &["--join", &bundle])?;
        process.start()?;
        let file = process.data_dir.join("node.json");
        let id = wait_for(&format!("{name} to join"), SOON, || {
            let facts: Value = serde_json::from_str(&fs::read_to_string(&file)?)?;
            Ok(facts["id"].as_u64())
        })?;
        self.nodes.insert(id, process);
        Ok(id)
    }

    /// Puts a new node, which is not started yet, on the host of one that is gone for good.
    ///
    /// # Errors
    /// Fails if there is no node `old`.
    pub fn succeed(&mut self, old: u64, new: u64) -> anyhow::Result<()> {
        let host = self.node(old)?.host.clone();
        self.nodes.remove(&old);
        let known = self.known(new);
        let known: Vec<&str> = known.iter().map(String::as_str).collect();
        let process = self.new_node(&format!("control-{new}"), host, &known)?;
        self.nodes.insert(new, process);
        Ok(())
    }

    /// What a node is told that does not join.
    fn known(&self, id: u64) -> Vec<String> {
        words([
            ("--node-id", id.to_string()),
            ("--cluster-id", CLUSTER_ID.to_owned()),
            ("--cluster-key", self.place("cluster.key")),
        ])
    }

    fn new_node(&self, name: &str, host: Host, further: &[&str]) -> anyhow::Result<Process> {
        let data_dir = self.place(name);
        if let Some(mib) = self.shape.disk_mib {
            fs::create_dir_all(&data_dir)?;
            let size = format!("size={mib}m");
            let disk = ["-t", "tmpfs", "-o", &size, "none", &data_dir];
            system("mount", &disk, "")?;
        }
        let address = |port| format!("{}:{port}", host.address);
        let mut arguments = words([
            ("--data-dir", data_dir),
            ("--grpc", address(GRPC_PORT)),
            ("--raft", address(RAFT_PORT)),
            ("--rest", address(REST_PORT)),
            ("--admin-token-file", self.place("admin-token")),
            // They share the processors of this machine, and with clients at work.
            ("--timing", "dev".to_owned()),
        ]);
        let further = self.shape.settings.iter().chain(further);
        arguments.extend(further.map(|word| (*word).to_owned()));
        self.process(name, host, CONTROL, arguments)
    }

    /// Starts an edge on a new host, which joins under a name of its choice.
    ///
    /// # Errors
    /// Fails if it cannot be started.
    pub fn add_edge(&self, number: u64, name: &str, bundle: &str) -> anyhow::Result<Edge> {
        let host = edge_host(number)?;
        self.network.add(&host)?;
        let (place, address) = (host.name.clone(), host.address);
        let arguments = words([
            ("--data-dir", self.place(&place)),
            ("--edge-id", name.to_owned()),
            ("--join", bundle.to_owned()),
            ("--http", format!("{address}:{HTTP_PORT}")),
            ("--technical", format!("{address}:{TECHNICAL_PORT}")),
            ("--access-log", "off".to_owned()),
        ]);
        let mut process = self.process(&place, host, EDGE, arguments)?;
        process.start()?;
        let target = Target {
            name: name.to_owned(),
            address: SocketAddr::from((address, HTTP_PORT)),
            outages: Arc::new(AtomicU64::new(0)),
        };
        Ok(Edge { process, target })
    }

    /// A program that is to run on a host, with its files below `name`.
    fn process(
        &self,
        name: &str,
        host: Host,
        program: &str,
        arguments: Vec<String>,
    ) -> anyhow::Result<Process> {
        let orders = self.path(&format!("{name}.orders"));
        let previous = std::env::var_os("PREVIOUS").filter(|_| self.shape.is_previous);
        let previous = previous.filter(|directory| !directory.is_empty());
        let programs = previous.map_or_else(|| self.programs.clone(), PathBuf::from);
        Ok(Process {
            orders: self.interposer.orders(&orders)?,
            log: self.path(&format!("{name}.txt")),
            program: programs.join(program),
            data_dir: self.path(name),
            host,
            arguments,
            child: None,
        })
    }

    pub(super) fn path(&self, name: &str) -> PathBuf {
        self.place.join(name)
    }

    /// A file of this run, as an argument.
    #[must_use]
    pub fn place(&self, name: &str) -> String {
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

fn words<const N: usize>(pairs: [(&str, String); N]) -> Vec<String> {
    let pairs = pairs.into_iter();
    pairs
        .flat_map(|(flag, value)| [flag.to_owned(), value])
        .collect()
}

/// All first members as `--peers` spells them.
fn peers(nodes: u64) -> anyhow::Result<String> {
    let peers = (1..=nodes).map(|id| {
        let address = node_host(id)?.address;
        Ok(format!("{id}={address}:{RAFT_PORT}/{GRPC_PORT}"))
    });
    Ok(peers.collect::<anyhow::Result<Vec<_>>>()?.join(","))
}

/// Where the programs under test are: beside this one.
fn programs() -> anyhow::Result<PathBuf> {
    let here = std::env::current_exe()?;
    let here = here.parent().context("a program lies in a directory")?;
    for name in ["tidegate", CONTROL, EDGE] {
        let path = here.join(name);
        ensure!(path.exists(), "{} is missing: make build", path.display());
    }
    Ok(here.to_owned())
}

/// The end of a log.
pub(crate) fn last_lines(log: &str) -> String {
    let lines: Vec<&str> = log.lines().collect();
    lines[lines.len().saturating_sub(5)..].join("\n")
}
