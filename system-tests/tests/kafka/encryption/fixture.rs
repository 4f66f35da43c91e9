//! An edge that has keys in Vault, and librdkafka as the client of a topic.

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tidegate_testkit::{
    Vault,
    kafka::{Kafka, Listener, NativeApi},
};

use crate::{
    kafka::{clients::ClientSettings, gateway::Gateway},
    secrets::fixture::SecretFiles,
};

pub(crate) const POLICY: &str = "kafka-record-encryption";
pub(crate) const HEADER: &str = "kroxylicious.io/encryption";

/// Key, value and headers, with bytes as Latin-1.
pub(crate) type Record = (
    Option<String>,
    Option<String>,
    Vec<(String, Option<String>)>,
);

/// Vault's keys `orders` and `payroll`. The edge may use both, but only the API `payroll` may use the latter.
/// The key `next` is allowed, and does not exist.
pub(crate) struct Keys {
    pub(crate) vault: Vault,
    pub(crate) files: SecretFiles,
}

impl Keys {
    pub(crate) fn start() -> anyhow::Result<Self> {
        let vault = Vault::with_transit_keys(&["orders", "payroll"])?;
        let files = SecretFiles::new(&format!(
            "[[secret-providers]]
            type = 'vault'
            address = '{}'
            timeout = '60s'
            auth = {{method = 'token', token = '{}'}}
            allow = [{{paths = ['transit/orders', 'transit/next']}}, {{paths = ['transit/payroll'], apis = ['payroll']}}]",
            vault.address(),
            vault.root_token()
        ))?;
        Ok(Self { vault, files })
    }

    /// Starts a system with the API `orders`, and returns it with the address of that API.
    pub(super) fn serve(&self, configuration: &Value) -> anyhow::Result<(Gateway, String)> {
        let gateway = Gateway::launch(&["--edge-config", &self.files.edge_config()], &[])?;
        gateway.deploy(&api("orders", configuration)?)?;
        let servers = gateway.plain(9092).servers;
        Ok((gateway, servers))
    }
}

/// The configuration of a step that notices a change in Vault soon.
pub(crate) fn short_lived(key: &str) -> Value {
    json!({"key": format!("/vault/transit/{key}"), "dataKeyTtlSeconds": 1})
}

pub(super) fn broker() -> anyhow::Result<String> {
    Ok(Kafka::shared()?.bootstrap(Listener::Plaintext))
}

pub(crate) fn api<'a>(name: &'a str, configuration: &Value) -> anyhow::Result<NativeApi<'a>> {
    Ok(NativeApi {
        publish: vec![(POLICY, configuration.clone())],
        subscribe: vec![(POLICY, configuration.clone())],
        ..NativeApi::open(name, broker()?)
    })
}

pub(crate) fn record(value: &str) -> Record {
    (None, Some(value.to_owned()), Vec::new())
}

/// Whether a stored record has the header, and a data key that this version of a Transit key wraps.
pub(crate) fn is_encrypted((_, value, headers): &Record, version: u32) -> bool {
    let wrapped = format!("vault:v{version}:");
    headers.first().is_some_and(|(name, _)| name == HEADER)
        && value.as_ref().is_some_and(|value| value.contains(&wrapped))
}

/// Returns a name that no other test uses on the shared broker, and no repetition of this one.
pub(crate) fn topic_name(suffix: &str) -> String {
    format!("encrypted-{}-{suffix}", std::process::id())
}

/// A topic of the shared broker, with one partition.
pub(crate) struct Topic(pub(crate) String);

impl Topic {
    pub(super) fn create(name: &str, config: &Value) -> anyhow::Result<Self> {
        let topic = Self(topic_name(name));
        topic.run("create", &broker()?, &json!([config]))?;
        Ok(topic)
    }

    /// Runs an action of `encryption.py`.
    pub(super) fn run(
        &self,
        action: &str,
        servers: &str,
        arguments: &Value,
    ) -> anyhow::Result<Value> {
        let script = include_str!("../clients/encryption.py");
        let output = ClientSettings::default()
            .program_within("180", &["python", "-c", script, action, servers, &self.0])?
            .arg(arguments.to_string())
            .output()?;
        ensure!(output.status.success(), "{action} {}: {output:?}", self.0);
        Ok(serde_json::from_slice(&output.stdout)?)
    }

    /// Fails unless all records are acknowledged.
    pub(crate) fn write(
        &self,
        servers: &str,
        records: &[Record],
        settings: &Value,
    ) -> anyhow::Result<()> {
        let results = self.run("write", servers, &json!([records, settings]))?;
        let offsets = results.as_array().context("no results")?;
        ensure!(offsets.iter().all(Value::is_number), "{results}");
        Ok(())
    }

    /// Returns the records up to the end or the first error, and the name of that error.
    pub(super) fn try_read(&self, servers: &str) -> anyhow::Result<(Vec<Record>, Option<String>)> {
        Ok(serde_json::from_value(self.run(
            "read",
            servers,
            &json!([]),
        )?)?)
    }

    pub(crate) fn read(&self, servers: &str) -> anyhow::Result<Vec<Record>> {
        let (records, error) = self.try_read(servers)?;
        ensure!(error.is_none(), "{error:?} after {} records", records.len());
        Ok(records)
    }

    /// Returns what a direct consumer gets.
    pub(crate) fn stored(&self) -> anyhow::Result<Vec<Record>> {
        self.read(&broker()?)
    }
}
