//! Tests of key locations and subscription dates.

use std::sync::Arc;

use http::{Method, uri::PathAndQuery};
use serde_json::json;
use tidegate_expression::Text;
use tidegate_model::{ApiId, ApplicationId, KeyObject, PlanId, SubscriptionId, SubscriptionObject};
use tidegate_policies::access::api_key::ApiKeyConfig;
use tidegate_policy::ExchangeRequest;

use super::{ApiKeyHasher, ApiKeyLocation, ApiSubscriptions};

fn request(target: &'static str, header: Option<(&'static str, &'static str)>) -> ExchangeRequest {
    let target = PathAndQuery::from_static(target);
    let mut request = ExchangeRequest::new(Method::GET, target, Arc::from("/"));
    if let Some((name, value)) = header {
        request.headers.insert(name, value.parse().unwrap());
    }
    request
}

fn location(configuration: &serde_json::Value) -> ApiKeyLocation {
    let config = ApiKeyConfig::parse(configuration).unwrap();
    ApiKeyLocation::default().for_plan(&config).unwrap()
}

#[test]
fn the_header_comes_before_the_query_and_a_custom_header_stands_alone() {
    let usual = location(&json!({}));
    let custom = location(&json!({"enableCustomApiKeyHeader": true, "apiKeyHeader": "X-Key"}));
    let bearer =
        location(&json!({"enableCustomApiKeyHeader": true, "apiKeyHeader": "Authorization"}));
    let header = Some(("x-gravitee-api-key", "h"));
    for (location, request, expected) in [
        (&usual, request("/", None), None),
        (&usual, request("/?api-key=q", header), Some("h")),
        (&usual, request("/?a&api-key=q&api-key=r", None), Some("q")),
        (&usual, request("/?api-key", None), Some("")),
        (&custom, request("/?api-key=q", header), None),
        (&custom, request("/", Some(("x-key", "c"))), Some("c")),
        (
            &bearer,
            request("/", Some(("authorization", "Bearer b"))),
            Some("b"),
        ),
        (
            &bearer,
            request("/", Some(("authorization", "b"))),
            Some("b"),
        ),
    ] {
        assert_eq!(
            location.find(&request).as_deref(),
            expected,
            "{:?}",
            request.headers
        );
    }
}

#[test]
fn node_settings_change_key_location() {
    let locations = |header: &str, parameter: &str| {
        let settings = [
            ("policy.api-key.header", header),
            ("policy.api-key.param", parameter),
        ];
        let settings = settings.map(|(name, value)| (name.to_owned(), value.to_owned()));
        ApiKeyLocation::from_settings(&settings.into())
    };
    let own = request("/?key=q&api-key=r", Some(("x-own", "h")));
    let usual = request("/?api-key=q", Some(("x-gravitee-api-key", "h")));
    let renamed = locations("X-Own", "key").unwrap();
    assert_eq!(renamed.find(&own).as_deref(), Some("h"));
    assert_eq!(renamed.find(&usual), None);
    let query_only = locations("", "api-key").unwrap();
    assert_eq!(query_only.find(&usual).as_deref(), Some("q"));
    assert_eq!(locations("", "").unwrap().find(&usual), None);
    assert_eq!(locations("no name", ""), Err("no name".to_owned()));
    assert_eq!(
        ApiKeyLocation::from_settings(&Default::default()),
        Ok(ApiKeyLocation::default())
    );
}

#[test]
fn the_key_is_removed_unless_it_is_propagated() {
    let mut taken = request("/?a=1&api-key=q&b", Some(("x-gravitee-api-key", "h")));
    location(&json!({})).clear(&mut taken);
    assert!(taken.headers.is_empty());
    assert_eq!(taken.query.to_text().as_deref(), Some("a=1&b"));
    let mut kept = request("/?api-key=q", Some(("x-gravitee-api-key", "h")));
    location(&json!({"propagateApiKey": true})).clear(&mut kept);
    assert_eq!(kept.headers.len(), 1);
    assert_eq!(kept.query.to_text().as_deref(), Some("api-key=q"));
}

#[test]
fn a_subscription_counts_from_its_start_until_before_its_end() {
    let hasher = ApiKeyHasher::new(b"pepper");
    let hash = hasher.hash(b"key").unwrap();
    let text = hash.iter().map(|byte| format!("{byte:02X}")).collect();
    let (subscriptions, rejected) = ApiSubscriptions::new(vec![Arc::new(SubscriptionObject {
        id: SubscriptionId::parse("s").unwrap(),
        api: ApiId::parse("a").unwrap(),
        plan: PlanId::parse("p").unwrap(),
        application: ApplicationId::parse("app").unwrap(),
        client_id: Some("c".to_owned()),
        client_certificate: Some("0a".repeat(32)),
        starting_ms: Some(10),
        ending_ms: Some(20),
        metadata: std::collections::BTreeMap::new(),
        revoked_keys: Box::default(),
        keys: Box::new([KeyObject {
            id: "k".to_owned(),
            hash: text,
            expires_ms: None,
            scram: None,
        }]),
        webhook: None,
    })]);
    assert_eq!(rejected, []);
    let plan = Text::constant("p");
    for (now_ms, is_found) in [(9, false), (10, true), (19, true), (20, false)] {
        let found = subscriptions.find_by_key(&hash, &plan, now_ms);
        assert_eq!(found.is_some(), is_found, "{now_ms}");
        let found = subscriptions.find_by_client("c", &plan, now_ms);
        assert_eq!(found.is_some(), is_found, "{now_ms}");
        let found = subscriptions.find_by_certificate(&[10; 32], &plan, now_ms);
        assert_eq!(found.is_some(), is_found, "{now_ms}");
    }
    assert!(
        subscriptions
            .find_by_key(&hash, &Text::constant("other"), 15)
            .is_none()
    );
    assert!(subscriptions.find_by_key(&[0; 32], &plan, 15).is_none());
    assert_eq!(subscriptions.key_id(&hash), Some("k"));
    assert_eq!(subscriptions.key_id(&[0; 32]), None);
}
