//! The records of the audit log, and their masked patches.

mod append;
mod masking;
mod patch;

pub use self::{
    append::{action_op, append, has_filled_share, is_on},
    masking::shown_patch,
    patch::{Patches, present},
};
