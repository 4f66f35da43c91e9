//! Validates raw settings and applies the defaults.

use std::{
    net::{Ipv6Addr, SocketAddr},
    path::{Path, PathBuf},
    sync::Arc,
    time::Duration,
};

use tidegate_control_admin::{InvalidDomains, RestrictedDomains};
use tidegate_control_distribution::dynamic_values::{InvalidProxy, Reach, SystemProxy};
use tidegate_telemetry::LogFormat;

use super::{
    error::ConfigError,
    join::JoinSource,
    peers::{self, PeersError},
    raw::RawConfig,
    settings::{Certificates, Config, KeyFiles, Placement, RestPort, Timing},
};

/// Where a node keeps its data unless told otherwise: relative, so that a trial needs no root.
const DATA_DIR: &str = "tidegate-data/control";
/// Port of the operator and edge API; loopback until an operator decides to expose it.
const GRPC: &str = "127.0.0.1:7400";
/// Port between nodes.
const RAFT: &str = "127.0.0.1:7401";
/// Port of the REST API.
const REST: &str = "127.0.0.1:8083";
/// Number of a lone node.
const NODE_ID: u64 = 1;
/// Free space that writes need: what RocksDB still writes on its own once they stop, several times over.
const DISK_RESERVE_MIB: u64 = 256;
/// Most edges that one node serves, and what it serves unless told otherwise.
const EDGES_MAX: usize = 20_000;
/// Life of certificates: short enough that a stolen one is of little use, long enough for a day without a control plane.
const CERTIFICATE_LIFE: Duration = Duration::from_secs(86_400);
/// With less, nobody renews in time.
const CERTIFICATE_LIFE_MIN: Duration = Duration::from_secs(2);
/// With more, revoking would be the only way to get rid of anybody.
const CERTIFICATE_LIFE_MAX: Duration = Duration::from_secs(90 * 86_400);
/// Longest accepted cluster name; it travels in every message between nodes.
const CLUSTER_ID_CHARS_MAX: usize = 64;
/// Longest region label; it travels with every list of nodes.
const REGION_BYTES_MAX: usize = 64;

impl Config {
    pub(super) fn validate(raw: &RawConfig) -> Result<Self, ConfigError> {
        let data_dir = data_dir(raw);
        let log_format = match raw.log_format.as_deref() {
            None => LogFormat::default(),
            Some(text) => text
                .parse()
                .map_err(
                    |error: tidegate_telemetry::LoggingError| ConfigError::Invalid {
                        setting: "log-format",
                        reason: error.to_string(),
                    },
                )?,
        };
        let grpc = address(raw.grpc, GRPC, "grpc")?;
        let raft = address(raw.raft, RAFT, "raft")?;
        if grpc == raft && grpc.port() != 0 {
            return Err(ConfigError::Invalid {
                setting: "raft",
                reason: format!("{raft} is the gRPC address too"),
            });
        }
        let rest = rest_port(raw, [grpc, raft])?;
        let placement = placement(raw)?;
        let certificates = certificates(raw, &data_dir)?;
        let keys = key_files(raw, &data_dir);
        Ok(Self {
            data_dir,
            grpc,
            raft,
            rest,
            placement,
            certificates,
            keys,
            log_format,
            reach: Reach {
                allows_link_local: raw.allow_link_local.unwrap_or(false),
                proxy: system_proxy(raw.system_proxy.as_deref())?,
            },
            restricted_domains: domains(raw.restricted_domains.as_deref())?,
            disk_reserve_mib: raw.disk_reserve_mib.unwrap_or(DISK_RESERVE_MIB),
            edges_max: edges_max(raw.edges_max)?,
        })
    }
}

fn edges_max(given: Option<usize>) -> Result<usize, ConfigError> {
    match given.unwrap_or(EDGES_MAX) {
        count @ ..=EDGES_MAX => Ok(count),
        count => Err(ConfigError::Invalid {
            setting: "edges-max",
            reason: format!("{count} is more than {EDGES_MAX}"),
        }),
    }
}

pub(super) fn data_dir(raw: &RawConfig) -> PathBuf {
    let given = raw.data_dir.clone();
    given.unwrap_or_else(|| PathBuf::from(DATA_DIR))
}

pub(super) fn domains(names: Option<&str>) -> Result<Option<Arc<RestrictedDomains>>, ConfigError> {
    let names = names.filter(|names| !names.is_empty()).map(str::parse);
    let domains = names.transpose().map_err(|error: InvalidDomains| {
        let reason = error.to_string();
        let setting = "restricted-domains";
        ConfigError::Invalid { setting, reason }
    })?;
    Ok(domains.map(Arc::new))
}

fn system_proxy(url: Option<&str>) -> Result<Option<SystemProxy>, ConfigError> {
    let proxy = url.map(str::parse).transpose();
    proxy.map_err(|error: InvalidProxy| ConfigError::Invalid {
        setting: "system-proxy",
        reason: error.to_string(),
    })
}

fn address(
    given: Option<SocketAddr>,
    default: &str,
    setting: &'static str,
) -> Result<SocketAddr, ConfigError> {
    match given {
        Some(address) => Ok(address),
        None => default
            .parse()
            .map_err(|error: std::net::AddrParseError| ConfigError::Invalid {
                setting,
                reason: error.to_string(),
            }),
    }
}

fn rest_port(raw: &RawConfig, others: [SocketAddr; 2]) -> Result<RestPort, ConfigError> {
    let address = address(raw.rest, REST, "rest")?;
    if others.contains(&address) && address.port() != 0 {
        return Err(ConfigError::Invalid {
            setting: "rest",
            reason: format!("{address} is another address of this node too"),
        });
    }
    let origins = raw.rest_origins.as_deref().map(str::parse).transpose();
    let origins = origins.map_err(
        |error: tidegate_rest::InvalidOrigins| ConfigError::Invalid {
            setting: "rest-origins",
            reason: error.to_string(),
        },
    )?;
    Ok(RestPort {
        address,
        is_given: raw.rest.is_some(),
        origins,
    })
}

/// True for what a name or an address is made of.
fn is_host(text: &str) -> bool {
    let fine = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '.' | ':' | '*');
    !text.is_empty() && text.chars().all(fine)
}

fn advertise(raw: &RawConfig) -> Result<Option<String>, ConfigError> {
    let Some(given) = &raw.advertise else {
        return Ok(None);
    };
    let invalid = |reason: String| {
        let setting = "advertise";
        Err(ConfigError::Invalid { setting, reason })
    };
    if raw.peers.is_some() {
        return invalid("not with peers, which say it for every node".to_owned());
    }
    let host = given.trim_matches(['[', ']']);
    if host.parse::<Ipv6Addr>().is_ok() {
        return Ok(Some(format!("[{host}]")));
    }
    if !is_host(host) || host.contains([':', '*']) {
        return invalid(format!(
            "{given:?} is neither a name nor an address without a port"
        ));
    }
    Ok(Some(host.to_owned()))
}

fn certificates(raw: &RawConfig, data_dir: &Path) -> Result<Certificates, ConfigError> {
    let hosts = raw.hosts.as_deref().unwrap_or_default().split(',');
    let hosts: Vec<String> = hosts
        .map(|host| host.trim().to_owned())
        .filter(|host| !host.is_empty())
        .collect();
    if let Some(host) = hosts.iter().find(|host| !is_host(host)) {
        return Err(ConfigError::Invalid {
            setting: "hosts",
            reason: format!("{host:?} is neither a name nor an address"),
        });
    }
    let life = match raw.certificate_life.as_deref() {
        None => CERTIFICATE_LIFE,
        Some(text) => humantime::parse_duration(text)
            .ok()
            .filter(|life| (CERTIFICATE_LIFE_MIN..=CERTIFICATE_LIFE_MAX).contains(life))
            .ok_or_else(|| ConfigError::Invalid {
                setting: "certificate-life",
                reason: format!("{text:?} is no time from 2s to 90days"),
            })?,
    };
    Ok(Certificates {
        ca_file: raw
            .ca_file
            .clone()
            .unwrap_or_else(|| data_dir.join("ca.pem")),
        hosts,
        life,
    })
}

fn placement(raw: &RawConfig) -> Result<Placement, ConfigError> {
    let join = raw.join.as_deref().map(JoinSource::new);
    let bootstrap = raw.bootstrap.unwrap_or(false);
    if join.is_some() && (bootstrap || raw.peers.is_some() || raw.cluster_id.is_some()) {
        return Err(ConfigError::Invalid {
            setting: "join",
            reason:
                "not with bootstrap, peers or cluster-id: the cluster is there and says who it is"
                    .to_owned(),
        });
    }
    let default = if join.is_some() { 0 } else { NODE_ID };
    let node_id = raw.node_id.unwrap_or(default);
    if raw.node_id == Some(0) {
        return Err(ConfigError::Invalid {
            setting: "node-id",
            reason: "0 is not a node number".to_owned(),
        });
    }
    let peers = peers::parse(raw.peers.as_deref().unwrap_or_default())?;
    if !peers.is_empty() {
        if !peers.iter().any(|peer| peer.id == node_id) {
            return Err(PeersError::SelfMissing(node_id).into());
        }
        if raw.cluster_id.is_none() {
            return Err(ConfigError::Missing {
                setting: "cluster-id",
                reason: "with peers: every node must name the same cluster",
            });
        }
    }
    if let Some(id) = &raw.cluster_id {
        let fine = |c: char| c.is_ascii_alphanumeric() || matches!(c, '-' | '_' | '.');
        if id.is_empty() || id.len() > CLUSTER_ID_CHARS_MAX || !id.chars().all(fine) {
            return Err(ConfigError::Invalid {
                setting: "cluster-id",
                reason: format!(
                    "expected 1 to {CLUSTER_ID_CHARS_MAX} letters, digits, '-', '_' or '.'"
                ),
            });
        }
    }
    let region = raw.region.clone().unwrap_or_default();
    if region.len() > REGION_BYTES_MAX || region.chars().any(char::is_control) {
        return Err(ConfigError::Invalid {
            setting: "region",
            reason: format!("expected at most {REGION_BYTES_MAX} bytes without control characters"),
        });
    }
    let timing = match raw.timing.as_deref() {
        None | Some("lan") => Timing::Lan,
        Some("wan") => Timing::Wan,
        Some("dev") => Timing::Dev,
        Some(other) => {
            return Err(ConfigError::Invalid {
                setting: "timing",
                reason: format!("found {other:?}, expected lan, wan or dev"),
            });
        }
    };
    Ok(Placement {
        node_id,
        cluster_id: raw.cluster_id.clone(),
        peers,
        advertise: advertise(raw)?,
        bootstrap,
        join,
        region,
        timing,
    })
}

fn key_files(raw: &RawConfig, data_dir: &Path) -> KeyFiles {
    let or =
        |given: &Option<PathBuf>, name: &str| given.clone().unwrap_or_else(|| data_dir.join(name));
    KeyFiles {
        cluster_key: or(&raw.cluster_key, "cluster.key"),
        root_key: data_dir.join("root.key"),
        admin_token: or(&raw.admin_token_file, "admin-token"),
    }
}
