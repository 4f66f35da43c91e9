//! Prints the effective settings for `--check-config`.

use std::{fmt::Write as _, path::Path};

use tidegate_control_distribution::dynamic_values::SystemProxy;
use tidegate_telemetry::LogFormat;

use super::{
    join::JoinSource,
    settings::{Config, Timing},
};

/// What stands for the value of a setting that must not be shown.
const SECRET: &str = "(secret)";

impl Config {
    /// Describes the settings in effect as TOML. Holds paths of secrets, never secrets: of those there are only the names,
    /// in comments.
    pub(crate) fn describe(&self) -> String {
        let mut text = String::new();
        let mut line = |key: &str, value: String| {
            // Writing to a String cannot fail.
            let _ = writeln!(text, "{key} = {value}");
        };
        let quoted = |path: &Path| format!("{:?}", path.display().to_string());
        line("data-dir", quoted(&self.data_dir));
        if self.placement.node_id != 0 {
            line("node-id", self.placement.node_id.to_string());
        }
        if let Some(id) = &self.placement.cluster_id {
            line("cluster-id", format!("{id:?}"));
        }
        line("grpc", format!("{:?}", self.grpc.to_string()));
        line("raft", format!("{:?}", self.raft.to_string()));
        // As a setting it would be an address that has to be free.
        let rest = if self.rest.is_given { "rest" } else { "# rest" };
        line(rest, format!("{:?}", self.rest.address.to_string()));
        if let Some(origins) = &self.rest.origins {
            line("rest-origins", format!("{:?}", origins.to_string()));
        }
        if !self.placement.peers.is_empty() {
            let peers: Vec<String> = self
                .placement
                .peers
                .iter()
                .map(ToString::to_string)
                .collect();
            line("peers", format!("{:?}", peers.join(",")));
        }
        if let Some(host) = &self.placement.advertise {
            line("advertise", format!("{host:?}"));
        }
        line("bootstrap", self.placement.bootstrap.to_string());
        match &self.placement.join {
            Some(JoinSource::File(path)) => line("join", quoted(path)),
            Some(JoinSource::Text(_)) => line("# join", SECRET.to_owned()),
            None => {}
        }
        line("region", format!("{:?}", self.placement.region));
        let certificates = &self.certificates;
        line("cluster-key", quoted(&self.keys.cluster_key));
        line("ca-file", quoted(&certificates.ca_file));
        line("hosts", format!("{:?}", certificates.hosts.join(",")));
        let life = humantime::format_duration(certificates.life);
        line("certificate-life", format!("\"{life}\""));
        line("admin-token-file", quoted(&self.keys.admin_token));
        line("timing", format!("{:?}", self.placement.timing.as_str()));
        let format = match self.log_format {
            LogFormat::Text => "text",
            LogFormat::Json => "json",
        };
        line("log-format", format!("{format:?}"));
        line("disk-reserve-mib", self.disk_reserve_mib.to_string());
        line("edges-max", self.edges_max.to_string());
        line("allow-link-local", self.reach.allows_link_local.to_string());
        match self.reach.proxy.as_ref().map(SystemProxy::url) {
            Some(Some(url)) => line("system-proxy", format!("{url:?}")),
            Some(None) => line("# system-proxy", SECRET.to_owned()),
            None => {}
        }
        if let Some(domains) = &self.restricted_domains {
            line("restricted-domains", format!("{:?}", domains.to_string()));
        }
        text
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
