//! Assembles the operator API from the crates in `control-plane/admin`: one list each of its kinds, its write rules, its
//! services and the tasks of the leader.

pub(crate) mod data_migration;
mod kinds;
mod leader_tasks;
mod parts;
mod services;
mod write_rules;

pub(crate) use self::{parts::AdminParts, services::routes};

#[cfg(test)]
mod tests;
