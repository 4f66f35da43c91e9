//! The addresses of providers follow the dictionary of an environment, without a deployment of the API.

use std::sync::Arc;

use serde_json::{Value, json};
use tidegate_edge_testkit::definition::{api, flow, object, snapshot};
use tidegate_model::{ApiObject, ConfigSnapshot, DictionaryObject};

use crate::{client::get, edge::Edge, upstream::Upstream};

const URL: &str = "{#dictionaries['env']['url']}";

fn environment(revision: u64, api: &Arc<ApiObject>, url: &str) -> ConfigSnapshot {
    let mut configuration = snapshot(revision, vec![Arc::clone(api)], Vec::new());
    configuration
        .shared
        .dictionaries
        .push(Arc::new(DictionaryObject {
            id: "env".to_owned(),
            key: "env".to_owned(),
            entries: [("url".to_owned(), url.to_owned())].into(),
        }));
    configuration
}

#[test]
fn an_authorisation_service_follows_the_dictionary() {
    let [upstream, staging, production] = ["shop", "staging", "production"].map(Upstream::echo);
    let mut definition = api("shop", "/", &[&upstream.url()]);
    let step =
        json!([{"policy": "external-auth", "configuration": {"target": URL, "timeout": 60_000}}]);
    definition["flows"] = json!([flow("/", "STARTS_WITH", &step, &json!([]))]);
    let api = object(definition);
    let edge = Edge::start(&environment(1, &api, &staging.url()));
    assert_eq!(get(edge.address, "/", &[]).status, 200);
    edge.swap(&environment(2, &api, &production.url()));
    assert_eq!(get(edge.address, "/", &[]).status, 200);
    edge.swap(&environment(3, &api, ""));
    assert_eq!(get(edge.address, "/", &[]).status, 503);
    assert_eq!(
        [upstream.served(), staging.served(), production.served()],
        [2, 1, 1]
    );
}

#[test]
fn the_audience_and_issuer_of_an_mcp_server_follow_the_dictionary() {
    let upstream = Upstream::echo("shop");
    let mut definition = api("shop", "/", &[&upstream.url()]);
    definition["listeners"][0]["entrypoints"] =
        json!([{"type": "mcp", "configuration": {"resource": URL, "authorizationServers": [URL]}}]);
    definition["plans"][0]["security"] = json!({"type": "jwt", "configuration": {"signature": "HMAC_HS256", "resolverParameter": "k".repeat(32)}});
    let api = object(definition);
    let edge = Edge::start(&environment(1, &api, "https://staging.test"));
    edge.swap(&environment(2, &api, "https://production.test"));
    let response = get(
        edge.address,
        "/mcp/.well-known/oauth-protected-resource",
        &[],
    );
    let metadata: Value = serde_json::from_str(&response.body).unwrap();
    assert_eq!(metadata["resource"], "https://production.test");
    assert_eq!(
        metadata["authorization_servers"][0],
        "https://production.test"
    );
    assert_eq!(edge.swap(&environment(3, &api, "no URL")).rejected.len(), 1);
}
