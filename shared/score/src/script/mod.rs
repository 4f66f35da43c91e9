//! Custom functions in JavaScript. Each rule gets an engine of its own, without I/O.

mod convert;
mod host;
mod sandbox;

pub use sandbox::check_function;
pub(crate) use sandbox::{Sandbox, Script};
