//! The rules between teams. Authors choose IDs, names, hosts and paths, so none of them proves anything.
//!
//! A rule rejects a write that would affect an object which the caller may not edit. If the caller may edit it, as
//! administrators always may, the write goes ahead with a notice.

mod check;
mod findings;
mod groups;
mod names;
mod owners;
mod routes;
#[cfg(test)]
mod tests;
mod used_ids;
mod write;

use self::write::Write;
pub(crate) use self::{
    check::check,
    findings::findings,
    groups::require_usable,
    owners::{add_owners, owner_group, unconfirmed_owner, with_owner_group},
    routes::RouteCache,
    used_ids::{record_used_ids, was_used},
    write::Notices,
};
