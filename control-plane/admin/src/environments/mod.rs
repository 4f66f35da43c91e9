//! Environments, and the promotion of APIs between them.

mod create;
mod kind;
mod promotion;
mod service;

pub(crate) use self::{kind::Environments, service::EnvironmentService};
