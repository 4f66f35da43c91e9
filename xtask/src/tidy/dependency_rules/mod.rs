//! The dependencies that each crate of the workspace may have.

mod admin;
mod all;
mod control_plane;
mod edge;
mod rule;
mod shared;
mod tools;

pub(super) use self::{all::find, rule::Rule};
