//! Ends uploads, responses and tunnels whose key, subscription, plan or API has been withdrawn.

mod access;
mod registry;

pub(super) use self::{access::Access, registry::OpenStreams};
