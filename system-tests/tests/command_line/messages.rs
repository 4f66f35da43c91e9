//! CLI messages: each error names its cause once and suggests a next step, and a closed pipe is
//! silent.

use std::{
    io::{BufRead as _, BufReader, Write as _},
    process::{Command, Output, Stdio},
};

use crate::definitions::{TIDEGATE, keyless, keyless_with};
use anyhow::Context as _;
use tidegate_testkit::{System, Upstream};

#[test]
fn errors_say_what_is_wrong_once_and_what_to_do_next() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--no-sample"])?;
    let upstream = Upstream::start("words")?;
    let good = keyless("Words", "/words", upstream.address());
    let file = system.write("good.yaml", &good)?;
    system.ok(&["apply", "-f", &file, "--deploy"])?;

    let wrong = system.write("wrong.yaml", "a: [1, 2\n")?;
    let output_text = system.fails(&["apply", "-f", &wrong])?;
    assert!(output_text.starts_with("error: ") && output_text.contains("wrong.yaml:2:1"));
    assert_eq!(output_text.lines().count(), 1, "{output_text}");

    let step = "  flows:\n    - request:\n        - policy: mok\n";
    let misspelt = keyless_with("Words", "/words", upstream.address(), step);
    let misspelt = system.write("misspelt.yaml", &misspelt)?;
    let ran = system.run(&["apply", "-f", &misspelt])?;
    assert!(ran.stderr.contains("did you mean mock?"), "{}", ran.stderr);
    let output_text = system.fails(&["deploy", "Words"])?;
    assert!(output_text.contains("such as mock"), "{output_text}");
    assert_eq!(
        output_text.matches("flows[0].request[0]").count(),
        1,
        "{output_text}"
    );

    let ran = system.run(&["get", "dictionaries"])?;
    assert_eq!(
        (ran.stdout.as_str(), ran.stderr.as_str()),
        ("", "none found\n")
    );
    let ran = system.run(&["subscription", "update", "id"])?;
    assert!(ran.stderr.contains("--ending-at"), "{}", ran.stderr);
    let output_text = system.fails(&["delete", "api", "Words"])?;
    assert!(output_text.contains("--close-plans"), "{output_text}");
    let output_text = system.fails(&["deploy", "Words", "--label", &"x".repeat(40)])?;
    assert!(output_text.starts_with("error: --label: "), "{output_text}");
    let output_text = system.fails(&["get", "apis", "-e", "NOWHERE"])?;
    assert!(
        output_text.contains("\"NOWHERE\" does not exist"),
        "{output_text}"
    );
    let output_text = system.fails(&["key", "revoke", "a-secret-key"])?;
    assert!(!output_text.contains("a-secret-key"), "{output_text}");
    Ok(())
}

#[test]
fn unreachable_address_is_named_with_origin() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--no-sample"])?;
    let ca = system.data_dir().join("pki/ca.pem");
    let token = system.write("token", "tdg_nobody.nothing")?;
    let edge = system.edge(0)?.to_string();
    for (server, cause) in [("127.0.0.1:1", "refused"), (&edge, "TLS handshake failed")] {
        let output = Command::new(&*TIDEGATE)
            .args(["--server", server, "--token-file", &token, "--ca"])
            .arg(&ca)
            .arg("whoami")
            // A flag overrides the environment.
            .env("TIDEGATE_ENDPOINTS", system.endpoints_file())
            .output()?;
        let output_text = String::from_utf8_lossy(&output.stderr);
        assert_eq!(output.status.code(), Some(3), "{output_text}");
        assert!(
            output_text.contains(cause) && output_text.contains("--server"),
            "{output_text}"
        );
    }
    Ok(())
}

#[test]
fn closed_pipe_is_not_an_error() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &[])?;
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
    // A watch exits at the first event after its output is closed.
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
fn the_obvious_spellings_of_doctor_and_the_list_of_apis_work() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &[])?;
    for arguments in [["api", "list"], ["get", "apis"]] {
        let text = system.ok(&arguments)?;
        assert!(text.contains("STATE") && text.contains("Echo"), "{text}");
    }
    let text = system.run(&["doctor"])?.stdout;
    assert!(text.contains("warning  ONE_VOTER"), "{text}");
    Ok(())
}

#[test]
fn callers_get_an_openapi_document() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &[])?;
    let text = system.ok(&["export", "Echo", "--format", "openapi"])?;
    for part in ["openapi: \"3.1.0\"", "url: /echo", "X-Gravitee-Api-Key"] {
        assert!(text.contains(part), "{part}: {text}");
    }
    Ok(())
}

#[test]
fn prompts_before_irreversible_actions() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--edges", "0", "--no-sample"])?;
    system.ok(&["app", "create", "kept"])?;
    let endpoints = system.endpoints_file();
    let endpoints = endpoints.display();
    let delete = |flag: &str, response: &str| -> anyhow::Result<Output> {
        // `script` runs the command in a terminal.
        let command = format!(
            "{} --endpoints {endpoints} app delete kept {flag}",
            *TIDEGATE
        );
        let mut child = Command::new("script")
            .args(["--quiet", "--return", "--command", &command, "/dev/null"])
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .spawn()?;
        let mut keyboard = child.stdin.take().context("standard input is piped")?;
        keyboard.write_all(response.as_bytes())?;
        drop(keyboard);
        Ok(child.wait_with_output()?)
    };
    let kept = delete("", "\n")?;
    let output_text = String::from_utf8_lossy(&kept.stdout);
    assert_eq!(kept.status.code(), Some(1), "{output_text}");
    assert!(
        output_text.contains("[y/N]") && output_text.contains("nothing was changed"),
        "{output_text}"
    );
    system.ok(&["get", "app", "kept"])?;

    let deleted = delete("", "y\n")?;
    assert!(deleted.status.success(), "{deleted:?}");
    system.fails(&["get", "app", "kept"])?;

    system.ok(&["app", "create", "kept"])?;
    let deleted = delete("--yes", "")?;
    let output_text = String::from_utf8_lossy(&deleted.stdout);
    assert!(
        deleted.status.success() && !output_text.contains("[y/N]"),
        "{output_text}"
    );
    Ok(())
}

#[test]
fn settings_of_policies_are_explained_without_a_cluster() -> anyhow::Result<()> {
    let explain = |arguments: &[&str]| -> anyhow::Result<String> {
        let output = Command::new(&*TIDEGATE)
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
    assert!(explain(&["cors"])?.contains("allowOrigin"));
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
