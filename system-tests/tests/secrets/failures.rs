//! Secrets that are missing, empty, denied or slow.

use std::net::TcpListener;

use serde_json::json;
use tidegate_testkit::{TEST_TIMEOUT, Upstream, eventually, http};

use super::fixture::{
    SecretFiles, api, deploy, failed_deployment, header_step, secret, status, until_response_has,
    until_state,
};

#[test]
fn an_api_is_unavailable_until_its_secret_exists_and_after_it_is_deleted() -> anyhow::Result<()> {
    let files = SecretFiles::new("")?;
    let system = files.start_system()?;
    let upstream = Upstream::start("hello")?;
    let target = format!("http://{}", upstream.address());
    let shop = api(
        "shop",
        &target,
        "none",
        &[header_step(&secret("/files/token"))],
    );
    let output = failed_deployment(&system, &shop)?;
    for expected in ["addHeaders[0].value", "/files/token:value: not found"] {
        assert!(output.contains(expected), "{output}");
    }
    // The edge reports the rejection before it activates the view.
    eventually("the API to be unavailable", TEST_TIMEOUT, || {
        Ok(status(&system, "/shop")? == 503)
    })?;
    assert_eq!(upstream.requests(), 0);
    assert_eq!(
        until_state(&system, "/files/token", "FAILED")?["lastError"],
        "not found"
    );

    files.set("token", "token-1")?;
    until_response_has(&system, "/shop", &["token-1"])?;
    eventually("the rejection to be cleared", TEST_TIMEOUT, || {
        let edge = system.json(&["edges", "describe", "edge-1"])?;
        Ok(edge["rejections"].as_array().is_none_or(Vec::is_empty))
    })?;
    let metrics = http::get(system.address("edges", 0, "technical")?, "/metrics")?.text();
    for expected in [
        r#"tidegate_edge_secret_state{reference="/files/token",state="CURRENT"} 1"#,
        r#"tidegate_edge_secret_age_seconds{reference="/files/token"}"#,
    ] {
        assert!(metrics.contains(expected), "{metrics}");
    }

    files.remove("token")?;
    eventually("the API to stop", TEST_TIMEOUT, || {
        Ok(status(&system, "/shop")? == 503)
    })
}

#[test]
fn a_deployment_fails_with_the_reference_and_the_reason() -> anyhow::Result<()> {
    let files = SecretFiles::new(
        "allow = [{paths = ['{api}', 'common']}]
        [[secret-providers]]
        type = 'env'
        prefix = 'CARGO_'
        allow = [{paths = ['/']}]
        environments = ['production']",
    )?;
    files.set(
        "common",
        &json!({"empty": "", "key": "common-key"}).to_string(),
    )?;
    files.set("bank", "bank-key")?;
    let system = files.start_system()?;
    let shop = |reference| api("shop", "http://127.0.0.1:1", &secret(reference), &[]);
    for (reference, reason) in [
        ("/files/common:empty", "the value is empty"),
        ("/files/common:other", "the secret has no such key"),
        ("/files/bank:value", "denied: no allow rule"),
        (
            "/env/PKG_NAME:value",
            "denied: the provider is not for the environment DEFAULT",
        ),
        (
            "/vault/secret/a:b",
            "this edge has no secret provider \"vault\"",
        ),
    ] {
        let output = failed_deployment(&system, &shop(reference))?;
        assert!(
            output.contains(&format!("{reference}: {reason}")),
            "{output}"
        );
    }
    deploy(&system, &shop("/files/common:key"))?;
    deploy(
        &system,
        &api("bank", "http://127.0.0.1:1", &secret("/files/bank"), &[]),
    )?;

    let mut misplaced = shop("/files/common:key");
    misplaced["spec"]["flows"][0]["name"] = secret("/files/common:key").into();
    let output = failed_deployment(&system, &misplaced)?;
    assert!(
        output.contains("flows[0].name") && output.contains("accepts none"),
        "{output}"
    );
    Ok(())
}

#[test]
fn a_key_that_was_just_added_is_found_without_waiting_for_a_poll() -> anyhow::Result<()> {
    let directory = tempfile::tempdir()?;
    let settings = "[[secret-providers]]\ntype = 'file'\nallow = [{paths = ['/']}]\npoll-interval = '1h'\ndirectory = ";
    let files = SecretFiles::new(&format!("{settings}{:?}", directory.path()))?;
    let system = files.start_system()?;
    for (key, content) in [
        ("a", json!({"a": "first"})),
        ("b", json!({"a": "first", "b": "second"})),
    ] {
        std::fs::write(directory.path().join("keys"), content.to_string())?;
        deploy(
            &system,
            &api(
                key,
                "http://127.0.0.1:1",
                &secret(&format!("/file/keys:{key}")),
                &[],
            ),
        )?;
    }
    Ok(())
}

#[test]
fn a_provider_that_does_not_respond_delays_no_other_api() -> anyhow::Result<()> {
    let silent = TcpListener::bind("127.0.0.1:0")?;
    let files = SecretFiles::new(&format!(
        "[[secret-providers]]
        type = 'vault'
        address = 'http://{}'
        timeout = '1h'
        allow = [{{paths = ['/']}}]
        auth = {{method = 'token', token = 'any'}}",
        silent.local_addr()?
    ))?;
    files.set("token", "token-1")?;
    let system = files.start_system()?;
    let upstream = Upstream::start("hello")?;
    let target = format!("http://{}", upstream.address());
    let slow = api("slow", &target, &secret("/vault/secret/shop:key"), &[]);
    let file = system.write("slow.json", &slow.to_string())?;
    system.ok(&["apply", "-f", &file, "--deploy"])?;
    until_state(&system, "/vault/secret/shop", "PENDING")?;
    deploy(&system, &api("shop", &target, &secret("/files/token"), &[]))?;
    assert_eq!(
        (status(&system, "/shop")?, status(&system, "/slow")?),
        (200, 503)
    );
    Ok(())
}

#[test]
fn store_dirs_confine_the_files_that_definitions_name() -> anyhow::Result<()> {
    let (allowed, other) = (tempfile::tempdir()?, tempfile::tempdir()?);
    let certificate = rcgen::generate_simple_self_signed(["shop".to_owned()])?;
    for directory in [&allowed, &other] {
        std::fs::write(directory.path().join("ca.pem"), certificate.cert.pem())?;
    }
    let outside = other.path().join("ca.pem");
    std::os::unix::fs::symlink(&outside, allowed.path().join("link.pem"))?;
    let shop = |file: &std::path::Path| {
        let mut shop = api("shop", "https://127.0.0.1:1", "none", &[]);
        shop["spec"]["endpointGroups"][0]["sharedConfiguration"]["ssl"] =
            json!({"trustStore": {"type": "PEM", "path": file}});
        shop
    };
    let files = SecretFiles::new("allow = []")?;
    let providers = std::fs::read_to_string(files.edge_config())?;
    let settings = format!("store-dirs = [{:?}]\n{providers}", allowed.path());
    std::fs::write(files.edge_config(), settings)?;
    let system = files.start_system()?;
    for file in [outside, allowed.path().join("link.pem")] {
        let output = failed_deployment(&system, &shop(&file))?;
        assert!(output.contains("store-dirs"), "{output}");
    }
    deploy(&system, &shop(&allowed.path().join("ca.pem")))
}
