//! `cluster …`: membership, status, diagnosis and backups.

mod backup;
mod dispatch;
mod formatting;
mod rotate;

pub(super) use dispatch::run;
