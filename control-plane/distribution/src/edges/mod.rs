//! Edges as this node sees them, and as the whole cluster does. Never part of consensus: a node
//! that restarts learns its edges anew from their streams.

mod attendance;
mod directory;
mod duplicate;
mod last_refusal;
mod line;
mod lookout;
mod peers;
mod refused;
mod registry;

pub use self::{
    attendance::Attendance,
    directory::EdgeDirectory,
    duplicate::is_duplicate,
    line::AskError,
    lookout::Lookout,
    peers::{ANSWER_BYTES_MAX, QUESTION_BYTES_MAX},
    refused::refuses,
};
pub(crate) use self::{line::Asked, registry::Connected};
