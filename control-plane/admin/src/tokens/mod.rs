//! Tokens: bearer tokens of people and programs, and those that let edges and nodes join.

mod bundle;
mod lasting;
mod render;
mod service;
mod validate;

pub use self::lasting::lasting_join_tokens;
pub(crate) use self::{lasting::has_joined_by, service::TokenService};
