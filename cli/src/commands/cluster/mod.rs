//! `cluster …`: who is in the control plane, how it is, what is wrong, and its backups.

mod backup;
mod dispatch;
mod rotate;
mod shape;

pub(super) use dispatch::run;
