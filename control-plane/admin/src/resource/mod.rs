//! Operations common to every kind of named resource: lookup, etags, paged lists, put, delete,
//! `apply` and export. Kind-specific behaviour is in the hooks: [`Kind`] and [`Declarative`].
//!
//! Applications and assets implement both traits. A new kind implements only
//! [`PlainHooks`](plain::PlainHooks), and is listed in [`registry`].

mod apply;
pub(crate) mod calls;
mod declarative;
mod export;
mod kind;
pub(crate) mod plain;
mod read;
mod registry;
mod service;
#[cfg(test)]
pub(crate) mod test_kind;
mod write;

pub(crate) use self::{
    apply::{Applied, apply},
    declarative::{Declarative, Header, Prepared, Request, by_id_or_name, check_name_is_free},
    export::export,
    kind::{Kind, Record},
    read::{ResourceRef, find, list},
    registry::plain_kinds,
    service::ResourceService,
    write::{check_count, check_level, create, delete, put, require_revision, update},
};
