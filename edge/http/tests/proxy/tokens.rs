//! Plans with signed tokens: whose subscription counts, and that nothing falls back.

use std::{collections::BTreeMap, sync::Arc, time::Duration};

use aws_lc_rs::hmac;
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use serde_json::{Value, json};
use tidegate_edge_core::outbound::ServiceSettings;
use tidegate_edge_http::WorkerSettings;
use tidegate_edge_testkit::definition::{
    api, key_plan, keyless_plan, object, snapshot, subscription,
};
use tidegate_model::{Secret, SubscriptionObject};
use tidegate_policy::{Compute, Job, Overloaded};

use crate::{
    client::{TestResponse, get},
    edge::{Edge, LogFile},
    upstream::Upstream,
};

pub const SECRET: &str = "a secret of more than thirty-two bytes";

pub fn token_plan(id: &str, more: &Value) -> Value {
    let mut configuration = json!({"signature": "HMAC_HS256", "resolverParameter": SECRET});
    let members = more.as_object().unwrap().clone();
    configuration.as_object_mut().unwrap().extend(members);
    json!({"id": id, "name": id, "status": "published",
           "security": {"type": "jwt", "configuration": configuration}})
}

pub fn client(id: &str, plan: &str, client: &str) -> SubscriptionObject {
    SubscriptionObject {
        client_id: Some(client.to_owned()),
        keys: Box::default(),
        ..subscription(id, "api", plan, "unused")
    }
}

pub fn token(secret: &str, claims: &Value) -> String {
    let part = |value: &Value| URL_SAFE_NO_PAD.encode(value.to_string());
    let text = format!("{}.{}", part(&json!({"alg": "HS256"})), part(claims));
    let key = hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes());
    let signature = URL_SAFE_NO_PAD.encode(hmac::sign(&key, text.as_bytes()));
    format!("{text}.{signature}")
}

fn with_token(edge: &Edge, token: &str) -> TestResponse {
    get(
        edge.address,
        "/",
        &[("Authorization", &format!("Bearer {token}"))],
    )
}

fn edge(plans: &Value, subscriptions: Vec<SubscriptionObject>) -> (Edge, Upstream) {
    let upstream = Upstream::echo("a");
    let mut definition = api("api", "/", &[&upstream.url()]);
    definition["plans"] = plans.clone();
    definition["responseTemplates"] = json!({"DEFAULT": {"*/*": {"body": "{#error.key}"}}});
    let edge = Edge::start(&snapshot(1, vec![object(definition)], subscriptions));
    (edge, upstream)
}

#[test]
fn the_client_of_a_token_needs_a_subscription_to_the_plan() {
    let subscriptions = vec![
        client("s1", "gold", "app"),
        client("s2", "other", "stranger"),
    ];
    let (edge, _upstream) = edge(
        &json!([keyless_plan(), token_plan("gold", &json!({}))]),
        subscriptions,
    );
    let good = with_token(&edge, &token(SECRET, &json!({"azp": "app"})));
    assert_eq!(good.status, 200, "{good:?}");
    assert_eq!(good.header("x-gravitee-client-identifier"), Some("s1"));
    let echoed = good.body.to_lowercase();
    assert!(echoed.contains("authorization: bearer"), "{good:?}");
    for (claims, secret, key) in [
        (
            json!({"azp": "stranger"}),
            SECRET,
            "GATEWAY_PLAN_UNRESOLVABLE",
        ),
        (json!({"sub": "app"}), SECRET, "GATEWAY_PLAN_UNRESOLVABLE"),
        (
            json!({"azp": "app"}),
            "another secret of thirty-two bytes or more",
            "JWT_INVALID_TOKEN",
        ),
        (json!({"azp": "app", "exp": 1}), SECRET, "JWT_INVALID_TOKEN"),
    ] {
        let response = with_token(&edge, &token(secret, &claims));
        assert_eq!(
            (response.status, response.body.as_str()),
            (401, key),
            "{claims}"
        );
    }
    for token in ["", "no.token", "a.b.c"] {
        let response = with_token(&edge, token);
        assert_eq!(response.body, "GATEWAY_PLAN_UNRESOLVABLE", "{token:?}");
    }
    assert_eq!(get(edge.address, "/", &[]).status, 200);
}

#[test]
fn a_plan_reads_the_token_from_its_cookie() {
    let options = json!({"cookieName": "access", "propagateAuthHeader": false});
    let plans = json!([token_plan("gold", &options)]);
    let (edge, _upstream) = edge(&plans, vec![client("s1", "gold", "app")]);
    let good = token(SECRET, &json!({"azp": "app"}));
    let cookies = format!("theme=dark; access={good}");
    let response = get(edge.address, "/", &[("Cookie", &cookies)]);
    assert_eq!(response.status, 200);
    assert!(
        response.body.contains("theme=dark") && !response.body.contains(&good),
        "{response:?}"
    );
    assert_eq!(with_token(&edge, &good).status, 200);
    let quoted = format!("access=\"{good}\"");
    assert_eq!(get(edge.address, "/", &[("Cookie", &quoted)]).status, 200);
    for (cookies, authorization) in [
        (format!("other={good}"), "Basic eA==".to_owned()),
        (format!("access={good}x"), "Basic eA==".to_owned()),
        (
            format!("access={good}; access=forged"),
            "Basic eA==".to_owned(),
        ),
        (format!("access={good}"), "Bearer forged".to_owned()),
        ("access=forged".to_owned(), format!("Bearer {good}")),
    ] {
        let fields = [
            ("Cookie", cookies.as_str()),
            ("Authorization", authorization.as_str()),
        ];
        assert_eq!(get(edge.address, "/", &fields).status, 401, "{fields:?}");
    }
}

#[test]
fn unsubscribed_token_clients_stay_distinct() {
    let upstream = Upstream::echo("a");
    let mut definition = api("api", "/", &[&upstream.url()]);
    let limit = json!({"rate": {"limit": 1, "periodTime": 60}});
    definition["flows"] = json!([{"name": "f", "enabled": true, "request": [
        {"policy": "rate-limit", "enabled": true, "configuration": limit}]}]);
    definition["plans"] = json!([key_plan("keys"), token_plan("gold", &json!({}))]);
    for (setting, statuses) in [
        ("false", [200, 429, 200, 401]),
        ("true", [401, 401, 401, 401]),
    ] {
        let known = [("api.validateSubscription".to_owned(), setting.to_owned())];
        let settings = WorkerSettings {
            services: ServiceSettings {
                policy_settings: Secret::new(Arc::new(BTreeMap::from(known))),
                ..ServiceSettings::default()
            },
            ..WorkerSettings::default()
        };
        let configuration = snapshot(1, vec![object(definition.clone())], Vec::new());
        let edge = Edge::with(&configuration, settings, None);
        let other = "another secret of thirty-two bytes or more";
        let found = [
            ("one", SECRET),
            ("one", SECRET),
            ("two", SECRET),
            ("three", other),
        ]
        .map(|(client, secret)| with_token(&edge, &token(secret, &json!({"azp": client}))).status);
        assert_eq!(found, statuses, "{setting}");
        // A key always needs its subscription.
        let response = get(edge.address, "/", &[("X-Gravitee-Api-Key", "unknown")]);
        assert_eq!(response.status, 401);
    }
}

#[test]
fn rules_see_claims_before_they_are_checked_and_the_next_plan_gets_its_chance() {
    let rule = |issuer: &str| format!("#context.attributes['jwt'].claims['iss'] == '{issuer}'");
    let mut first = token_plan("first", &json!({}));
    first["selectionRule"] = json!(rule("one"));
    let other = "another secret of thirty-two bytes or more";
    let mut second = token_plan("second", &json!({"resolverParameter": other}));
    second["selectionRule"] = json!(rule("two"));
    let plans = json!([key_plan("keys"), first, second, keyless_plan()]);
    let subscriptions = vec![client("s1", "first", "app"), client("s2", "second", "app")];
    let (edge, _upstream) = edge(&plans, subscriptions);
    for (issuer, secret, subscription) in [("one", SECRET, "s1"), ("two", other, "s2")] {
        let response = with_token(&edge, &token(secret, &json!({"iss": issuer, "azp": "app"})));
        assert_eq!(
            response.header("x-gravitee-client-identifier"),
            Some(subscription)
        );
    }
    let crossed = with_token(&edge, &token(SECRET, &json!({"iss": "two", "azp": "app"})));
    assert_eq!(crossed.body, "JWT_INVALID_TOKEN");
    let forgotten = with_token(
        &edge,
        &token(SECRET, &json!({"iss": "three", "azp": "app"})),
    );
    assert_eq!(
        forgotten.status, 200,
        "a token that no rule lets through is forgotten"
    );
}

#[test]
fn a_cached_token_is_rejected_after_its_key_is_replaced_or_its_subscription_closed() {
    let subscribed = || vec![client("s1", "gold", "app")];
    let (edge, upstream) = edge(&json!([token_plan("gold", &json!({}))]), subscribed());
    let token = token(SECRET, &json!({"azp": "app"}));
    assert_eq!(with_token(&edge, &token).status, 200);
    let other = "another secret of thirty-two bytes or more";
    for (revision, secret, subscriptions, status) in [
        (2, other, subscribed(), 401),
        (3, SECRET, subscribed(), 200),
        (4, SECRET, Vec::new(), 401),
    ] {
        let mut definition = api("api", "/", &[&upstream.url()]);
        definition["plans"] = json!([token_plan("gold", &json!({"resolverParameter": secret}))]);
        edge.swap(&snapshot(revision, vec![object(definition)], subscriptions));
        assert_eq!(with_token(&edge, &token).status, status, "{revision}");
    }
}

#[test]
fn dates_of_a_subscription_count_for_tokens_too() {
    for (starting_ms, ending_ms, status) in [
        (Some(1), Some(99_999_999_999_999), 200),
        (Some(99_999_999_999_999), None, 401),
        (None, Some(1), 401),
    ] {
        let known = SubscriptionObject {
            starting_ms,
            ending_ms,
            ..client("s1", "gold", "app")
        };
        let (edge, _upstream) = edge(&json!([token_plan("gold", &json!({}))]), vec![known]);
        let response = with_token(&edge, &token(SECRET, &json!({"azp": "app"})));
        assert_eq!(response.status, status);
    }
}

#[test]
fn a_record_names_the_client_of_a_token_and_not_the_token() {
    let (log, file) = LogFile::start();
    let upstream = Upstream::echo("a");
    let mut definition = api("api", "/", &[&upstream.url()]);
    definition["plans"] = json!([token_plan("gold", &json!({}))]);
    let known = client("s1", "gold", "app");
    let configuration = snapshot(1, vec![object(definition)], vec![known]);
    let edge = Edge::with(&configuration, WorkerSettings::default(), Some(log));
    let token = token(SECRET, &json!({"azp": "app"}));
    assert_eq!(with_token(&edge, &token).status, 200);
    let records = file.records(edge);
    assert_eq!(records[0]["security-token"], "app");
    assert!(!records[0].to_string().contains(&token), "{}", records[0]);
}

#[test]
fn a_record_names_the_other_issuer_of_a_token() {
    let (log, file) = LogFile::start();
    let mut definition = api("api", "/", &["http://127.0.0.1:1"]);
    let expected = json!({"issuer": "https://id.test", "audiences": ["shop"]});
    definition["plans"] = json!([token_plan("gold", &expected)]);
    let configuration = snapshot(1, vec![object(definition)], Vec::new());
    let edge = Edge::with(&configuration, WorkerSettings::default(), Some(log));
    let issuer = format!("https://other.test/{}", "x".repeat(1000));
    assert_eq!(
        with_token(&edge, &token(SECRET, &json!({"iss": issuer}))).status,
        401
    );
    let text = file.text(edge);
    assert!(
        text.contains("https://other.test/") && !text.contains(&issuer),
        "{text}"
    );
}

/// A compute pool that accepts jobs and never runs them.
#[derive(Debug)]
struct Stuck;

impl Compute for Stuck {
    fn run(&self, job: Job) -> Result<(), Overloaded> {
        std::mem::forget(job);
        Ok(())
    }
}

#[test]
fn unverified_claims_are_visible_only_to_rules() {
    let mut definition = api("api", "/", &["http://127.0.0.1:1"]);
    let mut plan = token_plan("gold", &json!({}));
    // The expression may backtrack, so it is evaluated on another thread.
    plan["selectionRule"] = json!("#context.attributes['jwt'].claims['azp'] matches '(?=a).*'");
    definition["plans"] = json!([plan]);
    let template = json!({"body": "{#context.attributes['jwt'] == null}"});
    definition["responseTemplates"] = json!({"DEFAULT": {"*/*": template}});
    let settings = WorkerSettings {
        services: ServiceSettings {
            compute: Arc::new(Stuck),
            ..ServiceSettings::default()
        },
        request_timeout: Some(Duration::from_millis(200)),
        ..WorkerSettings::default()
    };
    let configuration = snapshot(1, vec![object(definition)], vec![]);
    let edge = Edge::with(&configuration, settings, None);
    let response = with_token(&edge, &token(SECRET, &json!({"azp": "app"})));
    assert_eq!((response.status, response.body.as_str()), (504, "true"));
}
