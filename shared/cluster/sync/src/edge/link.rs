//! Where an edge is: with its stream, with a transfer, with its newest view.

use super::{
    Position,
    exchange::{CloseReason, Preparation},
    receive::Receiving,
    walk::Walking,
};
use crate::{
    limits::{BEAT_MS, TRANSFER_STALL_MS, dead_after_ms},
    pace::BeatPace,
};

/// Beats that may announce a newer version before the stream counts as stalled.
const BEHIND_BEATS_MAX: u32 = 3;

#[derive(Debug)]
pub(super) enum Link {
    Down,
    Greeting {
        since_ms: u64,
        /// The only view to take on this stream; `None` if a node decides.
        view_id: Option<String>,
    },
    Up(Box<Up>),
}

impl Link {
    /// Gives what is on its way, which is then no longer expected.
    pub(super) fn take_transfer(&mut self) -> Transfer {
        match self {
            Self::Up(up) => std::mem::replace(&mut up.transfer, Transfer::Idle),
            Self::Down | Self::Greeting { .. } => Transfer::Idle,
        }
    }

    /// When the next [`tick`](Self::tick) is due; `None` while no stream is open.
    pub(super) fn deadline_ms(&self) -> Option<u64> {
        match self {
            Self::Down => None,
            Self::Greeting { since_ms, .. } => Some(since_ms + dead_after_ms(BEAT_MS) + 1),
            Self::Up(up) if matches!(up.transfer, Transfer::Idle) => Some(up.beats.deadline_ms()),
            Self::Up(up) => {
                let stalled_ms = up.progress_ms + TRANSFER_STALL_MS + 1;
                Some(up.beats.deadline_ms().min(stalled_ms))
            }
        }
    }

    /// Whether a beat is due. Fails if the node fell silent, or a transfer does not get on.
    pub(super) fn tick(&mut self, now_ms: u64) -> Result<bool, CloseReason> {
        match self {
            Self::Down => Ok(false),
            Self::Greeting { since_ms, .. } => {
                let is_dead = now_ms.saturating_sub(*since_ms) > dead_after_ms(BEAT_MS);
                match is_dead {
                    true => Err(CloseReason::Dead),
                    false => Ok(false),
                }
            }
            Self::Up(up) => {
                if up.beats.peer_is_dead(now_ms) {
                    return Err(CloseReason::Dead);
                }
                let is_busy = !matches!(up.transfer, Transfer::Idle);
                if is_busy && now_ms.saturating_sub(up.progress_ms) > TRANSFER_STALL_MS {
                    return Err(CloseReason::Stalled);
                }
                Ok(up.beats.due(now_ms))
            }
        }
    }
}

/// State that lives only as long as one stream.
#[derive(Debug)]
pub(super) struct Up {
    pub(super) view_id: String,
    pub(super) beats: BeatPace,
    pub(super) transfer: Transfer,
    pub(super) progress_ms: u64,
    pub(super) behind_beats: u32,
    /// A delta already failed: the node has one more try, by Merkle diff.
    pub(super) has_diverged: bool,
}

impl Up {
    /// Takes note of a beat that announces something which the edge waits for, or does not.
    pub(super) fn beaten(&mut self, is_behind: bool) -> Result<(), CloseReason> {
        let is_waiting = is_behind && matches!(self.transfer, Transfer::Idle);
        self.behind_beats = if is_waiting { self.behind_beats + 1 } else { 0 };
        match self.behind_beats < BEHIND_BEATS_MAX {
            true => Ok(()),
            false => Err(CloseReason::Stalled),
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
    /// Stored in an earlier life, and not active since: a node that knows it says when.
    Prepared,
    /// With the milliseconds that the acknowledgement will name.
    Activating(u32),
}

impl Stage {
    /// While nothing is done.
    pub(super) fn resting(active: Option<Position>, held: Option<Position>) -> Self {
        match active == held {
            true => Self::Settled,
            false => Self::Prepared,
        }
    }
}
