//! Stores APIs, and the categories and assets that they use.
//!
//! A deployment keeps the draft of its time, which reviews, promotions and exports read. So the first step stores the version
//! that Gravitee runs as the draft, and the second deploys it and then stores Gravitee's draft.

mod api;
mod assets;
mod categories;
mod documents;
mod media;
mod pages;
mod protection;
mod restrict;
mod stored;
#[cfg(test)]
mod tests;

pub(crate) use self::{api::Apis, assets::Assets, categories::Categories};
