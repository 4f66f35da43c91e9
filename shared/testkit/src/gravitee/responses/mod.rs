//! The bodies of responses. Those of version 2 follow Gravitee's OpenAPI documents. Those of version 1, and the payloads
//! of events, follow the Java classes that their comments name.

pub(super) mod apis;
pub(super) mod assets;
pub(super) mod consumers;
mod definitions;
pub(super) mod identity;
pub(super) mod json;
pub(super) mod pages;
pub(super) mod plans;
mod steps;
