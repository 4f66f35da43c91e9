//! What a node learns about an edge from its stream.

use tidegate_view::Hash;

use crate::edge::Position;

/// What an edge told about itself.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Report {
    /// The edge is alive; its active position and alarms.
    Alive {
        /// Active at the edge.
        active: Option<Position>,
        /// Alarms since the start, by code.
        alarms: Vec<(String, u64)>,
        /// Whether a write to its cache has failed and is still being retried.
        is_cache_stale: bool,
    },
    /// A position is active.
    Active(Position),
    /// The edge refused a whole update.
    Refused {
        /// What it refused.
        position: Option<Position>,
        /// Stable code.
        code: String,
        /// Text for people.
        detail: String,
    },
    /// The edge could not use single objects of a version; replaces what it said before.
    Nacked {
        /// The version.
        position: Position,
        /// The objects.
        objects: Vec<RefusedObject>,
    },
}

/// One object an edge could not use.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RefusedObject {
    /// Object kind.
    pub kind: String,
    /// Object id.
    pub id: String,
    /// Hash of the refused bytes.
    pub object_hash: Hash,
    /// Stable code, upper snake case.
    pub code: String,
    /// Field inside the object.
    pub path: String,
    /// Text for people.
    pub message: String,
    /// Number of the deployment that the edge serves instead.
    pub kept_deployment: Option<u64>,
}
