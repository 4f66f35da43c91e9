//! Why settings are invalid.

use std::path::PathBuf;

use tidegate_edge_kafka::NamingError;
use tidegate_edge_transport::trusted_proxies::ForwardingError;
use tidegate_identity::InvalidBundle;
use tidegate_input::{ReadError, SettingsError};

/// Why the settings cannot be used.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ConfigError {
    #[error("--{0} is needed")]
    Missing(&'static str),
    #[error("--{name} {value:?}: expected {expected}")]
    Invalid {
        name: &'static str,
        value: String,
        expected: &'static str,
    },
    #[error(
        "secret-providers[{0}].allow is needed: list the paths that APIs may read, or write \
         `allow = [{{paths = [\"/\"]}}]` for all secrets, or `allow = []` for none"
    )]
    NoAccessRules(usize),
    #[error("--{name}: {cause}")]
    Unreadable {
        name: &'static str,
        cause: ReadError,
    },
    #[error("configuration file {path} is invalid")]
    File {
        path: PathBuf,
        #[source]
        source: SettingsError,
    },
    #[error("--{name}")]
    Forwarding {
        name: &'static str,
        #[source]
        source: ForwardingError,
    },
    #[error(transparent)]
    OpenTelemetry(#[from] tidegate_otlp::ConfigError),
    #[error("opentelemetry.trusted-clients")]
    TrustedClients(#[source] ForwardingError),
    #[error("invalid Kafka host name pattern")]
    KafkaNames(#[from] NamingError),
    #[error("--webhook-allowed-networks")]
    WebhookNetworks(#[from] tidegate_net::InvalidNetwork),
    #[error("--join")]
    Join(#[from] InvalidBundle),
    #[error(transparent)]
    Tags(#[from] tidegate_model::TagError),
    #[error(transparent)]
    LogFormat(#[from] tidegate_telemetry::LoggingError),
}

pub(super) fn invalid(name: &'static str, value: &str, expected: &'static str) -> ConfigError {
    ConfigError::Invalid {
        name,
        value: value.to_owned(),
        expected,
    }
}
