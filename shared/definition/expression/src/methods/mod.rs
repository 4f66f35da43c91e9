//! The allowlist of Java methods that expressions may call. Any other method is a compile error.
//!
//! There is one table per receiver type. A name is resolved once; the receiver's runtime type
//! selects the entry.

mod arguments;
mod charset;
mod dates;
pub(crate) mod decimals;
mod entry;
mod list;
mod map;
mod method;
mod ordering;
mod scalar;
mod statics;
mod text;

pub(crate) use arguments::compile_anchored;
pub use dates::DatePattern;
pub(crate) use dates::{date_of_seconds, is_date_format};
pub(crate) use entry::ValueResult;
pub(crate) use list::item;
pub(crate) use map::entries;
pub(crate) use method::{Method, ResolveError, getter};
pub(crate) use ordering::compare;
pub(crate) use statics::{Function, find_constant, find_static, json_to_string, known_class};
pub(crate) use text::{char_at, repeat};
