//! Tests with signatures built from the draft's rules, and for signatures that must be rejected.

use std::{
    sync::Arc,
    time::{Duration, UNIX_EPOCH},
};

use aws_lc_rs::hmac;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use serde_json::{Value, json};
use tidegate_expression::ValueMap;
use tidegate_policy::{Exchange, Phase};

use super::INVALID_SIGNATURE;
use super::verify::{milliseconds, with_decimals};
use crate::testing::{compile_error, example, exchange, failure, run};

const NAME: &str = "http-signature";
const NOW_S: u64 = 1_700_000_000;

fn sign(algorithm: hmac::Algorithm, secret: &str, text: &str) -> String {
    let key = hmac::Key::new(algorithm, secret.as_bytes());
    STANDARD.encode(hmac::sign(&key, text.as_bytes()))
}

/// A request with a date, a host and a signature.
fn signed(header: &'static str, signature: &str) -> Exchange {
    let mut exchange = exchange();
    let request = &mut exchange.request;
    request.authority = Some("api.test".parse().unwrap());
    for (name, value) in [("date", "today"), (header, signature)] {
        request.headers.append(name, value.parse().unwrap());
    }
    exchange
}

fn accepts(configuration: &Value, exchange: &mut Exchange) -> bool {
    let outcome = run(NAME, configuration, Phase::Request, exchange);
    if outcome.is_continue() {
        return true;
    }
    let failure = failure(outcome);
    assert_eq!(failure.status, 401);
    assert_eq!(failure.key.as_deref(), Some(INVALID_SIGNATURE));
    assert_eq!(failure.message.as_deref(), Some("Invalid HTTP Signature"));
    false
}

#[test]
fn documented_example_runs() {
    let expires = NOW_S + 3;
    let text =
        format!("(request-target): get /shop/items?page=2\n(expires): {expires}\nhost: api.test");
    let signature = sign(hmac::HMAC_SHA256, "s3cret", &text);
    let header = format!(
        "Signature keyId=\"acme\",expires={expires},algorithm=\"hmac-sha256\",\
         headers=\"(request-target) (expires) host\",signature=\"{signature}\""
    );
    let mut configuration = example("http-signature");
    // This crate has no secret provider.
    configuration["secret"] = json!("{#dictionaries['secrets'][#keyId]}");
    for (key, expected) in [("acme", true), ("other", false)] {
        let mut exchange = signed("authorization", &header);
        let mut api = (*exchange.api).clone();
        let secrets = ValueMap::from_iter([(key, "s3cret")]);
        api.dictionaries = Arc::new(ValueMap::from_iter([("secrets", secrets)]));
        exchange.api = Arc::new(api);
        assert_eq!(accepts(&configuration, &mut exchange), expected);
    }
}

#[test]
fn every_algorithm_and_both_schemes_are_read() {
    for (algorithm, name) in [
        (hmac::HMAC_SHA1_FOR_LEGACY_USE_ONLY, "hmac-sha1"),
        (hmac::HMAC_SHA256, "hmac-sha256"),
        (hmac::HMAC_SHA384, "hmac-sha384"),
        (hmac::HMAC_SHA512, "HMAC-SHA512"),
    ] {
        let signature = sign(algorithm, "secret", "date: today");
        let header = format!("keyId=\"k\", algorithm=\"{name}\" , signature=\"{signature}\"");
        let configuration = json!({"scheme": "SIGNATURE", "secret": "secret"});
        assert!(
            accepts(&configuration, &mut signed("signature", &header)),
            "{name}"
        );
        let elsewhere = json!({"scheme": "AUTHORIZATION", "secret": "secret"});
        assert!(!accepts(&elsewhere, &mut signed("signature", &header)));
        let header = format!("sIGNATURE {header}");
        assert!(accepts(&elsewhere, &mut signed("authorization", &header)));
    }
}

#[test]
fn accepts_draft_and_engine_signing_strings() {
    let expires = NOW_S + 60;
    for text in [
        format!("(request-target): get /shop/items?page=2\n(expires): {expires}"),
        format!("(request-target): get /shop/items\n(expires): {expires}.000"),
    ] {
        let signature = sign(hmac::HMAC_SHA256, "secret", &text);
        let header = format!(
            "Signature keyId=\"k\",algorithm=\"hmac-sha256\",expires={expires},\
             headers=\"(request-target) (expires)\",signature=\"{signature}\""
        );
        let mut exchange = signed("authorization", &header);
        assert!(
            accepts(&json!({"secret": "secret"}), &mut exchange),
            "{text}"
        );
    }
}

#[test]
fn time_is_checked_with_the_skew() {
    let case = |parameters: &str, headers: &str, text: &str| {
        let signature = sign(hmac::HMAC_SHA256, "secret", text);
        format!(
            "Signature keyId=\"k\",algorithm=\"hmac-sha256\",{parameters},\
             headers=\"{headers}\",signature=\"{signature}\""
        )
    };
    let created = |at: u64| {
        case(
            &format!("created={at}"),
            "(created)",
            &format!("(created): {at}"),
        )
    };
    let expires = |at: &str| {
        case(
            &format!("expires={at}"),
            "(expires)",
            &format!("(expires): {at}"),
        )
    };
    for (header, skew, expected) in [
        (created(NOW_S + 30), json!(30), true),
        (created(NOW_S + 31), json!(30), false),
        (created(NOW_S + 1), json!(0), false),
        (created(NOW_S - 9999), Value::Null, true),
        (expires(&NOW_S.to_string()), Value::Null, true),
        (expires(&format!("{NOW_S}.5")), Value::Null, true),
        (expires(&(NOW_S - 1).to_string()), json!(30), false),
        (expires("soon"), Value::Null, false),
        (expires("-1"), Value::Null, false),
        // Signed, but not sent.
        (case("x=1", "(created)", "(created): 1"), Value::Null, false),
    ] {
        let configuration = json!({"secret": "secret", "clockSkew": skew});
        let mut exchange = signed("authorization", &header);
        assert_eq!(accepts(&configuration, &mut exchange), expected, "{header}");
    }
}

#[test]
fn algorithms_and_headers_can_be_enforced() {
    let signature = sign(hmac::HMAC_SHA256, "secret", "date: today\nx-tenant: acme");
    let header = |algorithm: &str| {
        format!(
            "Signature keyId=\"k\",algorithm=\"{algorithm}\",headers=\"date x-tenant\",\
             signature=\"{signature}\""
        )
    };
    for (algorithm, configuration, expected) in [
        (
            "hmac-sha256",
            json!({"enforceHeaders": ["Date", "X-Tenant"]}),
            true,
        ),
        ("hmac-sha256", json!({"enforceHeaders": ["X-Other"]}), false),
        (
            "hmac-sha256",
            json!({"enforceHeaders": ["(created)"]}),
            false,
        ),
        ("hmac-sha256", json!({"algorithms": ["HMAC_SHA256"]}), true),
        ("hmac-sha256", json!({"algorithms": ["HMAC_SHA512"]}), false),
        ("hs2019", json!({"algorithms": ["HMAC_SHA256"]}), true),
        (
            "hs2019",
            json!({"algorithms": ["HMAC_SHA256", "HMAC_SHA512"]}),
            false,
        ),
        ("hs2019", json!({}), false),
        ("rsa-sha256", json!({}), false),
    ] {
        let mut configuration = configuration;
        configuration["secret"] = json!("secret");
        let mut exchange = signed("authorization", &header(algorithm));
        assert_eq!(
            accepts(&configuration, &mut exchange),
            expected,
            "{algorithm} {configuration}"
        );
    }
}

#[test]
fn values_of_a_repeated_header_are_joined() {
    let signature = sign(hmac::HMAC_SHA256, "secret", "x-tenant: acme, other");
    let header = format!(
        "Signature keyId=\"k\",algorithm=\"hmac-sha256\",headers=\"x-tenant\",signature=\"{signature}\""
    );
    let mut exchange = signed("authorization", &header);
    let headers = &mut exchange.request.headers;
    headers.append("x-tenant", "other".parse().unwrap());
    assert!(accepts(&json!({"secret": "secret"}), &mut exchange));
}

#[test]
fn lenient_and_encoded_signatures_are_opt_in() {
    let signature = sign(hmac::HMAC_SHA256, "secret", "date: today");
    let loose = format!("Signature keyId=k,algorithm=hmac-sha256,signature={signature}");
    let encoded = signature
        .replace('=', "%3D")
        .replace('+', "%2B")
        .replace('/', "%2F");
    let encoded =
        format!("Signature keyId=\"k\",algorithm=\"hmac-sha256\",signature=\"{encoded}\"");
    for (header, configuration, expected) in [
        (&loose, json!({}), false),
        (&loose, json!({"strictMode": false}), true),
        (&encoded, json!({}), false),
        (&encoded, json!({"decodeSignature": true}), true),
    ] {
        let mut configuration = configuration;
        configuration["secret"] = json!("secret");
        let mut exchange = signed("authorization", header);
        assert_eq!(
            accepts(&configuration, &mut exchange),
            expected,
            "{configuration}"
        );
    }
}

#[test]
fn rejects_malformed_and_forged_signatures() {
    let good = sign(hmac::HMAC_SHA256, "secret", "date: today");
    let forged = sign(hmac::HMAC_SHA256, "guess", "date: today");
    let long = format!("Signature keyId=\"{}\"", "k".repeat(10_000));
    for header in [
        String::new(),
        "Signature".to_owned(),
        "Bearer token".to_owned(),
        long,
        format!("Signature algorithm=\"hmac-sha256\",signature=\"{good}\""),
        format!("Signature keyId=\"k\",signature=\"{good}\""),
        "Signature keyId=\"k\",algorithm=\"hmac-sha256\"".to_owned(),
        format!("Signature keyId=\"k\",algorithm=\"hmac-sha256\",signature=\"{good}"),
        format!(
            "Signature keyId=\"k\",algorithm=\"hmac-sha256\",headers=\"\",signature=\"{good}\""
        ),
        format!("Signature keyId=\"k\",keyId=\"l\",algorithm=\"hmac-sha256\",signature=\"{good}\""),
        format!(
            "Signature keyId=\"k\",algorithm=\"hmac-sha256\",headers=\"date x-none\",signature=\"{good}\""
        ),
        format!("Signature keyId=\"k\",algorithm=\"hmac-sha256\",signature=\"{forged}\""),
        "Signature keyId=\"k\",algorithm=\"hmac-sha256\",signature=\"%%%\"".to_owned(),
    ] {
        let mut exchange = signed("authorization", &header);
        assert!(
            !accepts(&json!({"secret": "secret"}), &mut exchange),
            "{header}"
        );
    }
    assert!(!accepts(
        &json!({"secret": "{#nothing}"}),
        &mut signed("authorization", "")
    ));
}

#[test]
fn times_have_three_decimals() {
    for (text, expected) in [
        ("12", Some(12_000)),
        ("12.5", Some(12_500)),
        ("12.3456", Some(12_345)),
        ("12.", Some(12_000)),
        ("", None),
        ("a", None),
        ("1.-2", None),
        ("-1", None),
        ("99999999999999999999", None),
    ] {
        assert_eq!(milliseconds(text), expected, "{text}");
    }
    assert_eq!(with_decimals(12_005), "12.005");
}

#[test]
fn rejects_invalid_config_with_path() {
    for (configuration, path) in [
        (json!({}), "secret"),
        (json!({"secret": "{#a +}"}), "secret"),
        (
            json!({"secret": "s", "algorithms": ["RSA"]}),
            "algorithms[0]",
        ),
        (
            json!({"secret": "s", "enforceHeaders": ["a b"]}),
            "enforceHeaders[0]",
        ),
        (json!({"secret": "s", "scheme": "BODY"}), "scheme"),
    ] {
        assert_eq!(
            compile_error(NAME, &configuration).path,
            path,
            "{configuration}"
        );
    }
}

#[test]
fn an_unknown_key_has_no_secret_although_the_template_has_other_text() {
    let configuration = json!({"secret": "{#api.properties[#keyId]}\n"});
    for (key, secret, expected) in [("limit", "10\n", true), ("unknown", "\n", false)] {
        let signature = sign(hmac::HMAC_SHA256, secret, "date: today");
        let header = format!(r#"keyId="{key}",algorithm="hmac-sha256",signature="{signature}""#);
        assert_eq!(
            accepts(&configuration, &mut signed("authorization", &header)),
            expected
        );
    }
}

#[test]
fn a_signature_must_cover_a_recent_time() {
    let date = |seconds| httpdate::fmt_http_date(UNIX_EPOCH + Duration::from_secs(seconds));
    for (name, value, expected) in [
        ("date", date(NOW_S - 299), true),
        ("date", date(NOW_S - 301), false),
        ("date", date(NOW_S + 301), false),
        ("date", "today".to_owned(), false),
        ("(created)", (NOW_S - 299).to_string(), true),
        ("(created)", (NOW_S - 301).to_string(), false),
        ("(expires)", (NOW_S + 9999).to_string(), true),
        ("x-tenant", "acme".to_owned(), false),
    ] {
        let signature = sign(hmac::HMAC_SHA256, "secret", &format!("{name}: {value}"));
        let time = match name {
            "(created)" => format!("created={value}"),
            "(expires)" => format!("expires={value}"),
            _ => format!("created={NOW_S}"),
        };
        let header = format!(
            r#"keyId="k",algorithm="hmac-sha256",{time},headers="{name}",signature="{signature}""#
        );
        for (max_age, expected) in [(300, expected), (0, true)] {
            let mut exchange = signed("authorization", &header);
            let headers = &mut exchange.request.headers;
            headers.insert("date", value.parse().unwrap());
            let configuration = json!({"secret": "secret", "maxAge": max_age});
            let found = accepts(&configuration, &mut exchange);
            assert_eq!(found, expected, "{name} {value} {max_age}");
        }
    }
}
