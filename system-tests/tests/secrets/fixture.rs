//! A system whose edge reads secrets from files, and definitions that refer to them.

use std::fs;

use serde_json::{Value, json};
use tempfile::TempDir;
use tidegate_testkit::{System, TEST_TIMEOUT, eventually, http};

use crate::definitions::TIDEGATE;

/// The settings of an edge with the provider `files`, and that provider's directory.
pub(crate) struct SecretFiles(TempDir);

impl SecretFiles {
    /// `settings` follow those of the provider. Unless they begin with its `allow`, every API may read every file.
    pub(crate) fn new(settings: &str) -> anyhow::Result<Self> {
        let files = Self(tempfile::tempdir()?);
        let directory = files.0.path().join("secrets");
        fs::create_dir(&directory)?;
        let provider = format!(
            "[[secret-providers]]\nid = 'files'\ntype = 'file'\npoll-interval = '100ms'\ndirectory = {directory:?}\n"
        );
        let rules = if settings.starts_with("allow") {
            ""
        } else {
            "allow = [{paths = ['/']}]\n"
        };
        fs::write(files.edge_config(), provider + rules + settings)?;
        Ok(files)
    }

    pub(crate) fn edge_config(&self) -> String {
        self.0.path().join("edge.toml").display().to_string()
    }

    pub(crate) fn start_system(&self) -> anyhow::Result<System> {
        System::start(
            &TIDEGATE,
            &["--no-sample", "--edge-config", &self.edge_config()],
        )
    }

    /// Replaces a secret atomically.
    pub(crate) fn set(&self, name: &str, value: &str) -> anyhow::Result<()> {
        let new = self.0.path().join("new");
        fs::write(&new, value)?;
        Ok(fs::rename(new, self.0.path().join("secrets").join(name))?)
    }

    pub(crate) fn remove(&self, name: &str) -> anyhow::Result<()> {
        Ok(fs::remove_file(self.0.path().join("secrets").join(name))?)
    }
}

pub(crate) fn secret(reference: &str) -> String {
    format!("{{#secrets.get('{reference}')}}")
}

/// A keyless API with the ID and the path `name`. Its endpoint sets the header `X-Endpoint`.
pub(crate) fn api(name: &str, target: &str, header: &str, steps: &[Value]) -> Value {
    json!({
        "apiVersion": "tidegate/v1", "kind": "Api", "metadata": {"name": name, "id": name},
        "spec": {
            "type": "proxy", "apiVersion": "1.0",
            "listeners": [{"type": "http", "paths": [{"path": format!("/{name}")}], "entrypoints": [{"type": "http-proxy"}]}],
            "endpointGroups": [{
                "name": "default", "type": "http-proxy",
                "sharedConfiguration": {"headers": [{"name": "X-Endpoint", "value": header}]},
                "endpoints": [{"name": "first", "type": "http-proxy", "inheritConfiguration": true, "configuration": {"target": target}}],
            }],
            "flows": [{"name": "all", "request": steps}],
            "plans": [{"id": format!("{name}-free"), "name": "Free", "security": {"type": "key-less"}, "status": "published"}],
        },
    })
}

pub(crate) fn step(policy: &str, configuration: &Value) -> Value {
    json!({"name": policy, "policy": policy, "configuration": configuration})
}

/// A step that sets the header `X-Policy`.
pub(crate) fn header_step(value: &str) -> Value {
    step(
        "transform-headers",
        &json!({"addHeaders": [{"name": "X-Policy", "value": value}]}),
    )
}

pub(crate) fn deploy(system: &System, document: &Value) -> anyhow::Result<()> {
    system.deploy("document.json", &document.to_string())
}

/// Deploys a document that must fail, and returns what the command prints.
pub(super) fn failed_deployment(system: &System, document: &Value) -> anyhow::Result<String> {
    let file = system.write("document.json", &document.to_string())?;
    let ran = system.run(&["apply", "-f", &file, "--deploy", "--wait"])?;
    anyhow::ensure!(ran.code != 0, "it was deployed: {}", ran.stdout);
    Ok(ran.stdout + &ran.stderr)
}

/// Waits until the response, in which the upstream repeats its request, contains all of `texts`.
pub(super) fn until_response_has(
    system: &System,
    path: &str,
    texts: &[&str],
) -> anyhow::Result<()> {
    eventually(&format!("{path} to show {texts:?}"), TEST_TIMEOUT, || {
        let body = http::get(system.edge(0)?, path)?.text();
        Ok(texts.iter().all(|text| body.contains(text)))
    })
}

pub(super) fn status(system: &System, path: &str) -> anyhow::Result<u16> {
    Ok(http::get(system.edge(0)?, path)?.status)
}

/// Waits until the edge reports this state for a secret, and returns the report.
pub(super) fn until_state(system: &System, reference: &str, state: &str) -> anyhow::Result<Value> {
    tidegate_testkit::wait_for(&format!("{reference} to be {state}"), TEST_TIMEOUT, || {
        let edge = system.json(&["edges", "describe", "edge-1"])?;
        let mut secrets = edge["secrets"].as_array().into_iter().flatten();
        Ok(secrets
            .find(|one| one["reference"] == reference && one["state"] == state)
            .cloned())
    })
}
