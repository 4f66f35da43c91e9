//! Certificates that are replaced while the system runs.

use std::fs;

use rcgen::{BasicConstraints, CertificateParams, CertifiedIssuer, DnType, IsCa, KeyPair};
use serde_json::json;
use tidegate_testkit::{
    PATIENCE, eventually,
    kafka::{Kafka, Listener, NativeApi},
};

use super::{
    clients::{Way, echo, is_served},
    gateway::Gateway,
    guest::Speaker,
};

/// An authority that nobody knows yet.
fn authority() -> anyhow::Result<CertifiedIssuer<'static, KeyPair>> {
    let mut params = CertificateParams::default();
    params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
    params
        .distinguished_name
        .push(DnType::CommonName, "Successor");
    Ok(CertifiedIssuer::self_signed(params, KeyPair::generate()?)?)
}

#[test]
fn clients_write_and_read_on_while_the_certificate_of_the_edge_is_replaced() -> anyhow::Result<()> {
    let kafka = Kafka::shared()?;
    let gateway = Gateway::start()?;
    gateway.deploy(&NativeApi::open(
        "orders",
        kafka.bootstrap(Listener::Plaintext),
    ))?;
    let known = gateway.secured("orders", &[1])?;
    let mut client = Speaker::new(echo(&known)?)?;
    client.says()?;

    let successor = authority()?;
    let key = KeyPair::generate()?;
    let names = ["*.kafka.localhost".to_owned()];
    let certificate = CertificateParams::new(names)?.signed_by(&key, &successor)?;
    // For a moment key and certificate do not belong together.
    gateway.system.write("pki/web.key", &key.serialize_pem())?;
    gateway.system.write("pki/web.pem", &certificate.pem())?;
    let trusted = gateway.system.write("successor.pem", &successor.pem())?;
    let renewed = Way {
        authority: Some(trusted.into()),
        ..known
    };
    eventually("clients to see the new certificate", PATIENCE, || {
        is_served(&renewed)
    })?;
    // It does not know the new authority: a new connection would have failed.
    client.goes_on()?;
    assert_eq!(client.end()?, "complete");
    Ok(())
}

#[test]
fn an_edge_believes_a_cluster_as_soon_as_it_gets_the_certificate_of_its_authority()
-> anyhow::Result<()> {
    let kafka = Kafka::shared()?;
    let gateway = Gateway::start()?;
    let trusted = gateway.system.write("brokers.pem", &authority()?.pem())?;
    let ssl = json!({"trustStore": {"type": "PEM", "path": trusted}});
    gateway.deploy(&NativeApi {
        security: json!({"protocol": "SSL", "ssl": ssl}),
        ..NativeApi::open("orders", kafka.bootstrap(Listener::Tls))
    })?;
    let way = gateway.plain(9092);
    assert!(!is_served(&way)?);
    fs::copy(kafka.authority(), &trusted)?;
    eventually("the edge to reach the cluster", PATIENCE, || {
        is_served(&way)
    })
}
