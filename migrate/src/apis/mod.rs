//! Translates APIs, and the categories and assets that they use.
//!
//! Each has a draft and may have a deployed version. No step is ever disabled: what edges cannot run arrives as a draft.

mod api;
mod assets;
mod categories;
mod contents;
mod definition;
mod deleted_groups;
mod dependencies;
mod findings;
mod json;
mod listeners;
mod pages;
mod plans;
mod properties;
#[cfg(test)]
mod tests;
mod versions;

pub(crate) use self::{
    api::translate, dependencies::MISSING_GROUP, properties::ENCRYPTED_PROPERTY,
};
