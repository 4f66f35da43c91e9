//! The cache of [derived indexes](crate::derived), and the journal that tells what has changed for them.

pub(crate) mod cache;
pub(crate) mod journal;
