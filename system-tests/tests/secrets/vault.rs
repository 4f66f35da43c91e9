//! A whole system against a real Vault.

use std::{fs, path::Path};

use base64::{Engine as _, prelude::BASE64_STANDARD_NO_PAD};
use serde_json::{Value, json};
use tidegate_testkit::{System, TEST_TIMEOUT, Traffic, Upstream, Vault, eventually, http};

use super::fixture::{
    SecretFiles, api, deploy, failed_deployment, header_step, secret, status, step,
    until_response_has, until_state,
};
use crate::definitions::TIDEGATE;

/// Random enough not to occur by chance: before a rotation, after it, and in a field that is rejected.
const PLANTED: [&str; 3] = ["hN7fQ2vXw9Lk3RzT", "Zq4mW8cJ5pB1xT6d", "u3Gy7Ks0Ve9Hn2Ma"];

fn settings(vault: &Vault) -> anyhow::Result<SecretFiles> {
    let files = SecretFiles::new(&format!(
        "[[secret-providers]]
        type = 'vault'
        address = '{}'
        poll-interval = '200ms'
        timeout = '60s'
        allow = [{{paths = ['/']}}]
        auth = {{method = 'token', token = 'secret://files/vault-token'}}",
        vault.address()
    ))?;
    files.set("vault-token", vault.root_token())?;
    Ok(files)
}

#[test]
fn an_edge_outlasts_a_sealed_vault_and_recovers_after_a_restart() -> anyhow::Result<()> {
    let vault = Vault::start()?;
    let files = settings(&vault)?;
    let system = files.start_system()?;
    let upstream = Upstream::start("hello")?;
    let target = format!("http://{}", upstream.address());
    vault.put("shop", &json!({"key": "key-0"}))?;
    deploy(
        &system,
        &api("shop", &target, &secret("/vault/secret/shop:key"), &[]),
    )?;
    deploy(&system, &api("open", &target, "none", &[]))?;

    let traffic = Traffic::start(system.edge(0)?, "/shop");
    vault.put("shop", &json!({"key": "key-1"}))?;
    until_response_has(&system, "/shop", &["key-1"])?;
    vault.seal()?;
    until_state(&system, "/vault/secret/shop", "STALE")?;
    until_response_has(&system, "/shop", &["key-1"])?;
    let doctor = system.run(&["cluster", "doctor"])?.stdout;
    assert!(
        doctor.contains("/vault/secret/shop") && doctor.contains("sealed"),
        "{doctor}"
    );
    assert_eq!(traffic.finish().1, 0);

    system.restart(&system.kill("edge-1")?)?;
    eventually("the edge to be ready", TEST_TIMEOUT, || {
        Ok(http::get(system.address("edges", 0, "technical")?, "/health/ready")?.status == 200)
    })?;
    assert_eq!(
        (status(&system, "/open")?, status(&system, "/shop")?),
        (200, 503)
    );
    vault.unseal()?;
    until_response_has(&system, "/shop", &["key-1"])
}

/// An API that copies its secret everywhere, and logs whole messages.
fn careless_api(target: &str) -> Value {
    let key = "#secrets.get('/vault/secret/shop:key')";
    let basic =
        format!("{{T(java.util.Base64).getEncoder().encodeToString(('u:' + {key}).getBytes())}}");
    let steps = [
        step(
            "policy-assign-attributes",
            &json!({"attributes": [{"name": "copy", "value": format!("{{{key}}}")}]}),
        ),
        step(
            "transform-queryparams",
            &json!({"addQueryParameters": [{"name": "q", "value": format!("{{{key}}}")}]}),
        ),
        header_step(&format!("{{#context.attributes['copy']}} {basic}")),
        step(
            "policy-http-callout",
            &json!({
                "url": target, "exitOnError": true, "errorCondition": "{#request.params['fail'] != null}",
                "errorContent": "FAILED with {#context.attributes['copy']}",
            }),
        ),
    ];
    let mut shop = api(
        "shop",
        &format!("{target}/{{{key}}}"),
        &format!("{{{key}}}"),
        &steps,
    );
    shop["spec"]["analytics"] = json!({"enabled": true, "logging": {
        "mode": {"entrypoint": true, "endpoint": true}, "phase": {"request": true, "response": true},
        "content": {"headers": true, "payload": true},
    }});
    shop
}

#[test]
fn no_value_is_in_any_file_log_or_output_of_the_system() -> anyhow::Result<()> {
    let vault = Vault::start()?;
    let (files, logs) = (settings(&vault)?, tempfile::tempdir()?);
    let access_log = logs.path().join("access.log").display().to_string();
    let environment = [
        ("TIDEGATE_ACCESS_LOG", &*access_log),
        (
            "TIDEGATE_LOG",
            "debug,tidegate_edge=trace,vaultrs=trace,rustify=trace,h2=info",
        ),
    ];
    let system = System::start_with(
        &TIDEGATE,
        &["--no-sample", "--edge-config", &files.edge_config()],
        &environment,
    )?;
    let upstream = Upstream::start("hello")?;
    let put = |key: &str| vault.put("shop", &json!({"key": key, "other": PLANTED[2]}));
    put(PLANTED[0])?;
    deploy(
        &system,
        &careless_api(&format!("http://{}", upstream.address())),
    )?;
    until_response_has(&system, "/shop", &[PLANTED[0]])?;
    put(PLANTED[1])?;
    until_response_has(&system, "/shop", &[PLANTED[1]])?;

    let request = system.write("request.http", "GET /shop HTTP/1.1\nHost: shop.test\n")?;
    let trace = system.ok(&["debug", "shop", "--request", &request, "-o", "json"])?;
    let error = http::get(system.edge(0)?, "/shop?fail=1")?.text();
    let rejection = failed_deployment(
        &system,
        &api("bad", &secret("/vault/secret/shop:other"), "none", &[]),
    )?;
    for masked in [&trace, &error] {
        assert!(masked.contains("*****"), "{masked}");
    }
    let backup = system.data_dir().join("all.backup").display().to_string();
    let mut outputs = [trace, error, rejection].concat();
    for command in [
        &["cluster", "backup", "--to", &backup][..],
        &["export", "shop"],
        &["history", "bad", "-o", "json"],
        &["edges", "describe", "edge-1"],
    ] {
        outputs += &system.ok(command)?;
    }
    outputs += &system.run(&["cluster", "doctor"])?.stdout;
    for path in ["/metrics", "/_node", "/_node/apis", "/_node/endpoints"] {
        outputs += &http::get(system.address("edges", 0, "technical")?, path)?.text();
    }
    system.write("outputs", &outputs)?;
    eventually("the access log", TEST_TIMEOUT, || {
        Ok(fs::read_to_string(&access_log)?.contains("FAILED"))
    })?;

    let limits = fs::read_to_string(format!("/proc/{}/limits", system.pid("edge-1")?))?;
    let core = limits
        .lines()
        .find(|line| line.starts_with("Max core file size"));
    assert_eq!(
        core.map(|line| line.matches(" 0 ").count()),
        Some(2),
        "{limits}"
    );
    let forms: Vec<_> = PLANTED.into_iter().flat_map(encodings).collect();
    assert!(scan(system.data_dir(), &forms)? > 10 && scan(logs.path(), &forms)? == 1);
    Ok(())
}

/// Returns a value as it is, as hex, and as Base64 at each of the three alignments.
fn encodings(value: &str) -> Vec<String> {
    let hex: String = value.bytes().map(|byte| format!("{byte:02x}")).collect();
    let base64 = (0..3).map(|start| BASE64_STANDARD_NO_PAD.encode(&value[start..start + 12]));
    base64
        .chain([value.to_owned(), hex.to_uppercase(), hex])
        .collect()
}

/// Asserts that no file under `directory` contains any of `forms`, and returns the number of files.
fn scan(directory: &Path, forms: &[String]) -> anyhow::Result<usize> {
    let mut files = 0;
    for entry in fs::read_dir(directory)? {
        let path = entry?.path();
        if path.is_dir() {
            files += scan(&path, forms)?;
        } else if let Ok(bytes) = fs::read(&path) {
            let text = String::from_utf8_lossy(&bytes);
            let found = text
                .lines()
                .find(|line| forms.iter().any(|form| line.contains(form)));
            assert_eq!(found, None, "in {}", path.display());
            files += 1;
        }
    }
    Ok(files)
}
