//! Permissions, roles, groups and the settings of environments.

mod built_in;
mod kinds;
mod name;
mod permission;
mod role;

pub use self::{
    built_in::{ADMIN, OWNER, PRIMARY_OWNER, USER, built_in_role, built_in_roles},
    kinds::{
        ENVIRONMENT, GROUP, ROLE, default_api_role, media_bytes_max, minimum_score, requires_review,
    },
    name::{MEMBER_NAME_BYTES_MAX, ROLE_NAME_BYTES_MAX, check_access_name},
    permission::{Action, Permission, Permissions, Scope},
    role::Role,
};
