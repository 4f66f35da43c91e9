//! The token service: bearer tokens for operators and programs, and join tokens for edges and
//! nodes.

mod bundle;
mod lifetime;
mod long_lived;
mod render;
mod service;
mod user_tokens;
mod validate;

pub use self::long_lived::long_lived_join_tokens;
pub(crate) use self::{long_lived::has_joined_with, service::TokenService};

pub(crate) use self::render::render;
