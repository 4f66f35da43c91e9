//! Environments, and the promotion of APIs between them.

mod create;
mod delete;
mod kind;
pub(crate) mod promotion;
mod service;

pub(crate) use self::{kind::Environments, service::EnvironmentService};
