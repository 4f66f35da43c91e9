//! Directory of the edges connected to this node and to its peers. It is not replicated: a
//! restarted node relearns its edges from their streams.

mod change_notifier;
mod connected;
mod directory;
mod duplicate;
mod last_rejection;
mod last_seen;
mod peers;
mod query_channel;
mod registry;
mod rejected_objects;

pub use self::{
    change_notifier::ChangeNotifier,
    directory::EdgeDirectory,
    duplicate::is_duplicate,
    last_seen::LastSeenTracker,
    peers::{QUERY_BYTES_MAX, RESPONSE_BYTES_MAX},
    query_channel::QueryError,
    rejected_objects::rejects_object,
};
pub(crate) use self::{connected::ConnectionGuard, query_channel::EdgeQuery};
