//! The phases of one request, in the order of Gravitee APIM 4.6.

mod access;
mod flows;
mod phases;
mod push;
mod response;

pub(super) use phases::{Interruption, RequestPipeline, no_entrypoint};
