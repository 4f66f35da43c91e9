//! Disaster recovery, run while the node does not: `tidegate-control recover` and `tidegate-control restore`.
//!
//! What can be wrong is found before anything is changed. A data directory on which one of them was cut off is marked:
//! its node does not start, and the same command may be run again.
//!
//! Both end with a data directory whose node is the whole cluster, in a higher epoch. The epoch is what makes it safe:
//! nodes left behind are refused by it, and edges follow it although revisions may have gone back. Only the root keys
//! can raise it.

mod beginning;
mod cluster_key;
mod recover;
mod restore;
mod single_node;

pub(crate) use self::{
    recover::{RecoverArguments, recover},
    restore::{RestoreArguments, restore},
};
