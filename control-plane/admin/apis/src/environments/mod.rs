//! Environments, and the promotion of APIs between them.

mod create;
mod delete;
mod kind;
mod service;

pub use self::{kind::Environments, service::EnvironmentService};
