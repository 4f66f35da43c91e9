//! Monitoring: dashboards and alerts use metrics that exist, load balancers get health checks, and service managers are notified.

use std::{collections::BTreeSet, os::unix::net::UnixDatagram, path::Path, process::Command};

use crate::definitions::TIDEGATE;
use anyhow::{Context as _, ensure};
use tidegate_testkit::{System, TEST_TIMEOUT, eventually, http};

/// Metrics that exist only when their feature is in use.
const RARE: &[&str] = &[
    "tidegate_edge_endpoint_up",
    "tidegate_edge_secret_state",
    "tidegate_edge_listener_certificate_expiry_seconds",
    "tidegate_control_rollout_state",
    "tidegate_control_alert_state",
    "tidegate_control_webhooks_failed",
    "tidegate_control_managed_certificate_expiring",
    "tidegate_control_managed_certificate_failures",
    "tidegate_edge_messages_settled_total",
];

/// Returns the body of a node's response to a GET, whatever its status.
pub(crate) fn get_from_node(
    system: &System,
    node: usize,
    path: &str,
    options: &[&str],
) -> anyhow::Result<String> {
    let address = system.address("control", node, "rest")?;
    let output = Command::new("curl")
        .args(["-sS", "--noproxy", "*", "--max-time", "20", "--cacert"])
        .arg(system.data_dir().join("pki/ca.pem"))
        .args(options)
        .arg(format!("https://{address}{path}"))
        .output()?;
    ensure!(output.status.success(), "{output:?}");
    Ok(String::from_utf8(output.stdout)?)
}

pub(crate) fn metrics_of_node(system: &System, node: usize) -> anyhow::Result<String> {
    let token = std::fs::read_to_string(system.data_dir().join("admin-token"))?;
    get_from_node(system, node, "/metrics", &["--oauth2-bearer", token.trim()])
}

/// Returns the sample names implied by the declared metric types.
fn samples(metrics: &str) -> BTreeSet<String> {
    let types = metrics
        .lines()
        .filter_map(|line| line.strip_prefix("# TYPE "));
    let types = types.filter_map(|line| line.split_once(' '));
    types
        .flat_map(|(name, kind)| {
            let suffixes: &[&str] = match kind {
                "counter" => &["_total"],
                "histogram" => &["_bucket", "_sum", "_count"],
                _ => &[""],
            };
            suffixes.iter().map(move |suffix| format!("{name}{suffix}"))
        })
        .collect()
}

/// Checks that the manual has the type and the labels of each metric in a scrape.
fn ensure_documented(scrape: &str) -> anyhow::Result<()> {
    let ensure_row_has = |name: &str, text: String| {
        let mut rows = include_str!("../../../docs/reference/metrics.md").lines();
        ensure!(
            rows.any(|row| row.starts_with(&format!("| `{name}` ")) && row.contains(&text)),
            "docs/reference/metrics.md lacks {text} for {name}"
        );
        Ok(())
    };
    let mut family = "";
    for line in scrape.lines() {
        if let Some(declaration) = line.strip_prefix("# TYPE ") {
            let (name, kind) = declaration.split_once(' ').context("a type")?;
            family = name;
            ensure_row_has(family, format!("| {kind} |"))?;
        } else if !line.starts_with('#')
            && let Some((_, labels)) = line.split_once('{')
        {
            let labels = labels
                .split("\",")
                .filter_map(|label| label.split_once('='));
            for (label, _) in labels.filter(|(label, _)| *label != "le") {
                ensure_row_has(family, format!("`{label}`"))?;
            }
        }
    }
    Ok(())
}

#[test]
fn documented_metrics_and_debug_logs_are_served() -> anyhow::Result<()> {
    let system = System::start_with(&TIDEGATE, &[], &[("TIDEGATE_LOG", "debug")])?;
    check_metrics(&system)?;
    for name in ["control-1", "edge-1"] {
        let log = std::fs::read_to_string(system.data_dir().join(format!("logs/{name}.log")))?;
        ensure!(
            log.contains("DEBUG"),
            "TIDEGATE_LOG has no effect on {name}"
        );
    }
    Ok(())
}

fn check_metrics(system: &System) -> anyhow::Result<()> {
    assert_eq!(http::get(system.edge(0)?, "/echo/measured")?.status, 200);
    system.ok(&["token", "create", "--kind", "edge", "--ttl", "1year"])?;
    let technical = system.address("edges", 0, "technical")?;
    let scrape = http::get(technical, "/metrics")?.text() + &metrics_of_node(system, 0)?;
    ensure_documented(&scrape)?;
    let served = samples(&scrape);
    let deploy = Path::new(env!("CARGO_MANIFEST_DIR")).join("../deploy");
    for file in ["grafana/tidegate.json", "prometheus/tidegate.yaml"] {
        let text = std::fs::read_to_string(deploy.join(file))?;
        let words = text.split(|c: char| !c.is_ascii_alphanumeric() && c != '_');
        let queried: BTreeSet<&str> = words.filter(|word| word.starts_with("tidegate_")).collect();
        assert!(queried.len() > 5, "{file} asks for nothing");
        for metric in queried {
            let is_served = served.contains(metric) || RARE.contains(&metric);
            assert!(is_served, "{file}: {metric} is not among {served:?}");
        }
    }
    Ok(())
}

#[test]
fn node_health_needs_no_token() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--nodes", "3", "--edges", "0", "--no-sample"])?;
    let health = |path| get_from_node(&system, 0, path, &[]);
    let becomes = |expected: &str| {
        eventually(expected, TEST_TIMEOUT, || {
            Ok(health("/health/ready")?.contains(expected))
        })
    };
    becomes("UP")?;
    system.kill("control-2")?;
    system.kill("control-3")?;
    becomes("DOWN")?;
    ensure!(health("/health/live")?.contains("UP"));
    Ok(())
}

/// Waits until a service manager has received all of these texts.
fn await_notifications(manager: &UnixDatagram, expected: &[&str]) -> anyhow::Result<()> {
    let mut missing = expected.to_vec();
    let mut message = [0_u8; 512];
    while !missing.is_empty() {
        let received = manager.recv(&mut message);
        let length = received.with_context(|| format!("no notification contained {missing:?}"))?;
        let output_text = String::from_utf8_lossy(&message[..length]);
        missing.retain(|text| !output_text.contains(*text));
    }
    Ok(())
}

#[test]
fn notifies_service_manager_of_ready_and_stopping() -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    let socket = folder.path().join("notify").display().to_string();
    let manager = UnixDatagram::bind(&socket)?;
    manager.set_read_timeout(Some(TEST_TIMEOUT))?;
    let system = System::start_with(&TIDEGATE, &[], &[("NOTIFY_SOCKET", socket.as_str())])?;
    let ready = [
        "READY=1\nSTATUS=serving edges",
        "READY=1\nSTATUS=serving clients",
    ];
    await_notifications(&manager, &ready)?;
    system.stop()?;
    await_notifications(&manager, &["STOPPING=1"])
}
