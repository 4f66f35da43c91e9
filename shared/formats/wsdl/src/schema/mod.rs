//! Reads the XML Schema types that operations use.

mod complex;
mod globals;
mod reader;

pub(crate) use globals::{Globals, is_builtin};
pub(crate) use reader::Reader;
