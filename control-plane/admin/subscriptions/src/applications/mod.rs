//! Applications: the consumers of APIs.

mod kind;
mod service;
mod validate;

pub use self::{
    kind::ApplicationType,
    service::{ApplicationService, render},
};
