//! Decides what users may do. The store calls it, on the state that it reads or writes:
//!
//! - `UserCall::check` applies the method's rule to the resources that the request names.
//! - The [`KindRules`] of a kind check each operation of a write, whichever method has prepared it.
//! - [`visibility`] has the filters of lists and watches.
//!
//! An API, application or subscription that the caller may not read is reported as not found.

mod assets;
mod kinds;
mod operations;
mod request;
mod subject;
pub mod visibility;

pub use self::{
    assets::{may_list as may_list_asset, may_read as may_read_asset, may_use as may_use_asset},
    kinds::require as require_kind,
    operations::{Check, DocumentChange, KindRules, Watcher},
    request::{require_api, require_application, require_subscribable},
    subject::HasSubject,
};
pub(crate) use self::{kinds::require_readable, operations::operation_kind, request::UserCall};
