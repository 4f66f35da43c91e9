//! Stores roles, groups, users and the environment's rules.
//!
//! None is ever deleted: plans and pages refer to them by name, and a later object of that name would inherit those references.

mod documents;
mod environment;
mod groups;
mod roles;
#[cfg(test)]
mod tests;
mod users;

pub(crate) use self::{
    environment::{Environments, is_reviewed_in_gravitee},
    groups::Groups,
    roles::Roles,
    users::Users,
};
