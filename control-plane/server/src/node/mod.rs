//! The identity of this node: its ID and data directory, and its record in the replicated state.

mod file;
mod leadership;
mod record;

pub(crate) use self::{
    file::{NodeError, NodeFile, Recovery},
    leadership::transfer_leadership,
    record::keep as keep_record,
};
