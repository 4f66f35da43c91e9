//! What goes into an edge session and what comes out of it.

use std::sync::Arc;

use bytes::Bytes;
use tidegate_proto::sync::v1::{Ask, EdgeMessage, NodeMessage, Source};
use tidegate_view::{
    Hash, RootPin, SignedKeyset, SignedManifest, TrustedKeyset, VerifiedOrder, VerifiedView,
};

use super::{Alarm, Floors, Position};
use crate::node::ObjectChange;

/// What an edge says about itself.
#[derive(Debug, Clone, Default)]
pub struct EdgeFacts {
    /// Stable name.
    pub edge_id: String,
    /// New at every start.
    pub boot_id: String,
    /// Version of the binary.
    pub version: String,
    /// Region label.
    pub region: String,
    /// Environment id.
    pub environment: String,
    /// Sharding tags as configured.
    pub tags: Vec<String>,
    /// Addresses for display.
    pub addresses: Vec<(String, String)>,
    /// Whether it accepts `X-Forwarded-For` from any client.
    pub trusts_all_clients: bool,
}

/// What an edge knows when it starts.
#[derive(Debug)]
pub struct Boot {
    /// The edge itself.
    pub facts: EdgeFacts,
    /// The only root of trust.
    pub pin: RootPin,
    /// Keysets from the cache, oldest first, already accepted by [`TrustedKeyset`].
    pub trust: Option<(TrustedKeyset, Vec<SignedKeyset>)>,
    /// The newest verified view of the cache; the base of the next delta.
    pub held: Option<Arc<VerifiedView>>,
    /// True if `held` is already active.
    pub is_active: bool,
    /// Objects of `held` that could not be compiled.
    pub refusals: Vec<PreparedObjectRefusal>,
    /// Positions that were active before.
    pub floors: Floors,
    /// Spreads the beats of many edges.
    pub seed: u64,
}

/// What happens to the session.
#[derive(Debug)]
pub enum Input {
    /// A stream is open; the edge speaks first.
    Connected,
    /// The same to a relay. It hands on the view that a node would give this edge, and no other that it has from one.
    Relayed {
        /// Tags the edge may claim, by its certificate; empty for any.
        allowed: Vec<String>,
    },
    /// The stream is gone.
    Disconnected,
    /// A message of the node.
    Node(NodeMessage),
    /// Answer to [`Effect::Prepare`]: the view is stored and compiled, with these exceptions.
    Prepared {
        /// Objects that could not be used.
        refusals: Vec<PreparedObjectRefusal>,
        /// Time from receipt to readiness.
        apply_ms: u32,
    },
    /// Answer to [`Effect::Prepare`]: the view cannot be compiled as a whole, and what there was before stays in use.
    Unusable {
        /// Why, for people.
        detail: String,
    },
    /// Answer to [`Effect::Activate`]: requests see the view, and the floor is on disk.
    Activated,
    /// Answer to [`Effect::Challenge`].
    Challenge {
        /// The id it gave.
        id: u64,
        /// Bytes that nobody can foretell.
        random: Hash,
    },
    /// Time passed; due at [`EdgeSession::deadline_ms`](super::EdgeSession::deadline_ms) at the latest.
    Tick,
}

/// An object that could not be compiled.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PreparedObjectRefusal {
    /// Object kind.
    pub kind: String,
    /// Object id.
    pub id: String,
    /// Stable code, upper snake case.
    pub code: String,
    /// Field inside the object.
    pub path: String,
    /// Text for people.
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
    /// How the view differs from `from`; nothing if it began with nothing.
    pub changes: Vec<ObjectChange>,
}

/// What the driver must do, in order.
///
/// What concerns the edge itself comes before what needs the stream: a driver that finds the stream broken may drop the
/// rest.
#[derive(Debug)]
pub enum Effect {
    /// Send to the node.
    Send(EdgeMessage),
    /// Send a beat with this position; the driver adds its counters.
    Beat(Option<Position>),
    /// Store, compile, then answer with [`Input::Prepared`] or [`Input::Unusable`].
    Prepare(Preparation),
    /// Swap, raise the floor, then answer with [`Input::Activated`].
    Activate(Arc<VerifiedView>),
    /// Keep this chain for the next start.
    KeepKeysets(Vec<SignedKeyset>),
    /// Keep and use this key of the environment's API-key hashes.
    KeepPepper(Bytes),
    /// Answer a question while this stream lasts.
    Ask(Ask),
    /// Answer with [`Input::Challenge`].
    Challenge(u64),
    /// Run an order, and answer the question of that id while this stream lasts.
    Run(u64, VerifiedOrder),
    /// Keep and use this key of the environment's encrypted properties.
    KeepPropertyKey(Bytes),
    /// Raise an alarm.
    Alarm(Alarm),
    /// These nodes serve edges now.
    Sources(Vec<Source>),
    /// The node will stop; its peers may be used instead.
    Move(Vec<String>),
    /// End the stream after what was sent.
    Close(CloseReason),
}

impl Effect {
    /// True if there is no point in it once the stream is gone.
    pub(crate) fn needs_stream(&self) -> bool {
        match self {
            Self::Send(_)
            | Self::Beat(_)
            | Self::Ask(_)
            | Self::Challenge(_)
            | Self::Run(..)
            | Self::Sources(_)
            | Self::Close(_) => true,
            Self::Prepare(_)
            | Self::Activate(_)
            | Self::KeepKeysets(_)
            | Self::KeepPepper(_)
            | Self::KeepPropertyKey(_)
            | Self::Alarm(_)
            | Self::Move(_) => false,
        }
    }
}

/// Why a stream ends.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CloseReason {
    /// The node was silent for two and a half beats.
    #[error("the node fell silent")]
    Dead,
    /// The node announced newer versions without sending them, or stopped amid a transfer.
    #[error("the node makes no progress")]
    Stalled,
    /// The node does not take this edge.
    #[error("rejected with {code}: {detail}")]
    Rejected {
        /// Code of the node.
        code: String,
        /// Text of the node.
        detail: String,
    },
    /// The node asked the edge to move.
    #[error("the node drains")]
    Drained,
    /// The node offered something untrue: it is not asked again for a while.
    #[error("untrusted source: {0}")]
    Untrusted(&'static str),
}
