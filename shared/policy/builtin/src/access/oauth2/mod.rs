//! `oauth2`: a plan or step that introspects access tokens at an authorisation server (RFC 7662).

mod config;
mod policy;
#[cfg(test)]
mod tests;
mod verifier;

pub use config::OAuth2Config;
pub use policy::{
    INSUFFICIENT_SCOPE, INVALID_RESPONSE, INVALID_TOKEN, MISSING_HEADER, MISSING_SERVER,
    MISSING_TOKEN, NAME, OAuth2, SERVER_UNAVAILABLE,
};
pub use verifier::OAuth2Verifier;
