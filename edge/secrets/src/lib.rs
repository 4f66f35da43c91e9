//! Reads secrets from their providers and keeps them current.
//!
//! The [`SecretStore`] runs one task for each secret in use, however many APIs share it. The task polls or watches the
//! secret, renews its lease, and retries. Providers only make single calls.

#![warn(missing_docs)]

mod access;
mod provider;
mod providers;
mod settings;
mod store;

pub use access::{AccessError, Requester};
pub use provider::ReadError;
pub use settings::{AllowRule, AuthSettings, ProviderSettings, SettingError};
pub use store::{SecretState, SecretStatus, SecretStore, Subscription, ValueError};
