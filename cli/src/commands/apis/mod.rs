//! APIs with their plans, reviews and health, and the assets that they share.

mod addresses;
pub(crate) mod assets;
pub(crate) mod debug;
mod kind;
mod listed_members;
pub(crate) mod plans;
pub(crate) mod reviews;
mod service;
pub(crate) mod status;

pub(crate) use self::{
    kind::{KIND, export_without, row},
    service::{all, client, find},
};
