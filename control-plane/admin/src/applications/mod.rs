//! Applications: the consumers of APIs.

mod kind;
mod service;
mod validate;

pub(crate) use self::service::{ApplicationService, render};
