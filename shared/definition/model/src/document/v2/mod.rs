//! Definitions of version 2, and of version 1 before it, made into version 4 documents.
//!
//! Everything the old format can say is moved to its place in the new one. A [`Notice`] tells what is left out or behaves
//! differently, and nothing else, so that it is read. Members this module does not know stay where they were: the canonical
//! document keeps and reports them like those of any other definition. Both spellings of members are read, `snake_case` as
//! the old runtime writes it and `camelCase` as management does.
//!
//! Source: the v2 definition schema and Gravitee's own v2 → v4 migration.

mod conversion;
mod convert;
mod endpoints;
mod fields;
mod flows;
mod plans;
mod proxy;
mod services;
#[cfg(test)]
mod tests;

#[cfg(doc)]
use crate::violation::Notice;

pub(super) use convert::{convert, convert_organization, is_converted};
