//! Applications: the consumers of APIs.

mod kind;
mod name_index;
mod service;
mod validate;

pub use self::{
    kind::ApplicationType,
    service::{ApplicationService, render},
    validate::validate,
};
