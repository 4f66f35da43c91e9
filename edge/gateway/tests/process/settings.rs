//! Tests of the settings that the process reads from its environment.

use std::process::Command;

/// Returns the output of `--check-config` with these variables and flags, and nothing else set.
#[expect(clippy::unwrap_used, reason = "a panic fails the calling test")]
fn settings(variables: &[(&str, &str)], flags: &[&str]) -> String {
    let output = Command::new(env!("CARGO_BIN_EXE_tidegate-edge"))
        .env_clear()
        .env("TIDEGATE_CONTROL", "https://127.0.0.1:7400")
        .envs(variables.iter().copied())
        .arg("--check-config")
        .args(flags)
        .output()
        .unwrap();
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{stderr}");
    String::from_utf8(output.stdout).unwrap()
}

fn has(settings: &str, line: &str) -> bool {
    settings.lines().any(|found| found.trim() == line)
}

#[test]
fn defaults_to_worker_per_core_and_no_access_log() {
    let cores = std::thread::available_parallelism().unwrap();
    let settings = settings(&[], &[]);
    assert!(has(&settings, &format!("workers = {cores}")), "{settings}");
    assert!(has(&settings, "access-log = \"off\""), "{settings}");
}

#[test]
fn variables_set_what_flags_do_not() {
    let variables = [
        ("TIDEGATE_WORKERS", "3"),
        ("TIDEGATE_ACCESS_LOG", "/tmp/access.log"),
    ];
    let from_variables = settings(&variables, &[]);
    assert!(has(&from_variables, "workers = 3"), "{from_variables}");
    let access_log = "access-log = \"/tmp/access.log\"";
    assert!(has(&from_variables, access_log), "{from_variables}");
    let from_flags = settings(&variables, &["--workers", "2", "--access-log", "-"]);
    assert!(has(&from_flags, "workers = 2"), "{from_flags}");
    assert!(has(&from_flags, "access-log = \"-\""), "{from_flags}");
}
