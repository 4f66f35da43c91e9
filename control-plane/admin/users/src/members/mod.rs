//! Memberships: their service, and the `members` and `groups` of API definitions.

mod changes;
mod declare;
mod former_ids;
pub mod gateway_controller;
mod names;
mod rights;
mod service;
#[cfg(test)]
mod tests;

pub use self::{
    changes::{delete, granted, ownership, store},
    declare::{Declared, MembersManifest, adopted, declare, line, of_removed_manifests},
    former_ids::{former_id_key, resolve_former_id},
    names::{grantable_role, groups_of, render_member, render_owner},
    rights::MembershipRules,
    service::{MemberService, require_listable},
};
pub(crate) use self::{
    changes::{hand_over, require_no_ownership},
    names::{member as parse_member, render_target, require_exists},
};
