//! Users, groups, roles and memberships as they are stored, and the rights that follow from them.
//!
//! Everything is a function of a state. Names are IDs: those of users and groups in lower case,
//! those of roles in upper case. The state machine deletes a membership with its target, member or
//! role, so a name that is used again inherits nothing.

mod collections;
mod error;
mod exclusion;
mod grants;
mod id_set;
mod member_targets;
mod membership;
mod principal;
mod rights;
mod target;
#[cfg(test)]
mod tests;
mod user;

pub use self::{
    collections::{
        ENVIRONMENTS, GROUPS, MEMBERSHIPS, PASSWORDS, ROLES, USERS, decode, encode, role,
    },
    error::AccessError,
    exclusion::{group_keeps_members, group_requires_mapping, is_uuid, unknown_name_effect},
    id_set::IdSet,
    membership::{Declaration, Manager, Membership},
    principal::{Principal, Visible},
    rights::Rights,
    target::{Member, Target},
    user::{EndedLink, FormerLogin, Registration, User},
};
