//! What the control plane has, what it should have, and the writes between the two. No I/O, and no clock.

mod differ;
mod manifest;
mod report;
#[cfg(test)]
mod tests;

pub(crate) use self::{
    differ::{Differ, Write},
    manifest::{Id, Kind, Manifest, Stored, fail_closed},
    report::problem,
};
