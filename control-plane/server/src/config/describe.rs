//! Prints the effective settings for `--check-config`.

use tidegate_control_analytics::Backend;

use super::{Config, RawConfig};

impl Config {
    /// Returns the settings `raw`, which this was made from, and their defaults as TOML. Secrets are only named, in comments.
    pub(crate) fn describe(&self, raw: &RawConfig) -> Result<String, serde_json::Error> {
        let bytes_max = self
            .analytics
            .as_ref()
            .map(|analytics| analytics.retention.bytes_max);
        let effective = RawConfig {
            node_id: Some(self.membership.node_id).filter(|id| *id != 0),
            analytics_max_mib: bytes_max
                .filter(|bytes| *bytes != u64::MAX)
                .map(|bytes| bytes >> 20),
            ..raw.with_defaults()
        };
        // Strings, numbers and booleans of JSON are TOML as well.
        let (settings, secrets) = (serde_json::to_value(effective)?, raw.inspect().secrets);
        let set = settings
            .as_object()
            .into_iter()
            .flatten()
            .filter(|(_, value)| !value.is_null());
        let lines = set.map(|(key, value)| match key.as_str() {
            key if secrets.contains(&key) => format!("# {key} = (secret)\n"),
            // As an explicit setting, the address would have to be free.
            "rest" if !self.rest.is_explicit => format!("# {key} = {value}\n"),
            _ => format!("{key} = {value}\n"),
        });
        Ok(lines.chain(self.destinations(raw)).collect())
    }

    /// Names the servers whose settings are not printed.
    fn destinations(&self, raw: &RawConfig) -> impl Iterator<Item = String> {
        let search = self
            .analytics
            .iter()
            .filter_map(|analytics| match &analytics.backend {
                Backend::OpenSearch(search) => Some(format!("# analytics-store: {search}\n")),
                Backend::Embedded => None,
            });
        let oidc = raw
            .oidc
            .as_ref()
            .map(|oidc| format!("# oidc: {}\n", oidc.issuer));
        let smtp = self
            .notifications
            .smtp
            .iter()
            .map(|smtp| format!("# smtp-url: {smtp:?}\n"));
        let exports = self
            .opentelemetry
            .iter()
            .flat_map(tidegate_otlp::Config::destinations);
        search
            .chain(oidc)
            .chain(smtp)
            .chain(exports.map(|(signal, host)| format!("# opentelemetry: {signal} to {host}\n")))
    }
}
