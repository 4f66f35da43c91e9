//! Definitions and commands that the edge tests share.

use std::net::{Ipv4Addr, SocketAddr};

use anyhow::Context as _;
use serde_json::Value;
use tidegate_testkit::{EdgeAddresses, System, TEST_TIMEOUT, eventually, http};

/// The endpoint of APIs that never call it.
pub(super) const UNUSED: SocketAddr = SocketAddr::new(std::net::IpAddr::V4(Ipv4Addr::LOCALHOST), 9);

/// A step that the control plane accepts and every edge rejects: its key file does not exist.
pub(super) const REJECTED_STEP: &str =
    "{policy: policy-generate-jwt, configuration: {keyResolver: PEM, content: /missing/key.pem}}";

/// A step that responds with `text`.
pub(super) fn mock(text: &str) -> String {
    format!("{{policy: mock, configuration: {{status: '200', content: {text}}}}}")
}

/// The keyless API `Shop` on `/shop`, with one request step.
pub(super) fn shop(step: &str) -> String {
    let flows = format!("  flows: [{{request: [{step}]}}]\n");
    crate::definitions::keyless_with("Shop", "/shop", UNUSED, &flows)
}

/// Deploys a definition that edges reject, and returns the error.
pub(super) fn deploy_rejected(system: &System, definition: &str) -> anyhow::Result<String> {
    let file = system.write("rejected.yaml", definition)?;
    let output_text = system.fails(&["apply", "-f", &file, "--deploy", "--wait"])?;
    anyhow::ensure!(output_text.contains("was rejected by"), "{output_text}");
    Ok(output_text)
}

/// Creates a join bundle with further options of `token create`, and returns its path.
pub(crate) fn bundle(system: &System, name: &str, options: &[&str]) -> anyhow::Result<String> {
    let path = system.data_dir().join(format!("{name}.join"));
    let path = path.display().to_string();
    let create = ["token", "create", "--kind", "edge", "--write", &path];
    system.ok(&[&create, options].concat())?;
    Ok(path)
}

/// Starts an edge, waits until it is listed as connected, and returns its HTTP address.
pub(crate) fn join(system: &System, name: &str, settings: &[&str]) -> anyhow::Result<SocketAddr> {
    let edge = system.add_edge(name, &bundle(system, name, &[])?, settings)?;
    eventually("the edge to connect", TEST_TIMEOUT, || {
        Ok(listed(system, name)?["connected"] == true)
    })?;
    edge.of("http")
}

/// Waits until a relay has its connection, and returns its URL. An edge that comes earlier uses a node, and fails back only
/// after minutes.
pub(crate) fn relay_url(relay: &EdgeAddresses) -> anyhow::Result<String> {
    eventually("the relay to connect", TEST_TIMEOUT, || {
        Ok(http::get(relay.of("technical")?, "/_node")?.json()?["connected"] == true)
    })?;
    Ok(format!("https://{}", relay.of("relay")?))
}

/// The entry of an edge in `tidegate edges`.
pub(crate) fn listed(system: &System, name: &str) -> anyhow::Result<Value> {
    let edges = system.json(&["edges"])?;
    let mut all = edges.as_array().into_iter().flatten();
    let found = all.find(|edge| edge["id"] == name).cloned();
    found.with_context(|| format!("{name} is not in {edges}"))
}

/// The message of the finding of `doctor` with this code.
pub(crate) fn finding(system: &System, code: &str) -> anyhow::Result<Option<String>> {
    // It exits with 1 if a finding is an error.
    let diagnosis = system.run(&["cluster", "doctor", "-o", "json"])?.json()?;
    let mut findings = diagnosis["findings"].as_array().context("findings")?.iter();
    let found = findings.find(|finding| finding["code"] == code);
    Ok(found.and_then(|finding| finding["message"].as_str().map(str::to_owned)))
}
