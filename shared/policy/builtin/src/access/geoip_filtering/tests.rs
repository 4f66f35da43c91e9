use std::{net::IpAddr, sync::Arc};

use serde_json::{Value, json};
use tidegate_policy::{Geolocator, Location, Outcome, Phase, Services};

use crate::testing::{compile_error, example, exchange, failure, run, run_with, services};

#[derive(Debug)]
struct Cities;

impl Geolocator for Cities {
    fn locate(&self, address: IpAddr) -> Result<Option<Location>, String> {
        let (country, coordinates) = match address.to_string().as_str() {
            "192.0.2.1" => ("FR", None),
            // Potsdam and Leipzig: 27 and 149 km from Berlin.
            "192.0.2.2" => ("DE", Some((52.39, 13.06))),
            "192.0.2.3" => ("DE", Some((51.34, 12.37))),
            _ => return Ok(None),
        };
        Ok(Some(Location {
            country_code: Some(country.to_owned()),
            coordinates,
            ..Location::default()
        }))
    }
}

fn error_key(configuration: &Value, address: &str) -> Option<String> {
    let services = Services {
        geolocator: Some(Arc::new(Cities)),
        ..services()
    };
    let mut exchange = exchange();
    exchange.request.remote_address = address.parse().unwrap();
    match run_with(
        "policy-geoip-filtering",
        configuration,
        Phase::Request,
        &mut exchange,
        &services,
    ) {
        Outcome::Continue => None,
        outcome => Some(failure(outcome).key?.replace("GEOIP_FILTERING_", "")),
    }
}

#[test]
fn a_client_passes_in_a_listed_country_or_circle() {
    let rules = example("geoip-filtering");
    for (configuration, address, expected) in [
        (&rules, "192.0.2.1", None),
        (&rules, "::ffff:192.0.2.2", None),
        (&rules, "192.0.2.3", Some("INVALID")),
        (&rules, "10.0.0.1", Some("UNKNOWN")),
        (
            &json!({"failOnUnknown": false, "whitelistRules": []}),
            "10.0.0.1",
            None,
        ),
        (&json!({"whitelistRules": []}), "192.0.2.1", Some("INVALID")),
        (&json!({}), "192.0.2.1", None),
    ] {
        assert_eq!(
            error_key(configuration, address).as_deref(),
            expected,
            "{configuration} {address}"
        );
    }
}

#[test]
fn an_edge_without_a_database_lets_no_request_pass() {
    let failure = failure(run(
        "geoip-filtering",
        &json!({"failOnUnknown": false}),
        Phase::Request,
        &mut exchange(),
    ));
    assert_eq!(failure.status, 503);
    assert!(failure.cause.unwrap().contains("--geoip-database"));
}

#[test]
fn an_incomplete_rule_names_its_field() {
    for (rule, field) in [
        (json!({"type": "COUNTRY", "country": "France"}), "country"),
        (
            json!({"type": "DISTANCE", "latitude": 91, "longitude": 0}),
            "latitude",
        ),
        (json!({"type": "DISTANCE", "latitude": 0}), "longitude"),
    ] {
        let error = compile_error("geoip-filtering", &json!({"whitelistRules": [rule]}));
        assert_eq!(error.path, format!("whitelistRules[0].{field}"));
    }
}

#[test]
fn an_unknown_client_is_denied_even_if_unknown_locations_pass() {
    let services = Services {
        geolocator: Some(Arc::new(Cities)),
        ..services()
    };
    let mut exchange = exchange();
    exchange.request.is_client_unknown = true;
    let outcome = run_with(
        "policy-geoip-filtering",
        &json!({"failOnUnknown": false, "whitelistRules": []}),
        Phase::Request,
        &mut exchange,
        &services,
    );
    let cause = failure(outcome).cause.unwrap_or_default();
    assert!(cause.contains("--trusted-proxies"), "{cause}");
}
