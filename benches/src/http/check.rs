//! Checks that a system does the work of its workload, before it is timed.

use std::{process::Command, time::Duration};

use anyhow::{Context as _, ensure};
use tidegate_testkit::eventually;

use super::{
    contender::Contender,
    issuer::Issuer,
    setup::{KEY, KEY_HEADER},
    workload::Workload,
};

/// A limit that [`rate_limit`] reaches.
pub(super) const LOW_LIMIT: u32 = 5;
/// Time for a subscription to reach an edge.
const TIMEOUT: Duration = Duration::from_secs(20);

/// Checks the size of the body, the added header, and that wrong credentials are rejected.
pub(super) fn responses(contender: &Contender<'_>) -> anyhow::Result<()> {
    let (workload, url) = (contender.setup.workload, contender.timed_url());
    let valid = valid_credential(contender)?;
    let (_, body) = wait_for_status(&url, &valid, "200")?;
    ensure!(
        body.len() == workload.body_bytes(),
        "the body has {} bytes",
        body.len()
    );
    let wrong = match workload {
        _ if !contender.has_policies() => return Ok(()),
        Workload::Jwt => vec![
            bearer(&Issuer::new()?.token(3600)?),
            bearer(&contender.setup.credentials.issuer.token(-3600)?),
        ],
        _ => vec![format!("{KEY_HEADER}: not-{KEY}")],
    };
    for header in wrong
        .iter()
        .map(String::as_str)
        .chain(["X-Credential: none"])
    {
        let (status, _) = get(&url, header)?;
        ensure!(status == "401", "{header:?} got status {status}");
    }
    let (_, seen) = get(&contender.url("echo"), &valid)?;
    ensure!(seen == "header=yes key=", "the upstream saw {seen:?}");
    Ok(())
}

/// Checks that a system with [`LOW_LIMIT`] enforces it.
pub(super) fn rate_limit(contender: &Contender<'_>) -> anyhow::Result<()> {
    let valid = valid_credential(contender)?;
    for status in ["200", "429"] {
        wait_for_status(&contender.timed_url(), &valid, status)?;
    }
    Ok(())
}

fn valid_credential(contender: &Contender<'_>) -> anyhow::Result<String> {
    Ok(match contender.setup.workload {
        Workload::Jwt => bearer(&contender.setup.credentials.issuer.token(3600)?),
        _ => format!("{KEY_HEADER}: {KEY}"),
    })
}

fn bearer(token: &str) -> String {
    format!("Authorization: Bearer {token}")
}

fn wait_for_status(url: &str, header: &str, status: &str) -> anyhow::Result<(String, String)> {
    let mut response = (String::new(), String::new());
    eventually(&format!("status {status}"), TIMEOUT, || {
        response = get(url, header)?;
        Ok(response.0 == status)
    })
    .with_context(|| format!("the last status was {}", response.0))?;
    Ok(response)
}

/// Returns the status and the body.
fn get(url: &str, header: &str) -> anyhow::Result<(String, String)> {
    let output = Command::new("curl")
        .args([
            "--silent",
            "--insecure",
            "--noproxy",
            "*",
            "--max-time",
            "10",
        ])
        .args([
            "--write-out",
            "%{stderr}%{http_code}",
            "--header",
            header,
            url,
        ])
        .output()
        .context("curl is missing: make setup")?;
    Ok((
        String::from_utf8(output.stderr)?,
        String::from_utf8(output.stdout)?,
    ))
}
