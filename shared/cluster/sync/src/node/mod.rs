//! The node's half: what one stream sends to one edge, and when.
//!
//! ```text
//!            newest ≠ held                loaded                 all sent
//!   Idle ───────────────▶ Loading ───────────────▶ Sending ───────────────▶ Awaiting
//!    ▲                       │ root not kept          │ Refuse{DIVERGED}       │
//!    │                       ▼                        ▼                        │
//!    │                    Offering ◀──────────────────┘                        │
//!    │                     ↻ an object is gone: the next version               │
//!    │                       └──────────── Want{complete} ────────────────────▶│
//!    └───────── Ack{ACTIVE}, or Ack{PREPARED}, followed by Activate ◀──────────┘
//! ```
//! Newer versions that appear during a transfer only replace `newest`: a slow edge skips
//! intermediate versions, and nothing queues.

mod delta;
mod hello;
mod offer;
mod reply;
mod report;
mod session;

pub use delta::{Delta, delta_changes};
pub use hello::{HelloError, ValidHello, check_hello};
pub use offer::RequestedObject;
pub use report::{RejectedObject, Report};
pub use session::{CloseReason, Effect, Input, NodeSession, SessionParams};
use tidegate_view::{Position, SignedManifest, ViewTree};

/// One published version of a view: the signed manifest and its tree.
#[derive(Debug, Clone)]
pub struct PublishedView {
    /// Epoch, revision and root of the manifest.
    pub position: Position,
    /// The signed manifest that an edge verifies.
    pub manifest: SignedManifest,
    /// The tree whose root is `position.root`.
    pub tree: ViewTree,
}
