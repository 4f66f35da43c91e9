//! Tests for lists, ranges, host names and address sources.

use std::net::IpAddr;
use std::rc::Rc;

use serde_json::{Value, json};
use tidegate_policy::{BoxFuture, CallError, NameResolver, Phase, Services};

use crate::testing::{compile_error, example, exchange, failure, run_with, services};

const NAME: &str = "ip-filtering";

/// Resolves only `partner.example`.
#[derive(Debug)]
struct Names;

impl NameResolver for Names {
    fn resolve<'a>(&'a self, host: &'a str) -> BoxFuture<'a, Result<Vec<IpAddr>, CallError>> {
        let found = match host {
            "partner.example" => Ok(vec![
                IpAddr::from([192, 0, 2, 7]),
                "2001:db8::7".parse().unwrap(),
            ]),
            _ => Err(CallError::UnknownHost(host.to_owned())),
        };
        Box::pin(std::future::ready(found))
    }
}

/// Returns the rejection message, if the request is rejected.
fn rejection_message(
    configuration: &Value,
    address: &str,
    forwarded: Option<&str>,
) -> Option<String> {
    let services = Services {
        names: Rc::new(Names),
        ..services()
    };
    let mut exchange = exchange();
    exchange.request.remote_address = address.parse().unwrap();
    if let Some(forwarded) = forwarded {
        exchange
            .request
            .headers
            .insert("x-forwarded-for", forwarded.parse().unwrap());
    }
    let outcome = run_with(
        NAME,
        configuration,
        Phase::Request,
        &mut exchange,
        &services,
    );
    if outcome.is_continue() {
        return None;
    }
    let failure = failure(outcome);
    assert_eq!(failure.status, 403);
    assert_eq!(failure.key, None);
    failure.message.map(|message| message.to_string())
}

fn passes(configuration: &Value, address: &str) -> bool {
    rejection_message(configuration, address, None).is_none()
}

#[test]
fn documented_example_runs() {
    let configuration = example("ip-filtering");
    assert!(passes(&configuration, "10.1.2.3"));
    assert!(passes(&configuration, "192.0.2.7"));
    assert!(!passes(&configuration, "10.0.0.7"));
    assert_eq!(
        rejection_message(&configuration, "203.0.113.1", None).as_deref(),
        Some(
            "Your IP (203.0.113.1) or some proxies whereby your request pass through are not allowed to reach this resource."
        )
    );
}

#[test]
fn ranges_exclude_bounds_unless_inclusive() {
    let range = json!({"whitelistIps": ["10.0.0.0/24"]});
    let inclusive = json!({"whitelistIps": ["10.0.0.0/24"], "isInclusiveHostCount": true});
    for (address, in_range, in_inclusive) in [
        ("10.0.0.0", false, true),
        ("10.0.0.1", true, true),
        ("10.0.0.255", false, true),
        ("10.0.1.1", false, false),
        ("::ffff:10.0.0.9", true, true),
    ] {
        assert_eq!(passes(&range, address), in_range, "{address}");
        assert_eq!(passes(&inclusive, address), in_inclusive, "{address}");
    }
    let single = json!({"whitelistIps": ["10.0.0.4/32, 2001:db8::/32"]});
    assert!(passes(&single, "10.0.0.4"));
    assert!(passes(&single, "2001:db8::"));
}

#[test]
fn resolves_host_names_and_rejects_unknown_ones() {
    let partner = json!({"whitelistIps": ["partner.example"]});
    assert!(passes(&partner, "192.0.2.7"));
    assert!(passes(&partner, "2001:db8::7"));
    assert!(!passes(&partner, "192.0.2.8"));
    let only_6 = json!({"whitelistIps": ["partner.example"], "lookupIpVersion": "IPV6"});
    assert!(!passes(&only_6, "192.0.2.7"));
    let denied = json!({"blacklistIps": ["partner.example"]});
    assert!(!passes(&denied, "192.0.2.7"));
    assert!(passes(&denied, "192.0.2.8"));
    for list in ["whitelistIps", "blacklistIps"] {
        assert!(!passes(&json!({list: ["gone.example"]}), "192.0.2.8"));
    }
}

#[test]
fn every_forwarded_address_must_pass() {
    let allowed =
        json!({"matchAllFromXForwardedFor": true, "whitelistIps": ["10.0.0.1", "10.0.0.2"]});
    let denied = json!({"matchAllFromXForwardedFor": true, "blacklistIps": ["10.0.0.2"]});
    for (forwarded, passes_allowed, passes_denied) in [
        ("10.0.0.1", true, true),
        ("10.0.0.1, 10.0.0.2", true, false),
        ("10.0.0.1, 10.0.0.3", false, true),
        ("10.0.0.1, unknown", false, true),
        ("unknown", false, false),
    ] {
        let passes = |list| rejection_message(list, "10.0.0.1", Some(forwarded)).is_none();
        assert_eq!(passes(&allowed), passes_allowed, "{forwarded}");
        assert_eq!(passes(&denied), passes_denied, "{forwarded}");
    }
    assert!(
        passes(&allowed, "10.0.0.1"),
        "without the header the client counts"
    );
}

#[test]
fn rejects_too_many_addresses() {
    let denied = json!({"matchAllFromXForwardedFor": true, "blacklistIps": ["10.0.0.2"]});
    for (count, is_rejected) in [(99, false), (100, true)] {
        let forwarded = "10.0.0.1, ".repeat(count) + "10.0.0.3";
        let found = rejection_message(&denied, "10.0.0.1", Some(&forwarded));
        assert_eq!(found.is_some(), is_rejected, "{count}");
    }
}

#[test]
fn expressions_give_lists_and_addresses() {
    let configuration = json!({
        "useCustomIPAddress": true,
        "customIPAddress": "{#request.headers['X-Forwarded-For'][0]}",
        "whitelistIps": ["{('10.0.0.1,10.0.0.' + #api.properties['limit'])}"]
    });
    assert!(rejection_message(&configuration, "127.0.0.1", Some("10.0.0.10")).is_none());
    assert!(rejection_message(&configuration, "127.0.0.1", Some("10.0.0.11")).is_some());
    assert!(rejection_message(&configuration, "127.0.0.1", None).is_some());
}

#[test]
fn nothing_configured_lets_everything_pass() {
    assert!(passes(&json!({}), "10.0.0.1"));
    assert!(passes(
        &json!({"whitelistIps": null, "blacklistIps": [""]}),
        "10.0.0.1"
    ));
}

#[test]
fn rejects_invalid_config_with_path() {
    for (configuration, path) in [
        (
            json!({"whitelistIps": ["10.0.0.1", "10.0.0.300"]}),
            "whitelistIps[1]",
        ),
        (json!({"blacklistIps": ["10.0.0.0/33"]}), "blacklistIps[0]"),
        (
            json!({"useCustomIPAddress": true, "customIPAddress": "{#a +}"}),
            "customIPAddress",
        ),
    ] {
        assert_eq!(compile_error(NAME, &configuration).path, path);
    }
}

#[test]
fn every_list_denies_an_unknown_client() {
    let own_address = "{#request.remoteAddress}";
    for configuration in [
        json!({"whitelistIps": ["10.0.0.0/8"]}),
        json!({"blacklistIps": ["192.0.2.1"]}),
        json!({"whitelistIps": ["10.0.0.0/8"], "matchAllFromXForwardedFor": true}),
        json!({"blacklistIps": ["192.0.2.1"], "useCustomIPAddress": true, "customIPAddress": own_address}),
    ] {
        assert_eq!(rejection_message(&configuration, "10.0.0.1", None), None);
        let mut exchange = exchange();
        exchange.request.remote_address = IpAddr::from([10, 0, 0, 1]);
        exchange.request.is_client_unknown = true;
        let outcome = run_with(
            NAME,
            &configuration,
            Phase::Request,
            &mut exchange,
            &services(),
        );
        let cause = failure(outcome).cause.unwrap_or_default();
        assert!(cause.contains("--trusted-proxies"), "{configuration}");
    }
}
