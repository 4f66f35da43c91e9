//! Certificates that are uploaded, or read from a secret provider.

use std::{
    fs,
    net::SocketAddr,
    time::{Duration, SystemTime},
};

use serde_json::json;
use tidegate_testkit::{System, TEST_TIMEOUT, Upstream, eventually, http, kafka::NativeApi};

use super::client::{TlsClient, apply, notifier, wait_for_state};
use crate::{
    definitions::{TIDEGATE, keyless},
    edges::fixtures::{bundle, finding},
    edges::tcp,
    operations::monitoring::metrics_of_node,
};

/// Writes a self-signed certificate with its key to `NAME.pem`, and returns that path and the certificate.
pub(super) fn generate(system: &System, name: &str, days: u64) -> anyhow::Result<(String, String)> {
    let mut parameters =
        rcgen::CertificateParams::new(["localhost".to_owned(), "*.shop.test".to_owned()])?;
    parameters.not_after = (SystemTime::now() + Duration::from_hours(days * 24)).into();
    let key = rcgen::KeyPair::generate()?;
    let certificate = parameters.self_signed(&key)?.pem();
    Ok((
        system.write(
            &format!("{name}.pem"),
            &(key.serialize_pem() + &certificate),
        )?,
        certificate,
    ))
}

pub(super) fn upload(system: &System, file: &str, options: &[&str]) -> anyhow::Result<String> {
    system.ok(&[
        &[
            "certificate",
            "upload",
            "shop",
            "--cert",
            file,
            "--key",
            file,
        ],
        options,
    ]
    .concat())
}

fn wait_until_gone(edge: SocketAddr, host: &str, root: &str) -> anyhow::Result<()> {
    eventually("the certificate to be gone", TEST_TIMEOUT, || {
        Ok(TlsClient::connect(edge, host, root).is_err())
    })
}

#[test]
fn all_listeners_of_matching_edges_serve_an_upload_without_files() -> anyhow::Result<()> {
    let (system, upstream) = (
        System::start(&TIDEGATE, &["--no-sample"])?,
        Upstream::start("shop")?,
    );
    let listeners = [
        "--https=127.0.0.1:0",
        "--tcp=mqtt=127.0.0.1:0",
        "--kafka=127.0.0.1:0",
        "--kafka-domain=shop.test",
        "--tags=*,!us",
    ];
    let edge = system.add_edge("bare", &bundle(&system, "bare", &[])?, &listeners)?;
    system.deploy("shop.yaml", &keyless("Shop", "/", upstream.address()))?;
    system.deploy("tcp.yaml", &tcp::definition(upstream.address()))?;
    system.deploy(
        "kafka.json",
        &NativeApi::open("orders", upstream.address().to_string()).definition(),
    )?;
    let ((old_file, old), (new_file, new)) =
        (generate(&system, "old", 3)?, generate(&system, "new", 90)?);
    let (https, receiver) = (
        edge.of("https")?,
        notifier(&system, "CERTIFICATE_CLOSE_TO_EXPIRY")?,
    );

    upload(&system, &old_file, &["--tag", "eu"])?;
    assert!(
        receiver.wait_for("/events", 1)?[0]
            .body
            .contains("*.shop.test")
    );
    assert!(finding(&system, "CERTIFICATE_CLOSE_TO_EXPIRY")?.is_some());
    assert!(
        metrics_of_node(&system, 0)?.contains("tidegate_control_managed_certificate_expiring{")
    );
    assert!(upload(&system, &old_file, &[])?.contains("unchanged"));
    let mut open = TlsClient::wait(https, "eu.shop.test", &old)?;
    open.request()?;

    upload(&system, &new_file, &[])?;
    for (listener, host) in [
        ("https", "eu.shop.test"),
        ("tcp/mqtt", "localhost"),
        ("kafka", "orders.shop.test"),
    ] {
        TlsClient::wait(edge.of(listener)?, host, &new)?;
    }
    open.request()?;
    let stored = wait_for_state(&system, "shop", "valid")?;
    assert_eq!(stored["tags"], json!(["eu"]));
    assert!(!stored.to_string().contains("PRIVATE"));

    upload(&system, &new_file, &["--host", "localhost"])?;
    wait_until_gone(https, "eu.shop.test", &new)?;
    upload(&system, &new_file, &["--tag", "us"])?;
    wait_until_gone(https, "localhost", &new)?;

    // An edge with `*`, as that of `dev`, gets every certificate, prefers it to its file, and keeps it in its cache.
    let untagged = system.address("edges", 0, "https")?;
    TlsClient::wait(untagged, "localhost", &new)?;
    let node = system.kill("control-1")?;
    system.restart(&system.kill("edge-1")?)?;
    TlsClient::wait(untagged, "localhost", &new)?;
    system.restart(&node)?;
    wait_for_state(&system, "shop", "valid")?;
    system.ok(&["delete", "certificate", "shop", "--yes"])?;
    wait_until_gone(untagged, "localhost", &new)
}

#[test]
fn a_certificate_follows_its_secret_within_the_access_rules() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--no-sample", "--edges", "0"])?;
    let ((file, old), (new_file, new)) =
        (generate(&system, "tls", 90)?, generate(&system, "new", 90)?);
    let settings = format!(
        "[[secret-providers]]\ntype = 'file'\ndirectory = '{}'\npoll-interval = '1s'\nallow = [{{paths = ['tls.pem'], certificates = true}}]",
        file.trim_end_matches("tls.pem")
    );
    let settings = [
        "--https=127.0.0.1:0",
        "--config",
        &system.write("edge.toml", &settings)?,
    ];
    let edge = system.add_edge("bare", &bundle(&system, "bare", &[])?, &settings)?;
    let reports = |text: &str| {
        eventually(text, TEST_TIMEOUT, || {
            Ok(system
                .json(&["edges", "describe", "bare"])?
                .to_string()
                .contains(text))
        })
    };
    let mut spec = json!({"hosts": ["localhost"], "certificate": "secret://file/tls.pem", "key": "secret://file/tls.pem"});
    apply(&system, "Certificate", "shop", &spec)?;
    TlsClient::wait(edge.of("https")?, "localhost", &old)?;
    fs::rename(new_file, &file)?;
    TlsClient::wait(edge.of("https")?, "localhost", &new)?;
    assert!(
        http::get(edge.of("technical")?, "/metrics")?
            .text()
            .contains("certificate=\"secret://file/tls.pem\"")
    );

    fs::write(&file, &new)?;
    reports("expected a private key")?;
    TlsClient::connect(edge.of("https")?, "localhost", &new)?;

    system.deploy("shop.yaml", &keyless("Shop", "/", edge.of("technical")?))?;
    spec["api"] = json!("Shop");
    apply(&system, "Certificate", "of-a-team", &spec)?;
    reports("no allow rule")
}
