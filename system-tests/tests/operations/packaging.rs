//! Packages and Kubernetes manifests use settings that exist.

use std::{fs, path::Path, process::Command};

use anyhow::{Context as _, anyhow, ensure};
use serde_json::Value;
use tidegate_model::document::parse_value;

use crate::definitions::TIDEGATE;

/// CLI environment variables in a node's container.
const CLI_VARIABLES: &[&str] = &["TIDEGATE_SERVER", "TIDEGATE_CA", "TIDEGATE_TOKEN_FILE"];

fn read(file: &str) -> anyhow::Result<String> {
    let deploy = Path::new(env!("CARGO_MANIFEST_DIR")).join("../deploy");
    fs::read_to_string(deploy.join(file)).with_context(|| file.to_owned())
}

/// Returns the effective settings with only these variables and flags.
fn settings(
    program: &str,
    variables: &[(String, String)],
    flags: &[&str],
) -> anyhow::Result<String> {
    let program = Path::new(&*TIDEGATE).with_file_name(program);
    let output = Command::new(&program)
        .env_clear()
        .envs(variables.iter().cloned())
        .arg("--check-config")
        .args(flags)
        .output()
        .with_context(|| program.display().to_string())?;
    let output_text = String::from_utf8_lossy(&output.stderr);
    ensure!(
        output.status.success(),
        "{variables:?} {flags:?}: {output_text}"
    );
    Ok(String::from_utf8(output.stdout)?)
}

/// Checks the variables of a container.
fn check(container: &Value) -> anyhow::Result<()> {
    let name = container["name"].as_str().context("a name")?;
    let variables = container["env"].as_array().context("variables")?;
    let variables = variables.iter().map(|variable| {
        let name = variable["name"].as_str().unwrap_or_default();
        // A value that Kubernetes fills in, such as a number of cores.
        let value = variable["value"].as_str().unwrap_or("1");
        let value = value
            .replace("$(POD_NAME)", "pod")
            .replace("$(POD_NAMESPACE)", "space");
        (name.to_owned(), value)
    });
    let variables: Vec<_> = variables.collect();
    let settings = settings(&format!("tidegate-{name}"), &variables, &[])?;
    for (variable, _) in &variables {
        let Some(setting) = variable.strip_prefix("TIDEGATE_") else {
            continue;
        };
        let setting = format!("{} = ", setting.to_lowercase().replace('_', "-"));
        let is_known = settings.lines().any(|line| line.starts_with(&setting));
        ensure!(
            is_known || CLI_VARIABLES.contains(&variable.as_str()),
            "{variable}: {settings}"
        );
    }
    Ok(())
}

/// Parses the YAML documents of a file.
fn documents(file: &str, text: &str) -> anyhow::Result<Vec<Value>> {
    let parse =
        |text: &str| parse_value(file, text.as_bytes()).map_err(|violation| anyhow!("{violation}"));
    text.split("\n---\n").map(parse).collect()
}

#[test]
fn manifests_set_what_the_programs_know() -> anyhow::Result<()> {
    let mut checked = 0;
    for file in ["control.yaml", "edge.yaml", "https/kustomization.yaml"] {
        let mut manifests = documents(file, &read(&format!("kubernetes/{file}"))?)?;
        let patches = manifests[0]["patches"]
            .as_array()
            .cloned()
            .unwrap_or_default();
        for patch in patches {
            let patch = patch["patch"].as_str().context("a patch is text")?;
            manifests.extend(documents(file, patch)?);
        }
        for manifest in manifests {
            let containers = manifest["spec"]["template"]["spec"]["containers"].as_array();
            for container in containers.into_iter().flatten() {
                check(container)?;
                checked += 1;
            }
        }
    }
    ensure!(checked == 3, "{checked} containers were found");
    Ok(())
}

#[test]
fn grace_period_covers_drain() -> anyhow::Result<()> {
    let manifests = documents("edge.yaml", &read("kubernetes/edge.yaml")?)?;
    let pod = &manifests[0]["spec"]["template"]["spec"];
    let edge = &pod["containers"][0];
    let mut variables = edge["env"].as_array().into_iter().flatten();
    let delay = variables.find(|variable| variable["name"] == "TIDEGATE_DRAIN_DELAY");
    let delay = delay.and_then(|delay| delay["value"].as_str());
    let delay: u64 = delay
        .and_then(|delay| delay.strip_suffix('s'))
        .context("seconds")?
        .parse()?;
    let number = |value: &Value| value.as_u64().context("a number");
    let probe = &edge["readinessProbe"];
    ensure!(number(&probe["periodSeconds"])? * number(&probe["failureThreshold"])? > delay);
    // Requests in flight have 30 s after that.
    ensure!(number(&pod["terminationGracePeriodSeconds"])? > delay + 30);
    Ok(())
}

#[test]
fn packaged_settings_are_valid() -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    for program in ["control", "edge"] {
        let given = read(&format!("debian/{program}.toml"))?;
        let is_setting = |line: &str| line.starts_with("# ") && line.contains(" = ");
        let suggested = given
            .lines()
            .map(|line| if is_setting(line) { &line[2..] } else { line });
        let suggested = suggested.collect::<Vec<_>>().join("\n");
        ensure!(suggested != given.trim_end(), "nothing is suggested");
        for text in [&given, &suggested] {
            let file = folder.path().join("settings.toml");
            fs::write(&file, text)?;
            let file = file.display().to_string();
            settings(&format!("tidegate-{program}"), &[], &["--config", &file])?;
        }
    }
    Ok(())
}

#[test]
fn the_packaged_edge_trusts_no_peer_and_restricts_files() -> anyhow::Result<()> {
    // A written value would let an upgrade replace the earlier list unnoticed.
    ensure!(!read("debian/edge.toml")?.contains("\ntrusted-proxies"));
    let file = concat!(env!("CARGO_MANIFEST_DIR"), "/../deploy/debian/edge.toml");
    let settings = settings("tidegate-edge", &[], &["--config", file])?;
    for expected in [
        "discovery-token-urls = \"\"",
        "store-dirs = \"/etc/tidegate/stores\"",
        "x-forwarded-for,x-forwarded-proto",
    ] {
        ensure!(settings.contains(expected), "{expected}: {settings}");
    }
    Ok(())
}

#[test]
fn services_restart_after_any_exit_and_outlive_a_script_process() -> anyhow::Result<()> {
    for (program, line) in [
        ("control", "Restart=always"),
        ("edge", "Restart=always"),
        ("edge", "OOMPolicy=continue"),
    ] {
        let unit = read(&format!("debian/tidegate-{program}.service"))?;
        ensure!(unit.lines().any(|found| found == line), "{program}: {line}");
    }
    Ok(())
}

#[test]
fn a_package_has_programs_services_and_settings() -> anyhow::Result<()> {
    let target = tempfile::tempdir()?;
    let release = target.path().join("release");
    fs::create_dir(&release)?;
    for program in ["tidegate", "tidegate-control", "tidegate-edge"] {
        // The real programs are large, and their content does not matter here.
        fs::copy("/bin/true", release.join(program))?;
    }
    let run = |command: &mut Command| -> anyhow::Result<String> {
        let output = command.output()?;
        let output_text = String::from_utf8_lossy(&output.stderr);
        ensure!(output.status.success(), "{command:?}: {output_text}");
        Ok(String::from_utf8(output.stdout)?)
    };
    let script = Path::new(env!("CARGO_MANIFEST_DIR")).join("../deploy/package.sh");
    let mut make = Command::new("sh");
    let package = run(make.arg(script).env("CARGO_TARGET_DIR", target.path()))?;
    let content = run(Command::new("dpkg-deb").args(["--contents", package.trim()]))?;
    for file in [
        "/usr/bin/tidegate-edge",
        "/usr/lib/systemd/system/tidegate-control.service",
        "/etc/tidegate/edge.toml",
        "/etc/tidegate/stores/",
        "/etc/logrotate.d/tidegate",
    ] {
        ensure!(content.contains(file), "{file} is not in {content}");
    }
    Ok(())
}
