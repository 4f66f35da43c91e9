//! Edge settings, validated once at startup.

mod analytics;
mod changed_defaults;
mod description;
mod error;
mod file_access;
mod kafka;
mod listen;
mod load;
mod machine_memory;
mod raw;
mod secrets;
mod settings;
#[cfg(test)]
mod tests;
mod unsafe_settings;

pub(crate) use self::{
    analytics::AnalyticsSettings,
    changed_defaults::ChangedDefault,
    description::describe,
    listen::{ClientAuth, Server, Tls},
    load::{CONTROL_MAX, is_control_url, log_format, merge},
    raw::RawConfig,
    secrets::SettingSecrets,
    settings::{Config, CounterStore, Counters, JoinSource},
};
