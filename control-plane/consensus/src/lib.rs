//! Control-plane consensus: the only crate that depends on openraft.
//!
//! The rest of the program uses [`Consensus`] to propose transactions, wait for linearizable reads,
//! subscribe to applied entries and transfer leadership. The rules are in `tidegate-state`, the
//! on-disk format in `tidegate-storage`.
//!
//! ```text
//!   propose ─► leader? ─no─► Forward over mutual TLS ─► propose on the leader
//!                 │yes
//!                 ▼
//!   openraft ─► log adapter ─► fsync on a quorum ─► state machine adapter ─► apply, one batch ─► reply, events
//! ```
//!
//! Supervision is crash-only: if a consensus task dies, a write fails or an entry cannot be
//! decoded, the process exits within a second. Log entries are never skipped.

#![warn(missing_docs)]

mod admission;
mod attempt;
mod check_quorum;
mod disk_reserve;
mod disk_watchdog;
mod error;
mod forward;
mod handle;
mod leadership;
mod log;
mod members;
mod messages;
mod network;
mod node_registry;
mod options;
mod peer_liveness;
mod peers;
mod pending_reads;
mod pipeline;
mod propose;
mod read_index;
mod recovery;
mod replica_check;
mod reverted_logs;
mod runtime;
mod service;
mod state_machine;
mod status;
#[cfg(test)]
mod storage_suite_tests;
mod supervise;
mod transfer;
mod types;

pub use error::{Error, MembershipChangeError, ProposeError, ReadError};
pub use handle::{Consensus, NodeIo};
pub use leadership::Leadership;
pub use members::MemberChange;
pub use messages::reencode_messages;
pub use node_registry::{EvictionReason, Incarnation};
pub use options::{Member, Options, PeerTls, Timing};
pub use peers::{Connect, Transport};
pub use recovery::{force_sole_voter, init_from_state};
pub use service::RaftEndpoint;
pub use state_machine::AppliedBatch;
pub use status::Status;
pub use supervise::Compaction;
pub use tidegate_storage::{Refill, StateDb, StateView};
