//! Exports an API as a file.

mod api;
mod members;
mod parts;

pub(crate) use self::{api::export, parts::ApiContents};
