//! The kinds of resources. `get`, `describe`, `delete`, `export`, `edit`, `lint`, `watch` and completion all work from
//! one table.

mod kind;
mod table;

pub(crate) use kind::{Kind, KindClient};
pub(crate) use table::{KINDS, find, parser};
