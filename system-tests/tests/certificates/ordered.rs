//! Certificates that the leader orders from Pebble.

use serde_json::{Value, json};
use tidegate_testkit::{
    System, TEST_TIMEOUT, Upstream,
    callback::{Callback, Reply},
    eventually, http, wait_for,
};

use super::{
    authority::{Authority, SECRET},
    client::{TlsClient, apply, notifier, wait_for_state},
};
use crate::{
    definitions::{TIDEGATE, keyless},
    edges::fixtures::{finding, join},
    operations::monitoring::metrics_of_node,
    rest::client::Rest,
};

#[test]
#[ignore = "orders certificates from Pebble: make peers"]
fn any_edge_meets_the_challenge_and_a_renewal_fails_no_request() -> anyhow::Result<()> {
    let (system, upstream) = (
        System::start(&TIDEGATE, &["--no-sample"])?,
        Upstream::start("shop")?,
    );
    system.deploy("shop.yaml", &keyless("Shop", "/", upstream.address()))?;
    // The authority reaches an edge that will not get the key.
    let authority = Authority::start(join(&system, "far", &["--tags", "us"])?)?;
    let mut spec = json!({"hosts": ["shop.test", "www.shop.test"], "acme": authority.settings});
    spec["acme"]["profile"] = json!("short");
    apply(&system, "Certificate", "shop", &spec)?;

    let https = system.address("edges", 0, "https")?;
    let mut first = TlsClient::wait(https, "www.shop.test", &authority.root)?;
    eventually("the renewal", TEST_TIMEOUT, || {
        let mut new = TlsClient::connect(https, "shop.test", &authority.root).unwrap();
        first.request().and(new.request()).unwrap();
        Ok(new.certificate()? != first.certificate()?)
    })?;
    first.request()?;
    assert!(authority.count("renewalInfo")? > 0 && authority.count("is a replacement of")? > 0);

    // No API can meet a challenge for the certificate's hosts.
    for (host, status) in [("Shop.test:80", 404), ("other.test", 200)] {
        assert_eq!(
            http::get_with(
                system.edge(0)?,
                "/.well-known/acme-challenge/a",
                &[("Host", host)]
            )?
            .status,
            status
        );
    }
    apply(
        &system,
        "Certificate",
        "blog",
        &json!({"hosts": ["blog.test"], "acme": authority.settings}),
    )?;
    TlsClient::wait(https, "blog.test", &authority.root)?;
    assert_eq!(authority.count("accounts in memory")?, 1);
    Ok(())
}

#[test]
#[ignore = "orders certificates from Pebble: make peers"]
fn a_failing_order_is_reported_and_a_wildcard_is_issued_once_dns_updates_work() -> anyhow::Result<()>
{
    let system = System::start(&TIDEGATE, &["--no-sample"])?;
    let (authority, receiver) = (
        Authority::start(system.edge(0)?)?,
        notifier(&system, "CERTIFICATE_ORDER_FAILED")?,
    );
    let order = |mut dns: Value| {
        let mut spec = json!({"hosts": ["*.shop.test", "shop.test"], "acme": authority.settings});
        dns["propagationDelay"] = json!(0);
        spec["acme"]["dns"] = dns;
        apply(&system, "Certificate", "shop", &spec)
    };
    let server = format!("127.0.0.1:{}", authority.name_server.port());
    let update = |secret| json!({"rfc2136": {"server": server, "zone": "test", "keyName": "acme", "secret": secret}});

    order(update("d3Jvbmc="))?;
    let event = &receiver.wait_for("/events", 1)?[0].body;
    assert!(event.contains("check the zone and the key"), "{event}");
    assert!(
        finding(&system, "CERTIFICATE_ORDER_FAILED")?
            .unwrap()
            .contains("DEFAULT/shop")
    );
    assert!(
        metrics_of_node(&system, 0)?
            .contains(r#"managed_certificate_failures{environment="DEFAULT",certificate="shop"}"#)
    );

    // This receiver sets no record.
    order(json!({"webhook": {"url": receiver.url("/dns"), "secret": "token"}}))?;
    let error = wait_for_state(&system, "shop", "failing")?["lastError"].to_string();
    assert!(
        error.contains("shop.test has failed") && error.contains("TXT"),
        "{error}"
    );

    order(update(SECRET))?;
    assert!(
        !wait_for_state(&system, "shop", "valid")?
            .to_string()
            .contains(SECRET)
    );
    TlsClient::wait(
        system.address("edges", 0, "https")?,
        "eu.shop.test",
        &authority.root,
    )?;
    assert_eq!(finding(&system, "CERTIFICATE_ORDER_FAILED")?, None);
    assert!(!authority.zone.run("zone-read test.")?.contains("TXT"));
    Ok(())
}

#[test]
fn a_new_leader_continues_the_order() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--nodes", "3", "--no-sample"])?;
    let (authority, webhook) = (
        Authority::start(system.edge(0)?)?,
        Callback::start(|_| Reply::Hang)?,
    );
    let mut spec = json!({"hosts": ["*.shop.test"], "acme": authority.settings});
    spec["acme"]["dns"] =
        json!({"webhook": {"url": webhook.url("/dns"), "secret": "token"}, "propagationDelay": 0});
    apply(&system, "Certificate", "shop", &spec)?;

    let call = webhook.wait_for("/dns", 1)?.remove(0);
    let (record, orders): (Value, _) = (
        serde_json::from_str(&call.body)?,
        authority.count("Added order")?,
    );
    assert_eq!(
        (call.header("authorization"), &record["action"]),
        ("Bearer token", &json!("add"))
    );
    // Only the record of the first order exists.
    let set = format!(
        "zone-set test. {} 60 TXT {}",
        record["name"].as_str().unwrap(),
        record["value"]
    );
    for command in ["zone-begin test.", &set, "zone-commit test."] {
        authority.zone.run(command)?;
    }
    webhook.behave(|_| Reply::Status(204));
    system.kill(&format!(
        "control-{}",
        system.json(&["cluster", "status"])?["leaderId"]
    ))?;

    TlsClient::wait(
        system.address("edges", 0, "https")?,
        "eu.shop.test",
        &authority.root,
    )?;
    assert_eq!(authority.count("Added order")?, orders);
    assert_eq!(
        webhook.calls("/dns").pop().unwrap().body,
        call.body.replace(r#""add""#, r#""remove""#)
    );
    Ok(())
}

#[test]
fn a_certificate_is_renewed_and_revoked_on_request() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--no-sample"])?;
    let (authority, https) = (
        Authority::start(system.edge(0)?)?,
        system.address("edges", 0, "https")?,
    );
    let mut spec = json!({"hosts": ["shop.test"], "acme": authority.settings});
    apply(&system, "Certificate", "shop", &spec)?;
    let after = |old: &[u8]| {
        wait_for("another certificate", TEST_TIMEOUT, || {
            let served = TlsClient::connect(https, "shop.test", &authority.root)?.certificate()?;
            Ok((served != old).then_some(served))
        })
    };
    let first = after(&[])?;
    assert!(
        system
            .ok(&["certificate", "renew", "shop", "--wait"])?
            .contains("renewed")
    );
    let second = after(&first)?;
    assert_eq!(authority.status(&first)?["Status"], "Valid");

    system.ok(&[
        "certificate",
        "revoke",
        "shop",
        "--reason=key-compromise",
        "--wait",
    ])?;
    let (third, status) = (after(&second)?, authority.status(&second)?);
    assert!(
        status["Status"] == "Revoked" && status["Reason"] == 1,
        "{status}"
    );

    // A repeated call does not revoke the replacement.
    let rest = Rest::admin(&system)?;
    for _ in 0..2 {
        let response = rest.json(
            "POST",
            "/certificates/shop/_revoke",
            &["Idempotency-Key: once"],
            &json!({"reason": "SUPERSEDED"}),
        )?;
        assert_eq!(response.status, 204, "{response:?}");
        assert_eq!(authority.status(&after(&third)?)?["Status"], "Valid");
    }
    assert_eq!(authority.status(&third)?["Reason"], 4);
    let log = system.ok(&["audit", "list"])?;
    assert_eq!(
        ["RENEWAL_REQUESTED", "REVOCATION_REQUESTED", "REVOKED"]
            .map(|verb| log.matches(&format!("CERTIFICATE_{verb}")).count()),
        [1, 2, 2],
        "{log}"
    );

    // Orders now fail, and use an account that has not ordered the certificate.
    spec["acme"]["email"] = json!("other@shop.test");
    spec["acme"]["profile"] = json!("unknown");
    apply(&system, "Certificate", "shop", &spec)?;
    for (command, expected) in [
        ("renew", "the order has failed"),
        ("revoke", "is revoked, but"),
    ] {
        let error = system.fails(&["certificate", command, "shop", "--wait"])?;
        assert!(error.contains(expected), "{error}");
    }
    wait_for_state(&system, "shop", "revoked")?;
    assert!(finding(&system, "CERTIFICATE_REVOKED")?.is_some());
    drop(authority);
    let error = system.fails(&["certificate", "revoke", "shop"])?;
    assert!(error.contains("not confirmed"), "{error}");
    Ok(())
}
