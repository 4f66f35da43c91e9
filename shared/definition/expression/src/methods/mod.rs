//! The Java methods that expressions may call: everything else is refused when compiling.
//!
//! One table per receiver type. A name is resolved once; which entry runs is decided by the value met.

mod arguments;
mod charset;
mod dates;
pub(crate) mod decimals;
mod entry;
mod list;
mod map;
mod method;
mod scalar;
mod statics;
mod text;

pub(crate) use arguments::matches_whole;
pub use dates::DatePattern;
pub(crate) use entry::Outcome;
pub(crate) use list::item;
pub(crate) use map::entries;
pub(crate) use method::{Method, Unresolved, getter};
pub(crate) use statics::{Function, find_constant, find_static, json_to_string, known_class};
pub(crate) use text::{char_at, repeat};
