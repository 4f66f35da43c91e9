//! Renders a request trace as stable JSON or as text.

mod json;
mod text;

pub(crate) use self::text::text;
pub(crate) use json::value;
