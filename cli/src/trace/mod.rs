//! What a traced request did: as a stable value for programs, as text for people.

mod json;
mod text;

pub(crate) use self::text::text;
pub(crate) use json::value;
