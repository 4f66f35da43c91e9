//! `MediaService`, and who may find and download a file.

mod access;
mod handlers;

pub use self::{access::MediaRules, handlers::MediaService};
