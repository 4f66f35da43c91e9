use std::{sync::Arc, time::Duration};

use rand::{SeedableRng as _, rngs::SmallRng};
use serde_json::{Value, json};
use tidegate_edge_core::compile::ApiRejection;
use tidegate_edge_transport::upstream::ClientIdentity;
use tidegate_model::{ApiId, gateway::PathChange};

use super::{RuleAction, RuleContext, Upstreams, location::PathRewrite};
use crate::compile::{Backend, tests::node};

fn compile(rule: Value, api: &str, upstreams: &Upstreams) -> Result<RuleAction, ApiRejection> {
    let ctx = RuleContext {
        label: "route/0".into(),
        api: &ApiId::parse(api).unwrap(),
        backend_identity: None,
        node: &node(&[]),
        upstreams,
    };
    RuleAction::compile(&serde_json::from_value(rule).unwrap(), &ctx)
}

fn backend(host: &str, weight: u32) -> Value {
    json!({"upstream": {"target": {"address": {"host": host, "port": 80}}}, "weight": weight})
}

fn only_backend(action: &RuleAction) -> &Backend {
    action.choose(&mut SmallRng::seed_from_u64(1)).backend()
}

#[test]
fn rules_of_one_api_share_endpoints_until_the_last_is_dropped() {
    let upstreams = Upstreams::default();
    let action = |api: &str, timeout: u32| {
        let rule = json!({"backends": [backend("a.test", 1)], "timeouts": {"requestMs": timeout}});
        compile(rule, api, &upstreams).unwrap()
    };
    let endpoint = |action: &RuleAction| {
        Arc::downgrade(&only_backend(action).endpoints.groups()[0].endpoints()[0])
    };
    let first = action("one", 1);
    let shared = endpoint(&first);
    assert!(std::ptr::eq(
        only_backend(&first),
        only_backend(&action("one", 1))
    ));
    assert!(shared.ptr_eq(&endpoint(&action("one", 2))));
    assert!(!shared.ptr_eq(&endpoint(&action("other", 1))));
    drop(first);
    assert!(shared.upgrade().is_none());
}

#[test]
fn backends_get_their_weights_even_if_they_are_invalid() {
    let invalid = json!({"upstream": {"target": {"invalid": "no such Service"}}});
    let rule = json!({"backends": [backend("a.test", 0), backend("b.test", 3), invalid]});
    let action = compile(rule, "api", &Upstreams::default()).unwrap();
    let (mut random, mut failed) = (SmallRng::seed_from_u64(1), 0);
    for _ in 0..4000 {
        let choice = action.choose(&mut random);
        match choice.invalid {
            Some(_) => failed += 1,
            None => assert_eq!(choice.backend().endpoints.groups()[0].name(), "b.test:80"),
        }
    }
    assert!((850..1150).contains(&failed), "{failed}");
}

#[test]
fn timeouts_replace_or_extend_that_of_the_edge() {
    let seconds = |timeouts: Value| {
        let rule = json!({"timeouts": timeouts, "retry": {"attempts": 2}});
        let action = compile(rule, "api", &Upstreams::default()).unwrap();
        let limit = only_backend(&action)
            .timeout
            .limit(Some(Duration::from_secs(30)));
        limit.map(|limit| limit.time.as_secs())
    };
    assert_eq!(seconds(json!({})), Some(30));
    assert_eq!(seconds(json!({"requestMs": 90_000})), Some(90));
    assert_eq!(seconds(json!({"backendRequestMs": 60_000})), Some(210));
    assert!(seconds(json!({"requestMs": 0})) >= Some(24 * 3600));
}

#[test]
fn rejection_names_the_field() {
    let path = |rule: Value| {
        compile(rule, "api", &Upstreams::default())
            .unwrap_err()
            .path
    };
    let mut secured = backend("a.test", 1);
    secured["upstream"]["tls"] = json!({"serverName": "a.test", "caCertificates": "none"});
    assert_eq!(
        path(json!({"backends": [secured]})),
        "backends[0].upstream.tls.caCertificates"
    );
    let headers = json!({"add": [{"name": "a", "value": "b\r\nc: d"}]});
    assert_eq!(
        path(json!({"filters": {"requestHeaders": headers}})),
        "filters.requestHeaders.add[0]"
    );
}

#[test]
fn prefix_is_replaced_by_whole_segments() {
    for (path, prefix_len, replacement, expected) in [
        ("/old/7", 4, "/new", "/new/7"),
        ("/old/7", 4, "/new/", "/new/7"),
        ("/old/", 4, "/new", "/new/"),
        ("/old", 4, "/new", "/new"),
        ("/old/7", 4, "/", "/7"),
        ("/old", 4, "", "/"),
        ("/old", 0, "/new", "/new/old"),
        ("/old/%41", 4, "a b?", "/a%20b%3F/%41"),
    ] {
        let rewrite = PathRewrite::new(&PathChange::Prefix(replacement.to_owned()));
        assert_eq!(rewrite.apply(path, prefix_len), expected);
    }
}

#[test]
fn gateways_with_different_client_certificates_share_no_cached_responses() {
    let digest = |certificate: u8| {
        let identity = ClientIdentity {
            chain: vec![vec![certificate].into()],
            key: Vec::new(),
        };
        let ctx = RuleContext {
            label: "route/0".into(),
            api: &ApiId::parse("api").unwrap(),
            backend_identity: Some(&identity),
            node: &node(&[]),
            upstreams: &Upstreams::default(),
        };
        let rule = json!({"backends": [backend("a.test", 1)]});
        let action = RuleAction::compile(&serde_json::from_value(rule).unwrap(), &ctx).unwrap();
        action.choose(&mut SmallRng::seed_from_u64(1)).digest
    };
    let [first, same, other] = [1, 1, 2].map(digest);
    assert_eq!(first, same);
    assert_ne!(first, other);
}
