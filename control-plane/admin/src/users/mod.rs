//! Users with their passwords, and the kinds `Group` and `Role`.

mod account;
mod declare;
mod groups;
mod offboard;
mod passwords;
mod roles;
mod service;

pub(crate) use self::{
    account::{check_profile, find, put, user_name},
    declare::declare,
    groups::Groups,
    passwords::{PasswordChecks, stored_hash},
    roles::Roles,
    service::UserService,
};
