//! Warnings in `lint`, `apply`, `diff` and `explain`.

use std::{fs, net::SocketAddr, path::Path, process::Command};

use anyhow::Context as _;
use serde_json::Value;
use tidegate_testkit::System;

use crate::{
    definitions::{TIDEGATE, keyless_with},
    manual::page::block,
};

const GUARD: &str =
    "  flows:\n    - selectors:\n        - type: http\n          path: /shop/admin\n";

fn api(name: &str, path: &str, spec: &str) -> String {
    keyless_with(name, path, SocketAddr::from(([127, 0, 0, 1], 1)), spec)
}

/// Returns the exit code of `lint` for a file, and all that it prints.
fn lint(content: &str, flags: &[&str]) -> anyhow::Result<(Option<i32>, String)> {
    let folder = tempfile::tempdir()?;
    fs::write(folder.path().join("a.yaml"), content)?;
    let output = Command::new(&*TIDEGATE)
        .current_dir(&folder)
        .args(["lint", "a.yaml"])
        .args(flags)
        .output()?;
    Ok((
        output.status.code(),
        String::from_utf8([output.stderr, output.stdout].concat())?,
    ))
}

#[test]
fn only_strict_fails_for_a_warning() -> anyhow::Result<()> {
    let unknown = "  flows: [{request: [{policy: later}]}]\n";
    for (spec, summary, plain, strict) in [
        ("", "no problems found", 0, 0),
        (GUARD, "1 warning", 0, 1),
        (unknown, "1 of which cannot be deployed", 1, 1),
    ] {
        let file = api("Shop", "/shop", spec);
        let (code, text) = lint(&file, &[])?;
        assert_eq!(code, Some(plain), "{text}");
        assert!(
            text.ends_with(&format!("1 document, {summary}\n")),
            "{text}"
        );
        assert_eq!(lint(&file, &["--strict"])?.0, Some(strict));
    }
    Ok(())
}

#[test]
fn every_command_gives_the_code_the_line_and_the_remedy() -> anyhow::Result<()> {
    let content = [api("First", "/first", ""), api("Shop", "/shop", GUARD)].join("\n---\n");
    let line = 1 + content
        .lines()
        .position(|line| line.contains("/shop/admin"))
        .context("no selector")?;
    let system = System::start(&TIDEGATE, &["--edges", "0", "--no-sample"])?;
    let file = system.write("a.yaml", &content)?;
    for (command, pointer) in [
        ("lint", "/notices/0"),
        ("diff", "/1/notices/0"),
        ("apply", "/1/notices/0"),
    ] {
        let report: Value =
            serde_json::from_str(&system.run(&[command, "-o", "json", "-f", &file])?.stdout)?;
        let notice = report
            .pointer(pointer)
            .with_context(|| report.to_string())?;
        assert_eq!(notice["code"], "selector-path");
        assert_eq!(notice["path"], "flows[0].selectors[0].path");
        assert_eq!(notice["line"], line);
        let remedy = notice["remedy"].as_str().context("no remedy")?;
        let text = system.run(&[command, "-f", &file])?.stderr;
        assert!(text.contains(&format!("a.yaml:{line}: ")), "{text}");
        assert!(
            text.contains(&format!("[selector-path]\n    {remedy}")),
            "{text}"
        );
    }
    Ok(())
}

#[test]
fn lint_checks_documents_against_each_other() -> anyhow::Result<()> {
    let manifest = |kind: &str, spec: &str| {
        format!(
            "{{apiVersion: tidegate/v1, kind: {kind}, metadata: {{name: other}}, spec: {{{spec}}}}}"
        )
    };
    let plain = api("Shop", "/shop", "");
    let with_terms = plain.replace(
        "status: published",
        "status: published\n      generalConditions: other",
    );
    let with_group = api(
        "Shop",
        "/shop",
        "  flows: [{request: [{sharedPolicyGroupRef: {name: g}}]}]\n",
    );
    let page = |published| {
        manifest(
            "Page",
            &format!("api: Shop, type: markdown, content: a, published: {published}"),
        )
    };
    let group = |phase| {
        manifest(
            "SharedPolicyGroup",
            &format!("crossId: g, apiType: proxy, phase: {phase}"),
        )
    };
    for (first, second, expected) in [
        (&plain, api("Shop", "/other", ""), "the same name"),
        (&plain, api("Other", "/shop/a", ""), "of the API \"Shop\""),
        (
            &plain,
            manifest("Application", "clientCertificate: a"),
            "PEM form [undeployable]",
        ),
        (&with_terms, page(false), "[no-terms]"),
        (&with_terms, page(true), "no problems found"),
        (&with_group, group("response"), "[undeployable]"),
        (&with_group, group("request"), "no problems found"),
    ] {
        let (code, text) = lint(&format!("{first}\n---\n{second}"), &[])?;
        assert!(
            code == Some(i32::from(text.contains("cannot be deployed"))) && text.contains(expected),
            "{expected}: {text}"
        );
    }
    Ok(())
}

#[test]
fn explain_says_when_a_field_applies() -> anyhow::Result<()> {
    for (field, expected) in [
        ("api.listeners.entrypoints.qos", "only in message APIs"),
        (
            "oauth2.requiredScopes",
            "only with `checkRequiredScopes: true`",
        ),
    ] {
        let output = Command::new(&*TIDEGATE).args(["explain", field]).output()?;
        let text = String::from_utf8(output.stdout)?.replace("\n    ", " ");
        assert!(text.contains(expected), "{text}");
    }
    Ok(())
}

#[test]
fn the_manifests_of_the_manual_pass_strict_lint() -> anyhow::Result<()> {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("..");
    let mut pages = vec![root.join("README.md")];
    for folder in ["docs/guides", "docs/concepts", "docs/reference"] {
        for entry in fs::read_dir(root.join(folder))? {
            pages.push(entry?.path());
        }
    }
    // These pages show an error, or only parts of manifests.
    let skipped = [
        "troubleshooting.md",
        "kafka-encryption.md",
        "grpc-api.md",
        "manifest-editing.md",
        "notifications.md",
    ];
    pages.retain(|page| {
        page.extension() == Some("md".as_ref()) && !skipped.iter().any(|name| page.ends_with(name))
    });
    let (mut count, mut failures) = (0, String::new());
    for page in pages {
        let text = fs::read_to_string(&page)?;
        let mut lines = text.lines();
        while let Some(first) = lines.find(|line| line.starts_with("apiVersion: tidegate/")) {
            let rest = lines
                .by_ref()
                .take_while(|line| !["```", "EOF", "YAML"].contains(line));
            let example = rest.fold(first.to_owned(), |all, line| all + "\n" + line);
            let (code, output) = lint(&example, &["--strict"])?;
            count += 1;
            if code != Some(0) {
                failures += &format!("{}:\n{output}", page.display());
            }
        }
    }
    assert!(count > 20 && failures.is_empty(), "{count}: {failures}");
    Ok(())
}

#[test]
fn the_endpoint_groups_of_the_manual_pass_strict_lint() -> anyhow::Result<()> {
    let head = "apiVersion: tidegate/v2\nkind: Api\nmetadata: {name: Shop}\nspec:\n  plans: [{name: Free, security: key-less}]\n";
    let path = "  path: /shop\n";
    for (page, heading, rest) in [
        ("api-definitions", "are short forms", ""),
        ("service-discovery", "## Consul", path),
        ("service-discovery", "## Kubernetes", path),
        ("service-discovery", "## DNS", path),
    ] {
        let example = block(&format!("docs/guides/{page}.md"), heading, "yaml")?;
        let (code, output) = lint(&format!("{head}{example}{rest}"), &["--strict"])?;
        assert_eq!(code, Some(0), "{example}{output}");
    }
    Ok(())
}

#[test]
fn lint_reports_what_a_node_or_an_edge_would_reject() -> anyhow::Result<()> {
    let manifest = |kind: &str, name: &str, spec: &str| {
        format!(
            "{{apiVersion: tidegate/v1, kind: {kind}, metadata: {{name: {name}}}, spec: {{{spec}}}}}"
        )
    };
    let sampling = "  analytics: {messageSampling: {value: P1}}\n";
    for (file, expected) in [
        (
            manifest("Application", &"a".repeat(129), ""),
            "at most 128 characters",
        ),
        (
            manifest(
                "Certificate",
                "a",
                "certificate: '-----BEGIN CERTIFICATE-----', key: '-----BEGIN PRIVATE KEY-----'",
            ),
            "certificate: ",
        ),
        (api("Shop", "/shop", sampling), "a duration such as PT1S"),
    ] {
        let (code, text) = lint(&file, &[])?;
        assert!(code == Some(1) && text.contains(expected), "{text}");
    }
    Ok(())
}

#[test]
fn a_deployment_warns_of_a_server_that_no_edge_has() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--edges", "1", "--no-sample"])?;
    system.deploy("a.yaml", &api("Shop", "/shop", ""))?;
    for (server, is_unknown) in [("http", false), ("htp", true), ("technical", true)] {
        let content = api("Shop", "/shop", "").replace(
            "      paths:",
            &format!("      servers: [{server}]\n      paths:"),
        );
        let file = system.write("a.yaml", &content)?;
        let text = system
            .run(&["apply", "--deploy", "--allow-breaking", "-f", &file])?
            .stderr;
        assert_eq!(
            text.contains("[unknown-server]"),
            is_unknown,
            "{content}{text}"
        );
    }
    Ok(())
}

#[test]
fn every_command_that_leaves_an_api_without_its_dictionary_warns() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--edges", "0", "--no-sample"])?;
    let dictionary = "{apiVersion: tidegate/v1, kind: Dictionary, metadata: {name: d}, spec: {properties: {k: v}}}";
    let flows =
        "  flows: [{selectors: [{type: condition, condition: \"{#dictionaries.d.k == 'v'}\"}]}]\n";
    let file = system.write(
        "a.yaml",
        &[&api("Shop", "/shop", flows), dictionary].join("\n---\n"),
    )?;
    system.ok(&["apply", "--deploy", "-f", &file])?;
    system.ok(&["environment", "create", "prod"])?;
    for (command, expected) in [
        ("promote Shop --to prod", "\"d\" is not deployed in prod"),
        ("deploy Shop --env prod", "\"d\" is not deployed in prod"),
        ("cluster doctor", "\"d\" for the API \"Shop\" in prod"),
        ("undeploy d --kind dictionary", "Shop: "),
        ("deploy d --kind dictionary", ""),
        ("delete dictionary d --yes", "Shop: "),
    ] {
        let output = system.run(&command.split(' ').collect::<Vec<_>>())?;
        let text = output.stdout + &output.stderr;
        assert!(text.contains(expected), "{command}: {text}");
    }
    Ok(())
}
