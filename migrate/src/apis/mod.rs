//! Translates APIs, and the categories and assets that they use.
//!
//! Each has a draft and may have a deployed version. No step is ever disabled: what edges cannot run arrives as a draft.

mod api;
mod assets;
mod categories;
mod definition;
mod dependencies;
mod findings;
mod json;
mod pages;
mod plans;
mod properties;
#[cfg(test)]
mod tests;
mod versions;

pub(crate) use self::{
    api::translate, dependencies::WAITS_FOR_ASSET, properties::ENCRYPTED_PROPERTY,
};
