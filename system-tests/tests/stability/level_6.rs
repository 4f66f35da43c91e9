//! What releases store from feature level 6 on still does its job. `stored.rs` compares what commands print about it.

use std::{net::SocketAddr, path::Path, process::Command};

use serde_json::Value;
use tidegate_testkit::{
    System, TEST_TIMEOUT,
    callback::{Call, Callback, Reply},
    eventually, http,
};

use super::archive::{AUTOMATION_OUTPUTS, ROOTS, compare_outputs};
use crate::{
    rest::client::{Rest, RestResponse},
    users::caller::{Caller, succeeded},
};

/// The hosts of the uploaded certificate, and of the one that was ordered by ACME.
pub(super) const HOSTS: [&str; 2] = ["uploaded.shop.test", "ordered.shop.test"];
/// The `User-Agent` of the client that wrote the specifications.
pub(super) const TERRAFORM: &str = "sdk/terraform 1.0";
const OPERATOR: &str = "Go-http-client/1.1";
const KIOSK_KEY: &str = "kiosk-key-0123456789";
const COMPLETION: &str = "HTTP/1.1 200 OK\r\nContent-Type: application/json\r\nConnection: close\r\n\r\n\
    {\"model\": \"small\", \"choices\": [], \"usage\": {\"prompt_tokens\": 1200, \"completion_tokens\": 34}}";

/// `canary` is an edge in the first wave of the paused rollouts, and `other` one in their last wave.
pub(super) fn check(
    system: &System,
    callback: &Callback,
    canary: SocketAddr,
    other: SocketAddr,
) -> anyhow::Result<()> {
    check_specifications(system)?;
    chat(other)?;
    check_rollout(system, canary, other)?;
    check_owners(system)?;
    // The path is a secret of the notifier's template.
    let notification = &callback.wait_for("/hidden", 1)?[0];
    assert!(notification.body.contains("Tidegate API_STOPPED"));
    Ok(())
}

/// Only their owners can change a shared policy group, a group and an API.
fn check_owners(system: &System) -> anyhow::Result<()> {
    let admin = Caller::admin(system)?;
    let (bob, other) = (admin.token("bob", "--user bob")?, admin.publisher("other")?);
    for command in [
        "member add ada --policy-group Banner",
        "member add ada --group retail",
        "stop Chat",
    ] {
        assert!(other.ok(command).is_err(), "{command}");
        bob.ok(command)?;
    }
    Ok(())
}

/// The specifications read as they did, and only their manager can write them again.
fn check_specifications(system: &System) -> anyhow::Result<()> {
    let outputs = system.data_dir().join(AUTOMATION_OUTPUTS);
    compare_outputs(&outputs, |path| {
        automate(system, TERRAFORM, path[0], None)?.json(200)
    })?;
    for (collection, specification) in specifications()? {
        // The node recognises the operator by this query too.
        let path = format!("{collection}?dryRun=false");
        let rejected = automate(system, OPERATOR, &path, Some(&specification))?;
        assert_eq!(rejected.code(409)?, "MANAGED_ELSEWHERE");
        automate(system, TERRAFORM, &collection, Some(&specification))?.json(200)?;
    }
    Ok(())
}

/// The paused rollout of a shared policy group goes on to its last wave.
fn check_rollout(system: &System, canary: SocketAddr, other: SocketAddr) -> anyhow::Result<()> {
    let has_banner = |edge, banner| {
        let response = http::get_with(
            edge,
            "/till",
            &[("Host", HOSTS[0]), ("X-Gravitee-Api-Key", KIOSK_KEY)],
        )?;
        anyhow::Ok(response.header("x-banner") == Some(banner))
    };
    assert!(has_banner(canary, "new")?);
    assert!(has_banner(other, "old")?);
    system.ok(&["rollout", "resume", "Banner", "--kind=shared-policy-group"])?;
    eventually("the last wave", TEST_TIMEOUT, || has_banner(other, "new"))
}

/// Calls the API of the specifications at a wildcard host, and verifies each stored certificate.
pub(super) fn check_certificates(folder: &Path, https: SocketAddr) -> anyhow::Result<()> {
    let (roots, key) = (
        folder.join(ROOTS).display().to_string(),
        format!("X-Gravitee-Api-Key: {KIOSK_KEY}"),
    );
    for host in HOSTS {
        let (edge, url) = (format!("::{https}"), format!("https://{host}/till"));
        assert_eq!(
            curl(&["--cacert", &roots, "--connect-to", &edge, "-H", &key, &url])?,
            "north 1234"
        );
    }
    Ok(())
}

pub(super) fn curl(arguments: &[&str]) -> anyhow::Result<String> {
    let mut curl = Command::new("curl");
    curl.args(["-fsS", "--noproxy", "*", "--max-time", "60"]);
    succeeded("curl", &curl.args(arguments).output()?)
}

/// Returns collections of the Automation API, each with a specification.
pub(super) fn specifications() -> anyhow::Result<Vec<(String, Value)>> {
    Ok(serde_json::from_str(include_str!("specifications.json"))?)
}

/// Writes a specification with the Automation API, or without one reads `path`.
pub(super) fn automate(
    system: &System,
    agent: &str,
    path: &str,
    specification: Option<&Value>,
) -> anyhow::Result<RestResponse> {
    let body = specification.map(serde_json::to_vec).transpose()?;
    Rest::admin(system)?.send(
        if body.is_some() { "PUT" } else { "GET" },
        &format!("/automation/organizations/DEFAULT/environments/DEFAULT{path}"),
        &[
            "Content-Type: application/json",
            &format!("User-Agent: {agent}"),
        ],
        body.as_deref(),
    )
}

/// Responds as the provider of the LLM API, and to all other calls with their target.
pub(super) fn reply(call: &Call) -> Reply {
    match call.target.as_str() {
        "/v1/chat/completions" => Reply::Truncated(COMPLETION),
        "/token" => Reply::Body(r#"{"access_token": "token", "expires_in": 300}"#.to_owned()),
        target => Reply::Body(target.to_owned()),
    }
}

pub(super) fn chat(edge: SocketAddr) -> anyhow::Result<()> {
    let body = br#"{"model": "small", "messages": [{"role": "user", "content": "Hello"}]}"#;
    let response = http::request(
        edge,
        "POST",
        "/chat/v1/chat/completions",
        &[("Content-Type", "application/json")],
        body,
    )?;
    assert_eq!(response.status, 200, "{}", response.text());
    Ok(())
}
