//! The developer portal, `tidegate.portal.v1`, and what it shows: pages, media and categories.
//!
//! **A call.** [`catalogue`] takes callers without a token too, limits them, and copies chosen fields, never a document. Searches
//! read a cache on each node that follows the stored events. [`consumer`] confines a request to the user's applications, and
//! passes it to the operator's handler. The portal's own port mounts no operator route.
//!
//! **A page.** Each write of a page also writes its outline, which is all that trees read, and its earlier revision, and rewrites
//! one document of the tree, so that two writes to it conflict. Each read evaluates the template, resolves links and sanitises.
//! Accepted terms are stored as evaluated, under their digest.
//!
//! **A file** has a small document that describes it and another with its bytes, so lists and the audit log never read them.
//! Every upload rewrites one lock document, so the limit on the total holds.

#![allow(
    clippy::missing_errors_doc,
    missing_debug_implementations,
    reason = "only a node uses this crate, and every failure is an `AdminError`"
)]

pub mod catalogue;
pub mod categories;
pub mod consumer;
pub mod media;
pub mod media_service;
pub mod pages;
pub mod settings;
