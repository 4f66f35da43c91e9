//! Memberships: their service, and the `members` and `groups` of API definitions.

mod changes;
mod export;
mod import;
mod names;
mod service;

pub(crate) use self::{
    changes::require_no_ownership,
    export::{add_to_export, groups_of},
    import::Import,
    names::{grantable_role, render_owner},
    service::MemberService,
};
