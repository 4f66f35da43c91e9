//! Names of edges and nodes, as certificates spell them.

use std::{fmt, str::FromStr};

/// Host name in every control-plane node's certificate, whatever its address: edges and peers
/// verify cluster membership, not a machine. `internal` is reserved for such names (ICANN, 2024).
pub const NODE_HOST: &str = "control.tidegate.internal";
/// The equivalent for relays. An edge accepts it only for configuration, which may come from any
/// source.
pub const RELAY_HOST: &str = "relay.tidegate.internal";
/// Maximum length of an edge name.
const NAME_CHARS_MAX: usize = 128;

/// The kind of a peer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum PeerKind {
    /// An edge gateway.
    Edge,
    /// A node of the control plane.
    Node,
}

impl PeerKind {
    /// As names and the replicated state spell it.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Edge => "edge",
            Self::Node => "node",
        }
    }
}

/// An edge or a node of one cluster. Its text form is a SPIFFE ID:
/// `spiffe://<cluster>/edge/<name>`.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Peer {
    /// Trust domain: the ID of the cluster.
    pub cluster: String,
    /// Its kind.
    pub kind: PeerKind,
    /// Name of an edge, number of a node.
    pub name: String,
}

/// The text is not a valid edge or node name.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("not the name of an edge or a node")]
pub struct InvalidName;

impl Peer {
    /// Returns the ID used in the replicated state: `edge/<name>` or `node/<number>`.
    #[must_use]
    pub fn id(&self) -> String {
        format!("{}/{}", self.kind.as_str(), self.name)
    }
}

impl fmt::Display for Peer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "spiffe://{}/{}", self.cluster, self.id())
    }
}

impl FromStr for Peer {
    type Err = InvalidName;

    fn from_str(text: &str) -> Result<Self, InvalidName> {
        let path = text.strip_prefix("spiffe://").ok_or(InvalidName)?;
        let (cluster, path) = path.split_once('/').ok_or(InvalidName)?;
        let (kind, name) = path.split_once('/').ok_or(InvalidName)?;
        let kind = match kind {
            "edge" => PeerKind::Edge,
            "node" => PeerKind::Node,
            _ => return Err(InvalidName),
        };
        if cluster.is_empty() || !is_edge_name(name) {
            return Err(InvalidName);
        }
        Ok(Self {
            cluster: cluster.to_owned(),
            kind,
            name: name.to_owned(),
        })
    }
}

/// True for 1 to 128 letters, digits, `.`, `_` and `-`: what a SPIFFE ID may hold between two
/// slashes.
#[must_use]
pub fn is_edge_name(name: &str) -> bool {
    let is_allowed = |b: u8| b.is_ascii_alphanumeric() || matches!(b, b'.' | b'_' | b'-');
    (1..=NAME_CHARS_MAX).contains(&name.len()) && name.bytes().all(is_allowed)
}
