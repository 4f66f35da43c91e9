//! Decides what users may do. The store calls it, on the state that it reads or writes:
//!
//! - [`UserCall::check`] applies the method's rule to the resources that the request names.
//! - [`check_operations`] checks every operation of a write, whichever method has prepared it. An
//!   operation without a rule needs an administrator.
//! - [`visibility`] has the filters of lists and watches.
//!
//! An API, application or subscription that the caller may not read is reported as not found.

mod administrators;
mod api_operations;
mod assets;
mod kinds;
mod operations;
mod request;
mod subject;
mod user_operations;
pub(crate) mod visibility;

pub(crate) use self::{
    administrators::{keep_administrator, rely_on_admin_user},
    assets::{may_list as may_list_asset, may_read as may_read_asset, may_use as may_use_asset},
    kinds::{require as require_kind, require_readable},
    operations::{allows, check_operations},
    request::{UserCall, require_api, require_application, require_subscribable},
    subject::HasSubject,
};
