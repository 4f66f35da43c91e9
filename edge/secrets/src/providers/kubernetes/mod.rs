//! Kubernetes Secrets, read one by one and watched by name.

mod client;
mod name;
mod provider;

pub(super) use provider::build;
