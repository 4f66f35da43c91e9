//! The rules between teams. Authors choose IDs, names, hosts and paths, so none of them proves anything.
//!
//! A rule rejects a write that would affect an object which the caller may not edit. If the caller may edit it, as
//! administrators always may, the write goes ahead with a notice.

mod check;
mod groups;
mod names;
mod owners;
mod route_index;
mod routes;
mod used_ids;
mod write;

pub use self::{
    check::TeamIsolation,
    groups::require_usable,
    names::{APPLICATIONS, Identifiers, NameSpace, name_space, of_api, of_record},
    owners::{Owners, owner_group, unconfirmed_owner, with_owner_group},
    route_index::RouteIndex,
    used_ids::{UsedIds, was_used},
};
