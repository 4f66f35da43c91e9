//! Ends uploads, responses and tunnels whose key, subscription, plan, API or consent has been withdrawn, or whose JWT has expired.

mod access;
mod registry;

pub(super) use self::{access::Access, registry::OpenStreams};
