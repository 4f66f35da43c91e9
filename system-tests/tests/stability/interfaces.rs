//! Released REST routes, metrics, settings and variables, as the running programs show them.

use std::{fs, path::Path, process::Command};

use anyhow::{Context as _, ensure};
use serde_json::Value;
use tidegate_testkit::{System, TEST_TIMEOUT, http, released, wait_for};

use crate::definitions::TIDEGATE;

fn stdout(command: &mut Command) -> anyhow::Result<String> {
    let output = command.output()?;
    ensure!(output.status.success(), "{command:?}: {output:?}");
    Ok(String::from_utf8(output.stdout)?)
}

fn get_from_node(system: &System, path: &str) -> anyhow::Result<String> {
    let address = system.address("control", 0, "rest")?;
    let token = fs::read_to_string(system.data_dir().join("admin-token"))?;
    stdout(
        Command::new("curl")
            .args([
                "-fsS",
                "--noproxy",
                "*",
                "--max-time",
                "60",
                "--oauth2-bearer",
                token.trim(),
            ])
            .arg("--cacert")
            .arg(system.data_dir().join("pki/ca.pem"))
            .arg(format!("https://{address}{path}")),
    )
}

#[test]
fn released_routes_metrics_and_variables_are_kept() -> anyhow::Result<()> {
    let system = System::start_with(&TIDEGATE, &[], &[("TIDEGATE_LOG", "debug")])?;
    check_rest_routes(&system)?;
    check_metrics(&system)?;
    check_variables(&system)
}

/// The REST crate's own tests show that its OpenAPI documents list exactly the routes that are served.
fn check_rest_routes(system: &System) -> anyhow::Result<()> {
    for (list, path) in [
        ("rest", "/openapi.json"),
        ("rest-v1", "/management/openapi.json"),
        ("automation", "/automation/openapi.json"),
    ] {
        let document: Value = serde_json::from_str(&get_from_node(system, path)?)?;
        let mut lines = released::rest_routes(&document);
        for server in document["servers"].as_array().context("servers")? {
            lines.push(format!("server {}", server["url"]));
        }
        released::check(list, lines)?;
    }
    Ok(())
}

/// Names come from the reference page, which is generated from the source; types and labels from a scrape, which lacks
/// the metrics of features that are not in use.
fn check_metrics(system: &System) -> anyhow::Result<()> {
    assert_eq!(http::get(system.edge(0)?, "/echo")?.status, 200);
    let technical = system.address("edges", 0, "technical")?;
    // Some samples appear a moment after the start.
    wait_for("all released metrics", TEST_TIMEOUT, || {
        let scrape = http::get(technical, "/metrics")?.text() + &get_from_node(system, "/metrics")?;
        ensure_documented(&metrics(&scrape))?;
        released::check("metrics", metrics(&scrape)).map(Some)
    })
}

/// Each type and label of a scrape is in the row of its metric.
fn ensure_documented(lines: &[String]) -> anyhow::Result<()> {
    for line in lines {
        let (name, expected) = match line.split(' ').collect::<Vec<_>>()[..] {
            [name, "label", label] if label != "le" => {
                (name.trim_end_matches("_total"), format!("`{label}`"))
            }
            [name, kind] => (name, format!("| {kind} |")),
            _ => continue,
        };
        let mut rows = include_str!("../../../docs/reference/metrics.md").lines();
        ensure!(
            rows.any(|row| row.starts_with(&format!("| `{name}` ")) && row.contains(&expected)),
            "docs/reference/metrics.md lacks {line}"
        );
    }
    Ok(())
}

fn metrics(scrape: &str) -> Vec<String> {
    let page = include_str!("../../../docs/reference/metrics.md").lines();
    let names = page.filter_map(|row| row.strip_prefix("| `")?.split_once('`'));
    let mut lines: Vec<String> = names.map(|(name, _)| name.to_owned()).collect();
    for line in scrape.lines() {
        if let Some(name_and_type) = line.strip_prefix("# TYPE ") {
            lines.push(name_and_type.to_owned());
        } else if let Some((name, labels)) = line.split_once('{').filter(|_| !line.starts_with('#'))
        {
            let labels = labels
                .split("\",")
                .filter_map(|label| label.split_once('='));
            lines.extend(labels.map(|(label, _)| format!("{name} label {label}")));
        }
    }
    lines
}

/// Variables that have no corresponding flag.
fn check_variables(system: &System) -> anyhow::Result<()> {
    for name in ["control-1", "edge-1"] {
        let log = fs::read_to_string(system.data_dir().join(format!("logs/{name}.log")))?;
        assert!(
            log.contains("DEBUG"),
            "TIDEGATE_LOG has no effect on {name}"
        );
    }
    let mut command = Command::new(&*TIDEGATE);
    command
        .env_clear()
        .env("TIDEGATE_ENDPOINTS", system.endpoints_file());
    assert!(stdout(command.arg("edges"))?.contains("edge-1"));
    Ok(())
}

#[test]
fn released_settings_keep_their_names_and_defaults() -> anyhow::Result<()> {
    let file = tempfile::NamedTempFile::new()?;
    let mut lines = Vec::new();
    for program in ["tidegate-control", "tidegate-edge"] {
        let check = |settings: &str| {
            fs::write(&file, settings)?;
            let mut command = Command::new(Path::new(&*TIDEGATE).with_file_name(program));
            // These defaults depend on the machine.
            command
                .env_clear()
                .env("TIDEGATE_WORKERS", "2")
                .env("TIDEGATE_MEMORY_BUDGET_MIB", "1024");
            stdout(
                command
                    .args(["--check-config", "--config"])
                    .arg(file.path()),
            )
        };
        let settings = check("data-dir = '/data'")?;
        // Shows that the printed names are those of the file.
        check(&settings)?;
        lines.extend(
            settings
                .lines()
                .map(|setting| format!("{program} {setting}")),
        );
    }
    released::check("settings", lines)
}

/// The reference pages are generated from the tables of codes.
#[test]
fn released_codes_of_errors_warnings_and_findings_are_kept() -> anyhow::Result<()> {
    let reference = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/reference");
    let mut lines = Vec::new();
    for page in ["error-codes", "findings", "warnings"] {
        let text = fs::read_to_string(reference.join(format!("{page}.md")))?;
        let cells = text.lines().filter_map(|row| row.split('|').nth(1));
        let codes = cells.flat_map(|cell| cell.split('`').skip(1).step_by(2));
        lines.extend(codes.map(|code| format!("{page} {code}")));
    }
    released::check("codes", lines)
}

/// Program, released name, standard name, and a value that is not the default.
const RENAMED_SETTINGS: &[[&str; 4]] = &[
    ["edge", "kafka-keep", "kafka-config-grace-period", "7m"],
    ["edge", "kafka-session", "kafka-session-lifetime", "7m"],
    ["edge", "probation", "stable-after", "7m"],
    ["edge", "access-log-share", "access-log-sample-rate", "0.25"],
    ["edge", "forwarded-fields", "forwarded-headers", "via"],
    ["control", "certificate-life", "certificate-lifetime", "7m"],
];

#[test]
fn renamed_settings_are_read_under_both_names() -> anyhow::Result<()> {
    let file = tempfile::NamedTempFile::new()?;
    for [program, released, standard, value] in RENAMED_SETTINGS {
        let check_config = || {
            let program = Path::new(&*TIDEGATE).with_file_name(format!("tidegate-{program}"));
            let mut command = Command::new(program);
            command.env_clear().arg("--check-config");
            command
        };
        let expected = format!("{released} = {value}");
        for name in [released, standard] {
            let variable = format!("TIDEGATE_{}", name.to_uppercase().replace('-', "_"));
            fs::write(&file, format!("{name} = '{value}'"))?;
            for settings in [
                stdout(check_config().arg(format!("--{name}={value}")))?,
                stdout(check_config().env(variable, value))?,
                stdout(check_config().arg("--config").arg(file.path()))?,
            ] {
                let is_set = settings
                    .replace('"', "")
                    .lines()
                    .any(|line| line == expected);
                assert!(is_set, "{name}: {settings}");
            }
        }
    }
    Ok(())
}
