//! Stores roles, groups and users.
//!
//! None is ever deleted: plans and pages refer to them by name, and a later object of that name would inherit those references.

mod documents;
mod groups;
mod roles;
#[cfg(test)]
mod tests;
mod users;

pub(crate) use self::{groups::Groups, roles::Roles, users::Users};
