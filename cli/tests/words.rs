//! What people read: one cause said once, with the next step, and nothing when nobody listens.

use std::{
    io::{BufRead as _, BufReader, Write as _},
    process::{Command, Output, Stdio},
};

use crate::definitions::{TIDEGATE, keyless, keyless_with};
use anyhow::Context as _;
use tidegate_testkit::{System, Upstream};

#[test]
fn errors_say_what_is_wrong_once_and_what_to_do_next() -> anyhow::Result<()> {
    let system = System::start(TIDEGATE, &["--no-sample"])?;
    let upstream = Upstream::start("words")?;
    let good = keyless("Words", "/words", upstream.address());
    let file = system.write("good.yaml", &good)?;
    system.ok(&["apply", "-f", &file, "--deploy"])?;

    let wrong = system.write("wrong.yaml", "a: [1, 2\n")?;
    let said = system.refused(&["apply", "-f", &wrong])?;
    assert!(said.starts_with("error: ") && said.contains("wrong.yaml:2:1"));
    assert_eq!(said.lines().count(), 1, "{said}");

    let step = "  flows:\n    - request:\n        - policy: mok\n";
    let misspelt = keyless_with("Words", "/words", upstream.address(), step);
    let misspelt = system.write("misspelt.yaml", &misspelt)?;
    let ran = system.run(&["apply", "-f", &misspelt])?;
    assert!(ran.stderr.contains("did you mean mock?"), "{}", ran.stderr);
    let said = system.refused(&["deploy", "Words"])?;
    assert!(said.contains("such as mock"), "{said}");
    assert_eq!(said.matches("flows[0].request[0]").count(), 1, "{said}");

    let ran = system.run(&["get", "dictionaries"])?;
    assert_eq!(
        (ran.stdout.as_str(), ran.stderr.as_str()),
        ("", "none found\n")
    );
    let ran = system.run(&["subscription", "update", "id"])?;
    assert!(ran.stderr.contains("--ending-at"), "{}", ran.stderr);
    let said = system.refused(&["delete", "api", "Words"])?;
    assert!(said.contains("--close-plans"), "{said}");
    let said = system.refused(&["deploy", "Words", "--label", &"x".repeat(40)])?;
    assert!(said.starts_with("error: --label: "), "{said}");
    let said = system.refused(&["get", "apis", "-e", "NOWHERE"])?;
    assert!(said.contains("\"NOWHERE\" does not exist"), "{said}");
    let said = system.refused(&["key", "revoke", "a-secret-key"])?;
    assert!(!said.contains("a-secret-key"), "{said}");
    Ok(())
}

#[test]
fn an_address_that_does_not_answer_is_named_with_its_origin() -> anyhow::Result<()> {
    let system = System::start(TIDEGATE, &["--no-sample"])?;
    let ca = system.data_dir().join("pki/ca.pem");
    let token = system.write("token", "tdg_nobody.nothing")?;
    let edge = system.edge(0)?.to_string();
    for (server, cause) in [("127.0.0.1:1", "refused"), (&edge, "does not speak TLS")] {
        let output = Command::new(TIDEGATE)
            .args(["--server", server, "--token-file", &token, "--ca"])
            .arg(&ca)
            .arg("whoami")
            // A flag wins over the environment.
            .env("TIDEGATE_ENDPOINTS", system.endpoints_file())
            .output()?;
        let said = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(3), "{said}");
        assert!(said.contains(cause) && said.contains("--server"), "{said}");
    }
    Ok(())
}

#[test]
fn a_reader_that_has_seen_enough_is_no_failure() -> anyhow::Result<()> {
    let system = System::start(TIDEGATE, &[])?;
    for arguments in [&["export", "Echo"][..], &["completion", "bash"]] {
        let mut child = system
            .command(arguments)
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()?;
        drop(child.stdout.take());
        let output = child.wait_with_output()?;
        assert!(output.status.success(), "{arguments:?}: {output:?}");
        assert!(output.stderr.is_empty(), "{arguments:?}: {output:?}");
    }
    // A watch ends with the first event that nobody reads.
    let mut watch = system
        .command(&["watch", "--after", "1"])
        .stdout(Stdio::piped())
        .spawn()?;
    let mut lines = BufReader::new(watch.stdout.take().unwrap_or_else(|| unreachable!()));
    lines.read_line(&mut String::new())?;
    drop(lines);
    system.ok(&["app", "create", "one"])?;
    system.ok(&["app", "create", "two"])?;
    assert!(watch.wait()?.success());
    Ok(())
}

#[test]
fn callers_get_an_openapi_document() -> anyhow::Result<()> {
    let system = System::start(TIDEGATE, &[])?;
    let text = system.ok(&["export", "Echo", "--format", "openapi"])?;
    for part in ["openapi: \"3.1.0\"", "url: /echo", "X-Gravitee-Api-Key"] {
        assert!(text.contains(part), "{part}: {text}");
    }
    Ok(())
}

#[test]
fn people_are_asked_before_what_cannot_be_undone() -> anyhow::Result<()> {
    let system = System::start(TIDEGATE, &["--edges", "0", "--no-sample"])?;
    system.ok(&["app", "create", "kept"])?;
    let endpoints = system.endpoints_file();
    let endpoints = endpoints.display();
    let delete = |flag: &str, answer: &str| -> anyhow::Result<Output> {
        // `script` gives it a terminal, as people have one.
        let command = format!("{TIDEGATE} --endpoints {endpoints} app delete kept {flag}");
        let mut child = Command::new("script")
            .args(["--quiet", "--return", "--command", &command, "/dev/null"])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()?;
        let mut keyboard = child.stdin.take().context("standard input is piped")?;
        keyboard.write_all(answer.as_bytes())?;
        drop(keyboard);
        Ok(child.wait_with_output()?)
    };
    let kept = delete("", "\n")?;
    let said = String::from_utf8_lossy(&kept.stdout);
    assert_eq!(kept.status.code(), Some(1), "{said}");
    assert!(
        said.contains("[y/N]") && said.contains("nothing was changed"),
        "{said}"
    );
    system.ok(&["get", "app", "kept"])?;

    let deleted = delete("", "y\n")?;
    assert!(deleted.status.success(), "{deleted:?}");
    system.refused(&["get", "app", "kept"])?;

    system.ok(&["app", "create", "kept"])?;
    let deleted = delete("--yes", "")?;
    let said = String::from_utf8_lossy(&deleted.stdout);
    assert!(
        deleted.status.success() && !said.contains("[y/N]"),
        "{said}"
    );
    Ok(())
}

#[test]
fn settings_of_policies_are_explained_without_a_cluster() -> anyhow::Result<()> {
    let explain = |arguments: &[&str]| -> anyhow::Result<String> {
        let output = Command::new(TIDEGATE)
            .arg("explain")
            .args(arguments)
            .output()?;
        Ok(String::from_utf8(output.stdout)?)
    };
    let all = explain(&[])?;
    assert!(
        all.contains("rate-limit") && all.contains("plan security"),
        "{all}"
    );
    let one = explain(&["rate-limit"])?;
    assert!(
        one.contains("rate.periodTimeUnit") && one.contains("SECONDS | MINUTES"),
        "{one}"
    );
    let schema: serde_json::Value = serde_json::from_str(&explain(&["jwt", "-o", "json"])?)?;
    let signature = &schema["properties"]["signature"];
    assert_eq!(signature["default"], "RSA_RS256", "{schema}");
    Ok(())
}
