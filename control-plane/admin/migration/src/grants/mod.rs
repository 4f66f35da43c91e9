//! Moves memberships. Each is merged from three versions: what a run last wrote, what is here, and what Gravitee has.

mod merge;
mod reconcile;
mod stored;
#[cfg(test)]
mod tests;

pub(crate) use self::{
    merge::Mode,
    reconcile::{Memo, UNFINISHED, reconcile},
};
