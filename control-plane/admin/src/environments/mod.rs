//! Environments, and the promotion of APIs between them.

mod create;
mod promotion;
mod service;

pub(crate) use self::service::EnvironmentService;
