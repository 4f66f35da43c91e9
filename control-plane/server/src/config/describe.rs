//! Prints the effective settings for `--check-config`.

use std::{fmt::Write as _, path::Path};

use tidegate_control_distribution::dynamic_values::SystemProxy;
use tidegate_telemetry::LogFormat;

use super::{
    join::JoinSource,
    settings::{Config, Timing},
};

/// Placeholder shown for a secret value.
const SECRET: &str = "(secret)";

impl Config {
    /// Returns the effective settings as TOML. Secret values are omitted; their setting names
    /// appear in comments.
    pub(crate) fn describe(&self) -> String {
        let mut text = String::new();
        let mut line = |key: &str, value: String| {
            // Writing to a String cannot fail.
            let _ = writeln!(text, "{key} = {value}");
        };
        let quoted = |path: &Path| format!("{:?}", path.display().to_string());
        line("data-dir", quoted(&self.data_dir));
        if self.membership.node_id != 0 {
            line("node-id", self.membership.node_id.to_string());
        }
        if let Some(id) = &self.membership.cluster_id {
            line("cluster-id", format!("{id:?}"));
        }
        line("grpc", format!("{:?}", self.grpc.to_string()));
        line("raft", format!("{:?}", self.raft.to_string()));
        for (key, value) in self.rest_settings() {
            line(key, format!("{value:?}"));
        }
        if !self.membership.peers.is_empty() {
            let peers: Vec<String> = self
                .membership
                .peers
                .iter()
                .map(ToString::to_string)
                .collect();
            line("peers", format!("{:?}", peers.join(",")));
        }
        if let Some(host) = &self.membership.advertise {
            line("advertise", format!("{host:?}"));
        }
        line("bootstrap", self.membership.bootstrap.to_string());
        match &self.membership.join {
            Some(JoinSource::File(path)) => line("join", quoted(path)),
            Some(JoinSource::Text(_)) => line("# join", SECRET.to_owned()),
            None => {}
        }
        line("region", format!("{:?}", self.membership.region));
        let certificates = &self.certificates;
        line("cluster-key", quoted(&self.keys.cluster_key));
        line("ca-file", quoted(&certificates.ca_file));
        line("hosts", format!("{:?}", certificates.hosts.join(",")));
        let lifetime = humantime::format_duration(certificates.lifetime);
        line("certificate-life", format!("\"{lifetime}\""));
        line("admin-token-file", quoted(&self.keys.admin_token));
        line("timing", format!("{:?}", self.membership.timing.as_str()));
        let format = match self.log_format {
            LogFormat::Text => "text",
            LogFormat::Json => "json",
        };
        line("log-format", format!("{format:?}"));
        line("disk-reserve-mib", self.disk_reserve_mib.to_string());
        line("edges-max", self.edges_max.to_string());
        line(
            "allow-link-local",
            self.egress.allows_link_local.to_string(),
        );
        match self.egress.proxy.as_ref().map(SystemProxy::url) {
            Some(Some(url)) => line("system-proxy", format!("{url:?}")),
            Some(None) => line("# system-proxy", SECRET.to_owned()),
            None => {}
        }
        if let Some(domains) = &self.restricted_domains {
            line("restricted-domains", format!("{:?}", domains.to_string()));
        }
        text += &super::analytics::describe(self.analytics.as_ref());
        text += &self.portal.describe();
        text + &self.access.describe() + &self.describe_notifications() + &self.describe_export()
    }

    fn rest_settings(&self) -> impl Iterator<Item = (&'static str, String)> {
        let rest = &self.rest;
        // Commented out: as an explicit setting, the address would have to be free.
        let key = if rest.is_explicit { "rest" } else { "# rest" };
        let folder = rest.console_dir.as_deref().map(Path::display);
        [
            (key, Some(rest.address.to_string())),
            (
                "rest-origins",
                rest.origins.as_ref().map(ToString::to_string),
            ),
            ("console-http", rest.plain.as_ref().map(ToString::to_string)),
            ("console-dir", folder.as_ref().map(ToString::to_string)),
        ]
        .into_iter()
        .filter_map(|(key, value)| Some((key, value?)))
    }

    fn describe_notifications(&self) -> String {
        let networks =
            Some(self.notifications.networks.to_string()).filter(|networks| !networks.is_empty());
        let networks =
            networks.map(|networks| format!("webhook-allowed-networks = {networks:?}\n"));
        let smtp = self
            .notifications
            .smtp
            .as_ref()
            .map(|smtp| format!("# smtp-url: {smtp:?}\n"));
        networks.into_iter().chain(smtp).collect()
    }

    fn describe_export(&self) -> String {
        let destinations = self
            .opentelemetry
            .iter()
            .flat_map(tidegate_otlp::Config::destinations);
        let lines =
            destinations.map(|(signal, host)| ["# opentelemetry: ", signal, " to ", host, "\n"]);
        lines.flatten().collect()
    }
}

impl Timing {
    fn as_str(self) -> &'static str {
        match self {
            Self::Lan => "lan",
            Self::Wan => "wan",
            Self::Dev => "dev",
        }
    }
}
