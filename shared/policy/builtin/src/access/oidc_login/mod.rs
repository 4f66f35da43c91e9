//! `oidc-login`: logs browsers in with OpenID Connect. Their sessions are encrypted cookies, so edges keep no state.

mod config;
mod cookie;
mod id_token;
mod login;
mod parameters;
mod pending;
mod policy;
mod provider;
mod reachability;
mod response;
mod session;
mod step;
#[cfg(test)]
mod tests;

pub use config::{ClientAuthentication, OidcLoginConfig};
pub use policy::OidcLogin;
