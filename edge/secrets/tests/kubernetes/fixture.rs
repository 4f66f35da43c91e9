//! A namespace, and a store that reads it as a service account.

use std::path::Path;

use anyhow::ensure;
use serde_json::{Value, json};
use tidegate_edge_secrets::{ProviderSettings, ReadError, SecretStore, Subscription, ValueError};
use tidegate_secret::SecretRef;
use tidegate_testkit::{Kubernetes, ServiceAccount, TEST_TIMEOUT, eventually};
use tokio::runtime::Runtime;

pub(crate) const ALL_VERBS: &[&str] = &["get", "list", "watch"];

pub(crate) struct Fixture {
    pub(crate) server: &'static Kubernetes,
    pub(crate) namespace: String,
    pub(crate) account: ServiceAccount,
    runtime: Runtime,
}

impl Fixture {
    /// Allows `verbs` on the Secrets with these names, or on all if there are none.
    pub(crate) fn new(verbs: &[&str], names: &[&str]) -> anyhow::Result<Self> {
        let server = Kubernetes::shared()?;
        let namespace = server.namespace()?;
        let rule = json!({"apiGroups": [""], "resources": ["secrets"], "verbs": verbs, "resourceNames": names});
        Ok(Self {
            account: server.service_account(&namespace, "edge", &rule)?,
            runtime: Runtime::new()?,
            server,
            namespace,
        })
    }

    pub(crate) fn settings(&self) -> ProviderSettings {
        settings(&self.account.kubeconfig)
    }

    pub(crate) fn store(&self, settings: ProviderSettings) -> anyhow::Result<SecretStore> {
        Ok(SecretStore::new(&[settings], self.runtime.handle())?)
    }

    /// Creates a Secret with `value` under `key`, and with bytes that are not UTF-8 under `binary`.
    pub(crate) fn create(&self, name: &str, value: &str) -> anyhow::Result<()> {
        self.call("POST", "", Some(&secret(name, value)))
    }

    pub(crate) fn update(&self, name: &str, value: &str) -> anyhow::Result<()> {
        self.call("PUT", &format!("/{name}"), Some(&secret(name, value)))
    }

    pub(crate) fn delete(&self, name: &str) -> anyhow::Result<()> {
        self.call("DELETE", &format!("/{name}"), None)
    }

    fn call(&self, method: &str, suffix: &str, body: Option<&Value>) -> anyhow::Result<()> {
        let path = format!("/api/v1/namespaces/{}/secrets{suffix}", self.namespace);
        self.server.call(method, &path, body).map(drop)
    }
}

fn secret(name: &str, value: &str) -> Value {
    json!({"metadata": {"name": name}, "stringData": {"key": value}, "data": {"binary": "/wA="}})
}

/// Returns settings with which no test lasts until the next poll.
pub(crate) fn settings(kubeconfig: &Path) -> ProviderSettings {
    ProviderSettings {
        kind: "kubernetes".to_owned(),
        kubeconfig: Some(kubeconfig.to_owned()),
        poll_interval: Some("1h".to_owned()),
        timeout: Some("1m".to_owned()),
        ..ProviderSettings::default()
    }
}

pub(crate) fn subscribe(store: &SecretStore, path: &str) -> anyhow::Result<Subscription> {
    Ok(store.subscribe(&SecretRef::parse(&format!("/kubernetes/{path}"))?.path)?)
}

/// Waits until `key` has this value, or the secret this error.
pub(crate) fn expect(
    secret: &Subscription,
    expected: Result<&str, ReadError>,
) -> anyhow::Result<()> {
    let expected = expected.map(Some).map_err(ValueError::Read);
    eventually(&format!("{expected:?}"), TEST_TIMEOUT, || {
        let data = secret.get(Some("key"));
        let found = data.as_ref().map(|data| data.get("key"));
        ensure!(found.map_err(Clone::clone) == expected, "found {found:?}");
        Ok(true)
    })
}
