//! Tests of the settings that the process reads from its environment.

use std::process::{Command, Output};

/// Runs `--check-config` with these variables and flags, and nothing else set.
#[expect(clippy::unwrap_used, reason = "a panic fails the calling test")]
fn check(variables: &[(&str, &str)], flags: &[&str]) -> Output {
    Command::new(env!("CARGO_BIN_EXE_tidegate-edge"))
        .env_clear()
        .env("TIDEGATE_CONTROL", "https://127.0.0.1:7400")
        .envs(variables.iter().copied())
        .arg("--check-config")
        .args(flags)
        .output()
        .unwrap()
}

/// Returns the output of a check that succeeds.
fn settings(variables: &[(&str, &str)], flags: &[&str]) -> String {
    let output = check(variables, flags);
    let stderr = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success(), "{stderr}");
    String::from_utf8_lossy(&output.stdout).into_owned()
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

#[test]
fn a_renamed_setting_is_rejected_as_variable_flag_and_key() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let variable = |name: &str| format!("TIDEGATE_{}", name.to_uppercase().replace('-', "_"));
    for (old, current, value) in [
        ("kafka-keep", "kafka-config-grace-period", "7m"),
        ("kafka-session", "kafka-session-lifetime", "7m"),
        ("probation", "stable-after", "7m"),
        ("access-log-share", "access-log-sample-rate", "0.25"),
        ("forwarded-fields", "forwarded-headers", "via"),
    ] {
        let shown = settings(&[(&variable(current), value)], &[]).replace('"', "");
        assert!(has(&shown, &format!("{current} = {value}")), "{shown}");
        std::fs::write(&file, format!("{old} = '{value}'")).unwrap();
        for (output, expected) in [
            (check(&[(&variable(old), value)], &[]), variable(current)),
            (
                check(&[], &[&format!("--{old}={value}")]),
                format!("unexpected argument '--{old}'"),
            ),
            (
                check(&[], &["--config", file.path().to_str().unwrap()]),
                format!("{old}: unknown setting"),
            ),
        ] {
            let error = String::from_utf8_lossy(&output.stderr);
            assert!(
                !output.status.success() && error.contains(&expected),
                "{error}"
            );
        }
    }
}

const PROVIDERS: &str = "
[[secret-providers]]
type = 'env'
prefix = 'SECRET_'
allow = [{paths = 'shop', apis = 'shop'}]

[[secret-providers]]
type = 'vault'
address = 'http://127.0.0.1:1'
allow = [{paths = '/'}]
auth = {method = 'token', token = 'inline-token'}
";

#[test]
fn settings_may_be_secrets_and_are_shown_as_references() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let flags = ["--config", file.path().to_str().unwrap()];
    let text = "system-proxy = 'secret://env/PROXY'\npolicy-settings.key = 'secret://env/PROXY'";
    std::fs::write(&file, format!("{text}{PROVIDERS}")).unwrap();
    let variables = [("SECRET_PROXY", "http://me:hunter2@proxy:3128")];
    let shown = settings(&variables, &flags);
    assert!(
        has(&shown, "system-proxy = \"secret://env/PROXY\""),
        "{shown}"
    );
    assert!(has(&shown, "\"key\" = \"secret://env/PROXY\""), "{shown}");
    assert!(has(&shown, "paths = [\"shop\"]"), "{shown}");
    assert!(
        !shown.contains("hunter2") && !shown.contains("inline-token"),
        "{shown}"
    );
    std::fs::write(&file, shown.replace("# token is set", "token = 'again' #")).unwrap();
    assert_eq!(settings(&variables, &flags), shown);
}

#[test]
fn a_setting_whose_secret_cannot_be_used_is_named_without_its_value() {
    let file = tempfile::NamedTempFile::new().unwrap();
    for (text, expected) in [
        (
            "region = 'secret://env/NONE'",
            "region: secret://env/NONE: not found",
        ),
        (
            "region = 'secret://aws/a'",
            "region: secret://aws/a: this edge has no secret provider",
        ),
        (
            "region = 'secret://env'",
            "expected a reference of the form",
        ),
        (
            "drain-delay = 'secret://env/KEY'",
            "--drain-delay \"*****\"",
        ),
        (
            "[[secret-providers]]\nadress = ''",
            "secret-providers[0].adress: unknown setting; did you mean address?",
        ),
    ] {
        std::fs::write(&file, format!("{text}{PROVIDERS}")).unwrap();
        let output = check(
            &[("SECRET_KEY", "hunter2")],
            &["--config", file.path().to_str().unwrap()],
        );
        let stderr = String::from_utf8_lossy(&output.stderr);
        assert!(
            !output.status.success() && stderr.contains(expected),
            "{stderr}"
        );
    }
}
