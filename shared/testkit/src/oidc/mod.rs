//! Real OpenID providers, each with one confidential client and two users.
//!
//! The client requires PKCE. Its redirect URIs, with any port, are `http://127.0.0.1/callback`,
//! `https://127.0.0.1/auth/oidc/callback` and `https://localhost/auth/oidc/callback`.
//!
//! With the scopes `profile` and `email`, users have the claims `preferred_username`, `name`, `email` and `groups`:
//!
//! | User | `name` | `email` | `groups` |
//! | --- | --- | --- | --- |
//! | `ana` | Ana Example | `ana@example.com` | `payments`, `admins` |
//! | `ben` | Ben Example | `ben@example.com` | `payments` |

mod browser;
mod commands;
mod provider;

pub use provider::IdentityProvider;

/// ID of the client.
pub const CLIENT_ID: &str = "tidegate";
/// Secret of the client.
pub const CLIENT_SECRET: &str = "tidegate-client-secret";
