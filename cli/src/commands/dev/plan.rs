//! Which processes run on which addresses. Kept in the data directory, so that a second start comes
//! back on the same ports where they are still free.

use std::{
    collections::HashMap,
    fs::{self, File, TryLockError},
    net::{Ipv4Addr, SocketAddr, TcpListener},
};

use serde::{Deserialize, Serialize};
use serde_json::json;
use tidegate_model::{ShardingTags, TagError, TagSelector, tags::WILDCARD};

use super::layout::Layout;
use crate::{
    args::DevArgs,
    failure::Failure,
    output::{note, pretty},
    private_file,
};

/// The processes of one local system.
#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Plan {
    pub cluster_id: String,
    pub control: Vec<ControlAddresses>,
    pub edges: Vec<EdgeAddresses>,
    pub upstream: SocketAddr,
    #[serde(skip)]
    _claims: Ports,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct ControlAddresses {
    pub grpc: SocketAddr,
    pub raft: SocketAddr,
    #[serde(default = "usual_rest")]
    pub rest: SocketAddr,
    #[serde(default = "usual_console")]
    pub console: SocketAddr,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub(super) struct EdgeAddresses {
    pub http: SocketAddr,
    pub https: SocketAddr,
    #[serde(default = "usual_kafka")]
    pub kafka: SocketAddr,
    #[serde(default = "usual_kafka_tls")]
    pub kafka_tls: SocketAddr,
    pub technical: SocketAddr,
    pub tags: String,
}

impl Plan {
    /// Chooses addresses: those of the last start, else the defaults, else free ones.
    pub(super) fn prepare(layout: &Layout, args: &DevArgs) -> Result<Self, Failure> {
        let saved = Self::load(layout)?;
        if let Some(saved) = &saved
            && saved.control.len() != usize::from(args.nodes)
        {
            return Err(Failure::usage(format!(
                "{} holds a cluster of {count}: give --nodes {count}, or another --data-dir",
                layout.root().display(),
                count = saved.control.len(),
            )));
        }
        let tags: Vec<&str> = args.edge_tags.split(';').map(str::trim).collect();
        if tags.len() > usize::from(args.edges).max(1) {
            return Err(Failure::usage(format!(
                "--edge-tags names {} edges, but --edges is {}",
                tags.len(),
                args.edges
            )));
        }
        for tags in &tags {
            selector(tags).map_err(|error| Failure::usage(format!("--edge-tags: {error}")))?;
        }
        let mut ports = Ports {
            avoids_defaults: args.free_ports,
            ..Ports::default()
        };
        let control = (0..usize::from(args.nodes))
            .map(|index| {
                let last = saved.as_ref().and_then(|saved| saved.control.get(index));
                let offset = 10 * u16::try_from(index).unwrap_or_default();
                let base = 7400 + offset;
                Ok(ControlAddresses {
                    grpc: ports.take(last.map(|last| last.grpc), base)?,
                    raft: ports.take(last.map(|last| last.raft), base + 1)?,
                    rest: ports.take(last.map(|last| last.rest), REST_PORT + offset)?,
                    console: ports.take(last.map(|last| last.console), CONSOLE_PORT + offset)?,
                })
            })
            .collect::<Result<Vec<_>, Failure>>()?;
        let edges = (0..usize::from(args.edges))
            .map(|index| {
                let last = saved.as_ref().and_then(|saved| saved.edges.get(index));
                let offset = 100 * u16::try_from(index).unwrap_or_default();
                Ok(EdgeAddresses {
                    http: ports.take(last.map(|last| last.http), 8082 + offset)?,
                    https: ports.take(last.map(|last| last.https), 8443 + offset)?,
                    kafka: ports.take(last.map(|last| last.kafka), KAFKA_PORT + offset)?,
                    kafka_tls: ports
                        .take(last.map(|last| last.kafka_tls), KAFKA_TLS_PORT + offset)?,
                    technical: ports.take(last.map(|last| last.technical), 18082 + offset)?,
                    tags: tags.get(index).copied().unwrap_or_default().to_owned(),
                })
            })
            .collect::<Result<Vec<_>, Failure>>()?;
        let upstream = ports.take_upstream(saved.as_ref().map(|saved| saved.upstream))?;
        let cluster_id = saved.map_or_else(
            || uuid::Uuid::new_v4().to_string(),
            |saved| saved.cluster_id,
        );
        let plan = Self {
            cluster_id,
            control,
            edges,
            upstream,
            _claims: ports,
        };
        private_file::write(&layout.plan(), pretty(&json!(plan)).as_bytes())?;
        Ok(plan)
    }

    fn load(layout: &Layout) -> Result<Option<Self>, Failure> {
        let path = layout.plan();
        if !path.exists() {
            return Ok(None);
        }
        serde_json::from_str(&fs::read_to_string(&path)?)
            .map(Some)
            .map_err(|error| Failure::failed(format!("{} is corrupt: {error}", path.display())))
    }

    /// Returns the node URLs for an edge's `--control`.
    pub(super) fn control_urls(&self) -> String {
        let nodes = self.control.iter();
        let urls = nodes.map(|node| format!("https://{}", node.grpc));
        urls.collect::<Vec<_>>().join(",")
    }

    /// Returns the value of `--portal-gateways`.
    pub(super) fn gateways(&self) -> serde_json::Value {
        let chosen = std::env::var("TIDEGATE_KAFKA_PLAIN").ok();
        let chosen = chosen.and_then(|address| address.parse::<SocketAddr>().ok());
        let chosen = chosen.filter(|address| address.port() != 0);
        let gateways = self.edges.iter().flat_map(|edge| {
            let tags: Vec<_> = match edge.tags.as_str() {
                "" => vec![WILDCARD],
                written => written.split_terminator(',').collect(),
            };
            let mut kafka = chosen.unwrap_or(edge.kafka);
            if kafka.ip().is_unspecified() {
                kafka = loopback(kafka.port());
            }
            [
                json!({"tags": tags, "url": format!("http://{}", edge.http), "kafkaPlain": kafka}),
                json!({"tags": tags, "url": format!("https://{}", edge.https)}),
            ]
        });
        gateways.collect()
    }

    /// Returns the value of `--peers`.
    pub(super) fn peers(&self) -> String {
        let peers = self
            .control
            .iter()
            .enumerate()
            .map(|(index, node)| format!("{}={}/{}", index + 1, node.raft, node.grpc.port()));
        peers.collect::<Vec<_>>().join(",")
    }
}

/// REST port of the first node.
const REST_PORT: u16 = 8083;

/// Plain-HTTP port of the first node's console.
const CONSOLE_PORT: u16 = 8084;

/// Port of the first edge for Kafka clients.
const KAFKA_PORT: u16 = 9092;

/// The same with TLS. The ports of brokers follow the other one.
const KAFKA_TLS_PORT: u16 = 9091;

/// Default for files saved before that address existed.
fn usual_kafka_tls() -> SocketAddr {
    loopback(KAFKA_TLS_PORT)
}

/// Default for files saved before the Kafka address existed.
fn usual_kafka() -> SocketAddr {
    loopback(KAFKA_PORT)
}

/// Default for files saved before the REST address existed.
fn usual_rest() -> SocketAddr {
    loopback(REST_PORT)
}

/// Default for files saved before the console existed.
fn usual_console() -> SocketAddr {
    loopback(CONSOLE_PORT)
}

impl ControlAddresses {
    /// Returns the origin of the console. Browsers send its cookie to every port of the host, so
    /// that is not the one under which edges are shown.
    pub(super) fn console_origin(&self) -> String {
        format!("http://localhost:{}", self.console.port())
    }
}

impl EdgeAddresses {
    /// True if the edge gets APIs without tags, such as the sample.
    pub(super) fn takes_untagged(&self) -> bool {
        selector(&self.tags).is_ok_and(|selector| selector.accepts(&ShardingTags::default()))
    }
}

fn selector(tags: &str) -> Result<TagSelector, TagError> {
    TagSelector::parse_setting(&tags.split(',').collect::<Vec<_>>())
}

/// Fallback ports: below the range that outgoing connections take their ports from, so that a process that starts again
/// finds its port free.
const FALLBACK_PORTS: std::ops::Range<u16> = 20_000..32_000;

/// Allocates free loopback ports, each to one system only.
#[derive(Debug, Default)]
pub(super) struct Ports {
    /// A port is probed here and bound by a child later. File locks stop another system from taking
    /// it in between.
    claims: HashMap<u16, Option<File>>,
    avoids_defaults: bool,
}

impl Ports {
    fn take(&mut self, last: Option<SocketAddr>, default_port: u16) -> Result<SocketAddr, Failure> {
        let default_port = (!self.avoids_defaults).then_some(default_port);
        let preferred = last.map(|last| last.port()).into_iter().chain(default_port);
        let start = rand::random_range(FALLBACK_PORTS);
        let fallback = (start..FALLBACK_PORTS.end).chain(FALLBACK_PORTS.start..start);
        for port in preferred.chain(fallback) {
            if !self.claims.contains_key(&port)
                && let Some(claim) = claim(port)
                && TcpListener::bind(loopback(port)).is_ok()
            {
                self.claims.insert(port, claim);
                return Ok(loopback(port));
            }
        }
        Err(Failure::failed("no free port on 127.0.0.1"))
    }

    /// Allocates the upstream's port and warns if it changed, because API definitions are not
    /// updated automatically.
    fn take_upstream(&mut self, last: Option<SocketAddr>) -> Result<SocketAddr, Failure> {
        let taken = self.take(last, 9900)?;
        if let Some(last) = last.filter(|last| *last != taken) {
            note(&format!(
                "{last} is in use, so the sample upstream has moved to {taken}: change the target of APIs that lead there, \
                 such as Echo"
            ));
        }
        Ok(taken)
    }
}

/// Locks a port for the lifetime of the returned file. Returns `None` if another system holds it.
/// If locking is unavailable, the claim succeeds without a file.
fn claim(port: u16) -> Option<Option<File>> {
    let folder = std::env::temp_dir().join("tidegate-dev-ports");
    let file =
        fs::create_dir_all(&folder).and_then(|()| File::create(folder.join(port.to_string())));
    match file {
        Ok(file) => match file.try_lock() {
            Ok(()) => Some(Some(file)),
            Err(TryLockError::WouldBlock) => None,
            Err(TryLockError::Error(_)) => Some(None),
        },
        Err(_unusable) => Some(None),
    }
}

fn loopback(port: u16) -> SocketAddr {
    SocketAddr::from((Ipv4Addr::LOCALHOST, port))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_occupied_port_is_replaced_by_a_free_one() {
        let occupied = TcpListener::bind(loopback(0)).unwrap();
        let port = occupied.local_addr().unwrap().port();
        let mut ports = Ports::default();
        let given = ports.take(Some(loopback(port)), port).unwrap();
        assert_ne!(given.port(), port);
    }

    #[test]
    fn can_avoid_default_ports() {
        // The OS never assigns an ephemeral port from the fallback range.
        let free = TcpListener::bind(loopback(0)).unwrap().local_addr();
        let default_port = free.unwrap().port();
        let mut ports = Ports {
            avoids_defaults: true,
            ..Ports::default()
        };
        assert_ne!(ports.take(None, default_port).unwrap().port(), default_port);
    }

    #[test]
    fn no_port_is_given_twice() {
        let free = TcpListener::bind(loopback(0))
            .unwrap()
            .local_addr()
            .unwrap()
            .port();
        let mut ports = Ports::default();
        let first = ports.take(None, free).unwrap();
        assert_ne!(ports.take(None, free).unwrap(), first);
    }
}
