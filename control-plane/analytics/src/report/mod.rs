//! Reports: their queries, and the reading of all stores that have a part of them.

mod query;
mod reader;

pub(crate) use self::reader::Reader;
pub use self::{query::ReportQuery, reader::Partial};
