//! A system whose edge serves Kafka clients.

use std::{fs, net::Ipv4Addr};

use serde_json::Value;
use tidegate_testkit::{
    System, http,
    kafka::{NativeApi, own_address},
};

use super::clients::ClientSettings;
use crate::definitions::TIDEGATE;

/// Domain of the SNI names of TLS clients.
const DOMAIN: &str = "kafka.localhost";

/// A system with an edge for Kafka clients.
#[derive(Debug)]
pub(crate) struct Gateway {
    pub(crate) system: System,
    /// A dedicated address, because ports are derived from broker IDs and must be free.
    address: Ipv4Addr,
}

impl Gateway {
    pub(crate) fn start() -> anyhow::Result<Self> {
        Self::start_with(&[])
    }

    /// Like [`Gateway::start`], with extra settings as environment variables.
    pub(crate) fn start_with(settings: &[(&str, &str)]) -> anyhow::Result<Self> {
        Self::launch(&[], settings)
    }

    /// Like [`Gateway::start_with`], with more arguments for `tidegate dev`.
    pub(crate) fn launch(arguments: &[&str], settings: &[(&str, &str)]) -> anyhow::Result<Self> {
        let address = own_address();
        let plain = format!("{address}:9092");
        let environment = [
            ("TIDEGATE_KAFKA_PLAIN", plain.as_str()),
            ("TIDEGATE_KAFKA", "127.0.0.1:0"),
            ("TIDEGATE_KAFKA_DOMAIN", DOMAIN),
        ];
        let environment = [&environment[..], settings].concat();
        let system = System::start_with(
            &TIDEGATE,
            &[&["--no-sample"], arguments].concat(),
            &environment,
        )?;
        Ok(Self { system, address })
    }

    /// Returns plaintext client settings for the API on `port`.
    pub(crate) fn plain(&self, port: u16) -> ClientSettings {
        ClientSettings::plain(format!("{}:{port}", self.address))
    }

    /// Returns TLS client settings for an API whose brokers have these IDs.
    pub(crate) fn secured(&self, host: &str, ids: &[u32]) -> anyhow::Result<ClientSettings> {
        let endpoints = fs::read(self.system.data_dir().join("edge-1/endpoints.json"))?;
        let endpoints: Value = serde_json::from_slice(&endpoints)?;
        let address = endpoints["kafka"].as_str().unwrap_or_default();
        let port = address.rsplit(':').next().unwrap_or_default();
        let mut hosts = format!("127.0.0.1 localhost {host}.{DOMAIN}");
        for id in ids {
            hosts += &format!(" broker-{id}-{host}.{DOMAIN}");
        }
        let hosts = self.system.write(&format!("hosts-{host}"), &hosts)?;
        Ok(ClientSettings {
            servers: format!("{host}.{DOMAIN}:{port}"),
            authority: Some(self.system.data_dir().join("pki/web-ca.pem")),
            hosts: Some(hosts.into()),
            ..ClientSettings::default()
        })
    }

    /// Deploys an API and waits until the edge serves it.
    pub(crate) fn deploy(&self, api: &NativeApi<'_>) -> anyhow::Result<()> {
        let file = format!("{}.json", api.name);
        self.system.deploy(&file, &api.definition())
    }

    /// Returns how many client connections the edge closed for `reason`, according to its metrics.
    pub(crate) fn closed_count(&self, reason: &str) -> anyhow::Result<usize> {
        let technical = self.system.address("edges", 0, "technical")?;
        let metrics = http::get(technical, "/metrics")?.text();
        let label = format!("reason=\"{reason}\"}} ");
        let counts = metrics.lines().filter_map(|line| {
            let labels = line.strip_prefix("tidegate_edge_kafka_closed_total{")?;
            let (_, count) = labels.split_once(label.as_str())?;
            count.parse::<usize>().ok()
        });
        Ok(counts.sum())
    }

    /// Subscribes a new application named `user` to an API; see [`password`].
    pub(crate) fn subscribe(&self, api: &str, user: &str) -> anyhow::Result<()> {
        self.system.ok(&["app", "create", user])?;
        let key = format!("{user}:{}", password(user));
        let subscribe = ["subscription", "create", "--plan", "Clients", "--api", api];
        let arguments = ["--app", user, "--api-key", &key];
        self.system.ok(&[&subscribe[..], &arguments].concat())?;
        Ok(())
    }
}

/// Returns the password of the application `user`.
pub(crate) fn password(user: &str) -> String {
    format!("password-of-{user}")
}
