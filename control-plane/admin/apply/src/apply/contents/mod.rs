//! The `pages` and `apiMedia` of an API definition, which become pages and files of the API.
//!
//! They never make a definition fail. An entry that cannot be stored stays in the draft, with a notice. That is only
//! known once the draft is written, so the request is then prepared again without that entry.

mod entries;
mod files;
mod identity;
mod reference;
mod store;
mod take;

pub(super) use take::{Contents, Rejected};

pub(crate) use self::{
    entries::{FILE_NAME, KEY, TEMPLATE, keys},
    reference::{SEPARATE, is_reference, restore},
};
