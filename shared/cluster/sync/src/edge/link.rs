//! State of an edge's stream, transfer and newest view.

use super::{
    Position,
    exchange::{CloseReason, Preparation},
    receive::Receiving,
    walk::Walking,
};
use crate::{
    limits::{HEARTBEAT_MS, TRANSFER_STALL_MS, dead_after_ms},
    timers::HeartbeatTimer,
};

/// Heartbeats that may announce a newer version before the stream counts as stalled.
const BEHIND_HEARTBEATS_MAX: u32 = 3;

#[derive(Debug)]
pub(super) enum Link {
    Down,
    Greeting {
        since_ms: u64,
        /// The only views accepted on this stream; `None` if the node decides.
        view_ids: Option<Vec<String>>,
    },
    Up(Box<StreamState>),
}

impl Link {
    /// Takes the current transfer, leaving `Idle`.
    pub(super) fn take_transfer(&mut self) -> Transfer {
        match self {
            Self::Up(stream) => std::mem::replace(&mut stream.transfer, Transfer::Idle),
            Self::Down | Self::Greeting { .. } => Transfer::Idle,
        }
    }

    /// When the next [`tick`](Self::tick) is due; `None` while no stream is open.
    pub(super) fn deadline_ms(&self) -> Option<u64> {
        match self {
            Self::Down => None,
            Self::Greeting { since_ms, .. } => Some(since_ms + dead_after_ms(HEARTBEAT_MS) + 1),
            Self::Up(stream) if matches!(stream.transfer, Transfer::Idle) => {
                Some(stream.heartbeat.deadline_ms())
            }
            Self::Up(stream) => {
                let stalled_ms = stream.progress_ms + TRANSFER_STALL_MS + 1;
                Some(stream.heartbeat.deadline_ms().min(stalled_ms))
            }
        }
    }

    /// Returns whether a heartbeat is due. Fails if the node timed out or a transfer stalled.
    pub(super) fn tick(&mut self, now_ms: u64) -> Result<bool, CloseReason> {
        match self {
            Self::Down => Ok(false),
            Self::Greeting { since_ms, .. } => {
                let is_dead = now_ms.saturating_sub(*since_ms) > dead_after_ms(HEARTBEAT_MS);
                if is_dead {
                    Err(CloseReason::Dead)
                } else {
                    Ok(false)
                }
            }
            Self::Up(stream) => {
                if stream.heartbeat.peer_is_dead(now_ms) {
                    return Err(CloseReason::Dead);
                }
                let is_busy = !matches!(stream.transfer, Transfer::Idle);
                if is_busy && now_ms.saturating_sub(stream.progress_ms) > TRANSFER_STALL_MS {
                    return Err(CloseReason::Stalled);
                }
                Ok(stream.heartbeat.due(now_ms))
            }
        }
    }
}

/// State that lives only as long as one stream.
#[derive(Debug)]
pub(super) struct StreamState {
    pub(super) view_id: String,
    pub(super) heartbeat: HeartbeatTimer,
    pub(super) transfer: Transfer,
    pub(super) progress_ms: u64,
    pub(super) behind_heartbeats: u32,
    /// A delta has already failed; the node gets one more try, by Merkle diff.
    pub(super) has_diverged: bool,
}

impl StreamState {
    /// Records a heartbeat. Fails after too many that announce a version which is not being sent.
    pub(super) fn on_heartbeat(&mut self, is_behind: bool) -> Result<(), CloseReason> {
        let is_waiting = is_behind && matches!(self.transfer, Transfer::Idle);
        self.behind_heartbeats = if is_waiting {
            self.behind_heartbeats + 1
        } else {
            0
        };
        if self.behind_heartbeats < BEHIND_HEARTBEATS_MAX {
            Ok(())
        } else {
            Err(CloseReason::Stalled)
        }
    }
}

#[derive(Debug)]
pub(super) enum Transfer {
    Idle,
    Receiving(Box<Receiving>),
    Walking(Box<Walking>),
}

/// Whether the newest stored view is active yet.
#[derive(Debug)]
pub(super) enum Stage {
    Settled,
    Preparing(Box<Preparation>),
    /// Stored before a restart and not active since. A node that knows this version triggers its
    /// activation.
    Prepared,
    /// Holds the apply time in milliseconds, for the ack.
    Activating(u32),
}

impl Stage {
    /// Returns the stage when no work is in progress.
    pub(super) fn idle(active: Option<Position>, held: Option<Position>) -> Self {
        if active == held {
            Self::Settled
        } else {
            Self::Prepared
        }
    }
}
