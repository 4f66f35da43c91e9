//! Memberships: their service, and the `members` and `groups` of API definitions.

mod changes;
mod declare;
mod export;
mod import;
mod names;
mod service;

pub(crate) use self::{
    changes::{hand_over, require_no_ownership},
    declare::{Declared, declare, line},
    export::{add_to_export, groups_of},
    import::Import,
    names::{grantable_role, member as parse_member, render_owner, render_target, require_exists},
    service::MemberService,
};
