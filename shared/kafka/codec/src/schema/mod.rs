//! The layouts of all messages, from one table (`messages.txt`).

mod layout;
mod parse;
mod table;

pub use layout::{Field, FieldRole, Layout, Shape};
pub use table::{Direction, Embedded, api_keys, embedded, layout, versions};
