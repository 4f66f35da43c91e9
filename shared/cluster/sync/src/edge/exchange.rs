//! Inputs and effects of an edge session.

use std::sync::Arc;

use bytes::Bytes;
use tidegate_proto::sync::v1::{Ask, EdgeMessage, NodeMessage, Source, UnsafeSetting};
use tidegate_view::{
    Hash, RootPin, SignedKeyset, SignedManifest, TrustedKeyset, VerifiedDebugRequest, VerifiedView,
};

use super::{Alarm, MinRevisions, Position};
use crate::object_change::ObjectChange;

/// Metadata that an edge reports about itself.
#[derive(Debug, Clone, Default)]
pub struct EdgeInfo {
    /// Stable name.
    pub edge_id: String,
    /// New at every start.
    pub boot_id: String,
    /// Version of the binary.
    pub version: String,
    /// Region label.
    pub region: String,
    /// Environment ID.
    pub environment: String,
    /// Sharding tags that it includes and excludes. Without inclusions they select everything.
    pub tags: Vec<String>,
    /// Whether it wants only what has no tags, unless its token has some.
    pub untagged_only: bool,
    /// Addresses for display.
    pub addresses: Vec<(String, String)>,
    /// Whether it accepts `X-Forwarded-For` from any client.
    pub trusts_all_clients: bool,
    /// Whether the edge has no `--geoip-database`.
    pub lacks_geoip_database: bool,
    /// Whether it counts limits in the control plane, if it says so.
    pub shares_counters: Option<bool>,
    /// The edge's servers, as `TYPE/ID`.
    pub servers: Vec<String>,
    /// The edge's tenant; empty if it has none.
    pub tenant: String,
    /// The settings that `doctor` advises against.
    pub unsafe_settings: Vec<UnsafeSetting>,
}

/// An edge's state at startup.
#[derive(Debug)]
pub struct StartupState {
    /// The edge itself.
    pub info: EdgeInfo,
    /// The only root of trust.
    pub pin: RootPin,
    /// Keysets from the cache, oldest first, already accepted by [`TrustedKeyset`].
    pub trust: Option<(TrustedKeyset, Vec<SignedKeyset>)>,
    /// The newest verified view of the cache; the base of the next delta.
    pub held: Option<Arc<VerifiedView>>,
    /// True if `held` is already active.
    pub is_active: bool,
    /// Objects of `held` that could not be compiled.
    pub rejections: Vec<ObjectRejection>,
    /// Anti-rollback state: the positions that were active before.
    pub min_revisions: MinRevisions,
    /// Seed for heartbeat jitter.
    pub seed: u64,
}

/// An event for the session.
#[derive(Debug)]
pub enum Input {
    /// A stream to a node is open. The edge sends first.
    Connected,
    /// A stream to a relay is open. The edge accepts only the exact view that a node would grant
    /// it.
    Relayed {
        /// Tags the edge may claim, by its certificate; empty for any.
        allowed: Vec<String>,
    },
    /// The stream is gone.
    Disconnected,
    /// A message of the node.
    Node(NodeMessage),
    /// Result of [`Effect::Prepare`]: the view is stored and compiled, except for the rejected
    /// objects.
    Prepared {
        /// Objects that could not be used.
        rejections: Vec<ObjectRejection>,
        /// Time from receipt to readiness.
        apply_ms: u32,
    },
    /// Result of [`Effect::Prepare`]: the view as a whole cannot be compiled, and the previous one
    /// stays active.
    Unusable {
        /// Human-readable reason.
        detail: String,
    },
    /// Result of [`Effect::Activate`]: the view serves requests, and the minimum revision is on
    /// disk.
    Activated,
    /// The held view was compiled again, because a secret has changed.
    Recompiled {
        /// The view. The input is ignored if it is no longer held.
        position: Position,
        /// All objects that cannot be used now.
        rejections: Vec<ObjectRejection>,
    },
    /// Result of [`Effect::Challenge`].
    Challenge {
        /// The ID from the effect.
        id: u64,
        /// Unpredictable random bytes.
        random: Hash,
    },
    /// Time passed; due at [`EdgeSession::deadline_ms`](super::EdgeSession::deadline_ms) at the latest.
    Tick,
}

/// An object that could not be compiled.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ObjectRejection {
    /// Object kind.
    pub kind: String,
    /// Object ID.
    pub id: String,
    /// Stable code, upper snake case.
    pub code: String,
    /// Field inside the object.
    pub path: String,
    /// Human-readable message.
    pub message: String,
    /// Number of the deployment that is served instead.
    pub kept_deployment: Option<u64>,
}

/// A verified view to store and compile.
#[derive(Debug, Clone)]
pub struct Preparation {
    /// The view.
    pub view: Arc<VerifiedView>,
    /// Its manifest as signed, for the cache.
    pub signed: SignedManifest,
    /// Root the changes start from.
    pub from: Hash,
    /// How the view differs from `from`; empty if the base was empty.
    pub changes: Vec<ObjectChange>,
}

/// Actions for the driver, in order.
///
/// Local effects come before those that need the stream, so a driver that finds the stream broken
/// may drop the rest.
#[derive(Debug)]
#[expect(clippy::large_enum_variant, reason = "an effect is handled at once")]
pub enum Effect {
    /// Send to the node.
    Send(EdgeMessage),
    /// Send a heartbeat with this position; the driver adds its counters.
    Heartbeat(Option<Position>),
    /// Store and compile, then respond with [`Input::Prepared`] or [`Input::Unusable`].
    Prepare(Preparation),
    /// Swap views, raise the minimum revision, then respond with [`Input::Activated`].
    Activate(Arc<VerifiedView>),
    /// Persist this chain for the next start.
    StoreKeysets(Vec<SignedKeyset>),
    /// Persist and use this key for the environment's API-key hashes.
    StorePepper(Bytes),
    /// Respond to a query while this stream is open.
    Query(Ask),
    /// Respond with [`Input::Challenge`].
    Challenge(u64),
    /// Run a debug request and respond to the query with that ID while this stream is open.
    RunDebug(u64, VerifiedDebugRequest),
    /// Persist and use this key for the environment's encrypted properties.
    StorePropertyKey(Bytes),
    /// Raise an alarm.
    Alarm(Alarm),
    /// These nodes serve edges now.
    Sources(Vec<Source>),
    /// The node will stop; its peers may be used instead.
    Move(Vec<String>),
    /// Close the stream after the pending sends.
    Close(CloseReason),
}

impl Effect {
    /// Returns true if the effect is pointless once the stream is closed.
    pub(crate) fn needs_stream(&self) -> bool {
        match self {
            Self::Send(_)
            | Self::Heartbeat(_)
            | Self::Query(_)
            | Self::Challenge(_)
            | Self::RunDebug(..)
            | Self::Sources(_)
            | Self::Close(_) => true,
            Self::Prepare(_)
            | Self::Activate(_)
            | Self::StoreKeysets(_)
            | Self::StorePepper(_)
            | Self::StorePropertyKey(_)
            | Self::Alarm(_)
            | Self::Move(_) => false,
        }
    }
}

/// Why a stream is closed.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CloseReason {
    /// The node sent nothing for 2.5 heartbeat intervals.
    #[error("heartbeat timeout: the node is not responding")]
    Dead,
    /// The node announced newer versions without sending them, or stopped amid a transfer.
    #[error("the node makes no progress")]
    Stalled,
    /// The node rejected this edge.
    #[error("rejected with {code}: {detail}")]
    Rejected {
        /// Code of the node.
        code: String,
        /// Text of the node.
        detail: String,
    },
    /// The node requested that the edge reconnect elsewhere.
    #[error("the node is draining")]
    Drained,
    /// The node sent invalid data and is avoided for a while.
    #[error("untrusted source: {0}")]
    Untrusted(&'static str),
}
