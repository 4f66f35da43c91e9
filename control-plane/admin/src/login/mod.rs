//! Logins by password and through an OpenID provider. Each starts a session: a token that expires.

mod oidc;
mod service;
mod session;

pub use self::oidc::{ClaimMapping, OidcLogin, OidcUsers};
pub(crate) use self::service::{LoginService, client_network};
