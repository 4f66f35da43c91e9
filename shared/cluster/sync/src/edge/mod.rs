//! The edge side: what an edge trusts, stores and runs.
//!
//! ```text
//!  Down ──Connected──▶ Greeting ──Accept──▶ Up: Idle ──Update──▶ Receiving ──▶ Preparing
//!   ▲                                        ▲   └───Offer──▶ Walking ────────────▲ │
//!   │                                        │                                      ▼
//!   └── Disconnected, Close                  └────── Ack{ACTIVE} ◀────────── Activating
//! ```
//! Architecture invariant: a view becomes active only as a `VerifiedView`, and never below its
//! minimum revision. Every other byte of a stream is untrusted.

mod activation;
mod alarm;
mod exchange;
mod link;
mod min_revisions;
mod outbox;
mod queries;
mod receive;
mod reply;
mod session;
mod trust;
mod walk;

pub use alarm::{Alarm, AlarmCode};
pub use exchange::{
    CloseReason, EdgeInfo, Effect, Input, ObjectRejection, Preparation, StartupState,
};
pub use min_revisions::MinRevisions;
pub use session::EdgeSession;
pub use tidegate_view::Position;
