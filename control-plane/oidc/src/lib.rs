//! Login through an OpenID provider: the authorisation code flow with PKCE.
//!
//! A node stores nothing between [`Provider::begin`] and [`Provider::complete`], so any node completes a login. The
//! caller keeps the verifier secret, and compares `state` with that of the redirect.

mod arguments;
mod claims;
mod discovery;
mod error;
mod exchange;
mod http_client;
mod id_token;
mod provider;
mod rate_limit;
mod settings;

pub use claims::Claims;
pub use error::{OidcError, SettingsError};
pub use provider::{Authorization, Provider};
pub use settings::Settings;
