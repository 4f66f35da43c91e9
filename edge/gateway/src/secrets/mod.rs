//! Secrets on this edge: the store's thread, references in settings, and the secrets of each API.

mod binder;
mod metrics;
mod references;
mod rotation;
mod runtime;
mod settings;

pub(crate) use self::{
    binder::{Binder, KeptVersions},
    metrics::SecretMetrics,
    rotation::recompile_on_change,
    runtime::{SecretRuntime, Secrets},
    settings::SettingSecrets,
};
