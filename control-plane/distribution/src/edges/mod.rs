//! Edges as this node sees them, and as the whole cluster does. Never part of consensus: a node
//! that restarts learns its edges anew from their streams.

mod connected;
mod directory;
mod duplicate;
mod last_refusal;
mod last_seen;
mod line;
mod lookout;
mod peers;
mod refused;
mod registry;

pub(crate) use self::{connected::Connected, line::Asked};
pub use self::{
    directory::EdgeDirectory,
    duplicate::is_duplicate,
    last_seen::Attendance,
    line::AskError,
    lookout::Lookout,
    peers::{ANSWER_BYTES_MAX, QUESTION_BYTES_MAX},
    refused::refuses,
};
