//! Permissions, roles, groups and the settings of environments.

mod built_in;
pub(crate) mod kinds;
pub(crate) mod manifests;
mod name;
mod role;

pub use self::{
    built_in::{ADMIN, LEAD, OWNER, PRIMARY_OWNER, USER, built_in_role, built_in_roles},
    kinds::{
        DESCRIPTION_CHARS_MAX, ENVIRONMENT, GROUP, ROLE, RestrictedTags, default_api_role,
        keeps_members, media_bytes_max, minimum_score, requires_mapping, requires_review,
        restricted_tags, reviewers,
    },
    manifests::{
        AccountLink, MEMBERS, MemberSpec, MembersSpec, MembersTarget, ROLES_MAX, USER_MANIFEST,
        UserSpec,
    },
    name::{MEMBER_NAME_BYTES_MAX, ROLE_NAME_BYTES_MAX, check_access_name},
    role::Role,
};
pub use crate::permission::{Action, Grant, Permission, Permissions, Scope};
