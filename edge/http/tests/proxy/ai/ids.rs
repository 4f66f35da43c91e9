//! Signed IDs keep a stored response with its caller and its endpoint.

use std::{collections::BTreeMap, sync::Mutex};

use serde_json::{Value, json};
use tidegate_edge_http::WorkerSettings;
use tidegate_edge_testkit::definition::{object, snapshot};
use tidegate_model::{ConfigSnapshot, Secret};

use super::fixture::{KEY, llm_api, parsed, response, step};
use crate::{
    client::{TestResponse, send},
    edge::Edge,
    tokens::{SECRET, client, token, token_plan},
    upstream::Upstream,
};

/// An application and a user.
type Caller = (&'static str, &'static str);

pub(super) const OWNER: Caller = ("app", "first");
pub(super) const OTHERS: [Caller; 2] = [("app", "second"), ("other", "first")];

/// An account that stores responses of 5,000 tokens, and responds with 410 to an ID that it does not know.
pub(super) fn account(name: &'static str) -> Upstream {
    let stored = Mutex::new(BTreeMap::<String, Value>::new());
    Upstream::responding(move |received| {
        let mut stored = stored.lock().unwrap();
        let request: Value = serde_json::from_str(&received.body).unwrap_or_default();
        let line = received.head.split(" HTTP/").next().unwrap();
        let asked = line.split(['/', '?']).nth(3).filter(|id| *id != "compact");
        let previous = request["previous_response_id"]
            .as_str()
            .or(request["thread"]["previous_message_id"].as_str());
        if asked
            .or(previous)
            .is_some_and(|id| !id.is_empty() && !stored.contains_key(id))
        {
            return response(410, "", "{}");
        }
        let new = format!("{name}{}", stored.len());
        let id = asked.or(request["chosen_id"].as_str()).unwrap_or(&new);
        let body = stored.entry(id.to_owned()).or_insert_with(|| {
            json!({"id": id, "previous_response_id": previous, "key": KEY, "padding": "x".repeat(20_000),
                   "output": [{"id": format!("item_{id}")}], "usage": {"input_tokens": 4990, "output_tokens": 10}})
        });
        body["line"] = json!(line);
        body["request"] = request.clone();
        if request["stream"] != true && !line.ends_with("stream=true") {
            return response(200, "", &body.to_string());
        }
        let events = ["response.created", "response.completed"].map(|kind| {
            let event = json!({"type": kind, "response": body});
            format!("event: {kind}\ndata: {event}\n\n")
        });
        response(200, "content-type: text/event-stream\r\n", &events.concat())
    })
}

pub(super) fn api(signs_ids: bool, targets: &[&str]) -> Value {
    let mut definition = llm_api(targets);
    definition["listeners"][0]["entrypoints"][0]["configuration"] = json!({"signIds": signs_ids});
    definition["plans"] = json!([token_plan("gold", &json!({}))]);
    definition
}

pub(super) fn view(definition: &Value) -> ConfigSnapshot {
    let clients = vec![client("s1", "gold", "app"), client("s2", "gold", "other")];
    snapshot(1, vec![object(definition.clone())], clients)
}

fn call(edge: &Edge, caller: Caller, method: &str, path: &str, body: &str) -> TestResponse {
    let claims = json!({"azp": caller.0, "sub": caller.1});
    let bearer = format!("Bearer {}", token(SECRET, &claims));
    let headers = [("authorization", bearer.as_str()), ("x-app", caller.0)];
    send(
        edge.address,
        method,
        &format!("/ai/v1/{path}"),
        &headers,
        body,
    )
}

pub(super) fn create(edge: &Edge, caller: Caller, fields: &Value) -> TestResponse {
    let mut body = json!({"model": "m", "max_output_tokens": 100});
    body.as_object_mut()
        .unwrap()
        .extend(fields.as_object().unwrap().clone());
    call(edge, caller, "POST", "responses", &body.to_string())
}

fn resume(edge: &Edge, caller: Caller, id: &str) -> TestResponse {
    create(edge, caller, &json!({"previous_response_id": id}))
}

fn fetch(edge: &Edge, caller: Caller, id: &str) -> TestResponse {
    call(edge, caller, "GET", &format!("responses/{id}"), "")
}

#[track_caller]
pub(super) fn id_of(response: &TestResponse) -> String {
    assert_eq!(response.status, 200, "{response:?}");
    parsed(response)["id"].as_str().unwrap().to_owned()
}

fn ids_of_events(response: &TestResponse) -> Vec<String> {
    let data = response
        .body
        .lines()
        .filter_map(|line| line.strip_prefix("data: "));
    data.map(|data| serde_json::from_str::<Value>(data).unwrap())
        .map(|event| event["response"]["id"].as_str().unwrap().to_owned())
        .collect()
}

#[test]
fn a_conversation_stays_with_its_account_on_every_edge() {
    let (first, second) = (account("a"), account("b"));
    let both = view(&api(true, &[&first.url(), &second.url()]));
    let edges = [Edge::start(&both), Edge::start(&both)];
    let mut id = id_of(&create(&edges[0], OWNER, &json!({})));
    for edge in edges.iter().cycle().take(4) {
        let next = resume(edge, OWNER, &id);
        assert_eq!(parsed(&next)["previous_response_id"], id, "{next:?}");
        id = id_of(&next);
    }
    let last = parsed(&fetch(&edges[0], OWNER, &id));
    let previous = last["previous_response_id"].as_str().unwrap();
    assert_eq!(id_of(&fetch(&edges[0], OWNER, previous)), previous);
    let mut renamed = api(true, &[&first.url()]);
    renamed["endpointGroups"][0]["endpoints"][0]["name"] = json!("renamed");
    let edge = Edge::start(&view(&renamed));
    assert_eq!(fetch(&edge, OWNER, &id).status, 404);
    assert_eq!(resume(&edge, OWNER, &id).status, 404);
    assert_eq!((first.served(), second.served()), (7, 0));
}

#[test]
fn only_its_caller_can_use_a_response() {
    let provider = account("a");
    let edge = Edge::start(&view(&api(true, &[&provider.url()])));
    let signed = id_of(&create(&edge, OWNER, &json!({})));
    for (caller, id) in [
        (OTHERS[0], signed.as_str()),
        (OTHERS[1], &signed),
        (OWNER, "a0"),
    ] {
        assert_eq!(fetch(&edge, caller, id).status, 404);
        let body = json!({"model": "m", "previous_response_id": id}).to_string();
        for path in ["responses", "responses/compact", "responses/input_tokens"] {
            let denied = parsed(&call(&edge, caller, "POST", path, &body));
            assert_eq!(denied["error"]["code"], "LLM_RESPONSE_NOT_FOUND", "{path}");
        }
    }
    for fields in [
        json!({"conversation": "conv_1"}),
        json!({"request_id": "a0"}),
        json!({"previous_response_id": ["a0"]}),
        json!({"Previous_Response_Id": "a0"}),
    ] {
        assert_eq!(create(&edge, OWNER, &fields).status, 400, "{fields}");
    }
    assert_eq!(provider.served(), 1);
}

#[test]
fn only_its_caller_can_continue_a_thread() {
    let provider = account("a");
    let edge = Edge::start(&view(&api(true, &[&provider.url()])));
    let message = |caller, thread: Value| {
        let body = json!({"model": "m", "max_tokens": 9, "thread": thread});
        call(&edge, caller, "POST", "messages", &body.to_string())
    };
    assert_eq!(id_of(&message(OWNER, Value::Null)), "a0");
    let signed = id_of(&message(OWNER, json!({"type": "create"})));
    let statuses = [
        (OWNER, signed.as_str()),
        (OTHERS[1], &signed),
        (OWNER, "a1"),
    ]
    .map(|(caller, id)| {
        message(
            caller,
            json!({"type": "continue", "previous_message_id": id}),
        )
        .status
    });
    assert_eq!(statuses, [200, 404, 404]);
    let lost = message(
        OWNER,
        json!({"type": "continue", "previous_message_id": "a1"}),
    );
    assert_eq!(
        parsed(&lost)["error"]["details"]["error_code"],
        "thread_not_found"
    );
}

#[test]
fn a_background_response_can_be_fetched_without_the_option() {
    let (first, second) = (account("a"), account("b"));
    let edge = Edge::start(&view(&api(false, &[&first.url(), &second.url()])));
    let id = id_of(&create(&edge, OWNER, &json!({"background": true})));
    for (method, suffix) in [
        ("GET", ""),
        ("GET", "/input_items?limit=1"),
        ("POST", "/cancel"),
        ("DELETE", ""),
    ] {
        let path = format!("responses/{id}{suffix}");
        let found = call(&edge, OWNER, method, &path, "{}");
        assert_eq!(parsed(&found)["request"], Value::Null);
        assert_eq!(id_of(&found), id);
        assert_eq!(
            parsed(&found)["line"],
            format!("{method} /v1/responses/a0{suffix}")
        );
        assert!(!found.body.contains(KEY));
        assert_eq!(call(&edge, OTHERS[1], method, &path, "").status, 404);
    }
    let events = fetch(&edge, OWNER, &format!("{id}?stream=true"));
    assert_eq!(ids_of_events(&events), [id.as_str(); 2]);
    assert!(!events.body.contains(KEY));
}

#[test]
fn an_unsigned_id_opens_no_route_and_never_gets_a_signature() {
    let provider = account("a");
    let edge = Edge::start(&view(&api(false, &[&provider.url()])));
    assert_eq!(id_of(&create(&edge, OTHERS[1], &json!({}))), "a0");
    assert_eq!(fetch(&edge, OTHERS[1], "a0").status, 404);
    let second = create(
        &edge,
        OWNER,
        &json!({"background": true, "previous_response_id": "a0"}),
    );
    assert_eq!(parsed(&second)["previous_response_id"], "a0");
    let third = resume(&edge, OWNER, &id_of(&second));
    for (created, previous) in [(second, "a0"), (third, "a1")] {
        let fetched = fetch(&edge, OWNER, &id_of(&created));
        assert_eq!(parsed(&fetched)["previous_response_id"], previous);
    }
}

#[test]
fn an_id_leads_to_no_other_route() {
    let provider = account("a");
    let edge = Edge::start(&view(&api(true, &[&provider.url()])));
    for chosen in ["", "..", "x/../../files"] {
        let id = id_of(&create(&edge, OWNER, &json!({"chosen_id": chosen})));
        assert_ne!(fetch(&edge, OWNER, &id.replace('/', "%2F")).status, 200);
    }
    assert_eq!(provider.served(), 3);
}

#[test]
fn an_id_with_a_size_reserves_that_instead_of_the_context_window() {
    let provider = account("a");
    let mut definition = api(true, &[&provider.url()]);
    definition["endpointGroups"][0]["endpoints"][0]["configuration"]["models"] =
        json!([{"name": "m", "contextWindow": 200_000}, {"name": "n", "contextWindow": 200_000}]);
    let edge = Edge::start(&view(&definition));
    let sized = id_of(&create(&edge, OWNER, &json!({})));
    let truncated = id_of(&create(&edge, OWNER, &json!({"truncation": "auto"})));
    let streamed = ids_of_events(&create(&edge, OWNER, &json!({"stream": true})));
    assert_eq!(streamed[0], streamed[1]);
    for (id, model, limit, status) in [
        (&sized, "m", 6000, 200),
        (&sized, "m", 5000, 429),
        (&sized, "n", 150_000, 429),
        (&truncated, "m", 150_000, 429),
        (&streamed[0], "m", 150_000, 429),
        (&streamed[0], "m", 250_000, 200),
    ] {
        let rate = json!({"rate": {"limit": limit, "periodTime": 1, "periodTimeUnit": "DAYS"}});
        definition["flows"] = json!([{"request": [step("token-ratelimit", &rate)]}]);
        let fields = json!({"model": model, "previous_response_id": id});
        let found = create(&Edge::start(&view(&definition)), OWNER, &fields);
        assert_eq!(found.status, status, "{id} {model} {limit}");
    }
}

#[test]
fn a_background_turn_reserves_the_bound_of_the_turns_before_it() {
    let provider = Upstream::responding(|_| response(200, "", r#"{"id":"a","status":"queued"}"#));
    let mut definition = api(false, &[&provider.url()]);
    definition["endpointGroups"][0]["endpoints"][0]["configuration"]["models"] =
        json!([{"name": "m", "contextWindow": 200_000}]);
    let rate = json!({"rate": {"limit": 95_000, "periodTime": 1, "periodTimeUnit": "DAYS"}});
    definition["flows"] = json!([{"request": [step("token-ratelimit", &rate)]}]);
    let edge = Edge::start(&view(&definition));
    let mut fields = json!({"background": true, "max_output_tokens": 10_000});
    // The turns keep a little over 10,000, 20,000 and 30,000 tokens.
    for _ in 0..3 {
        let id = id_of(&create(&edge, OWNER, &fields));
        fields["previous_response_id"] = json!(id);
    }
    assert_eq!(create(&edge, OWNER, &fields).status, 429);
}

#[test]
fn a_shared_cache_bypasses_neither_signatures_nor_allowed_models() {
    let provider = account("a");
    let mut definition = api(false, &[&provider.url()]);
    let cache = json!({"cacheName": "c", "scope": "API", "methods": ["GET", "POST"], "key": "{#request.content}"});
    let mut acl = step("llm-acl", &json!({"models": []}));
    acl["condition"] = json!("{#request.headers.getFirst('x-app') == 'other'}");
    definition["resources"] = json!([{"name": "c", "type": "cache", "configuration": {}}]);
    definition["flows"] = json!([{"request": [step("cache", &cache), acl]}]);
    let edge = Edge::start(&view(&definition));
    let statuses =
        [OWNER, OTHERS[0], OTHERS[1]].map(|caller| create(&edge, caller, &json!({})).status);
    assert_eq!((statuses, provider.served()), ([200, 200, 403], 1));
    let ids = [(); 2].map(|()| id_of(&create(&edge, OWNER, &json!({"background": true}))));
    assert_ne!(ids[0], ids[1]);
    for (caller, status) in [(OWNER, 200), (OTHERS[0], 404)] {
        assert_eq!(fetch(&edge, caller, &ids[0]).status, status);
        assert_eq!(resume(&edge, caller, &ids[0]).status, status);
        let body = json!({"model": "m", "previous_response_id": ids[0]}).to_string();
        let compacted = call(&edge, caller, "POST", "responses/compact", &body);
        assert_eq!(compacted.status, status);
    }
}

#[test]
fn a_shared_cache_gives_no_caller_the_id_of_another() {
    let provider = account("a");
    let mut definition = api(true, &[&provider.url()]);
    let cache = json!({"cacheName": "c", "scope": "API", "methods": ["POST"], "key": "same"});
    definition["resources"] = json!([{"name": "c", "type": "cache", "configuration": {}}]);
    definition["flows"] = json!([{"request": [step("cache", &cache)]}]);
    let edge = Edge::start(&view(&definition));
    let ids = OTHERS.map(|caller| id_of(&create(&edge, caller, &json!({}))));
    assert_ne!(ids[0], ids[1]);
}

#[test]
fn an_edge_that_cannot_sign_calls_no_model() {
    let provider = account("a");
    let mut view = view(&api(true, &[&provider.url()]));
    view.shared.property_key = Secret::new(Vec::new());
    let status = create(&Edge::start(&view), OWNER, &json!({})).status;
    assert_eq!((status, provider.served()), (500, 0));
}

#[test]
fn a_stored_item_stays_with_its_caller_and_its_account() {
    let (first, second) = (account("a"), account("b"));
    let mut definition = api(true, &[&first.url(), &second.url()]);
    let cache =
        json!({"cacheName": "c", "scope": "API", "methods": ["POST"], "key": "{#request.content}"});
    definition["resources"] = json!([{"name": "c", "type": "cache", "configuration": {}}]);
    definition["flows"] = json!([{"request": [step("cache", &cache)]}]);
    let edge = Edge::start(&view(&definition));
    let created = [(); 2].map(|()| create(&edge, OWNER, &json!({"previous_response_id": ""})));
    let ids = created
        .each_ref()
        .map(|one| parsed(one)["output"][0]["id"].clone());
    let fetched = parsed(&fetch(&edge, OWNER, &id_of(&created[0])));
    assert_eq!(fetched["output"][0]["id"], ids[0]);
    for (mut item, field, is_pinned) in [
        (json!({"type": "item_reference"}), "id", true),
        (json!({}), "id", true),
        (json!({"type": "reasoning", "summary": []}), "id", true),
        (
            json!({"type": "reasoning", "content": [{"type": "reasoning_text", "text": "x"}]}),
            "id",
            false,
        ),
        (
            json!({"type": "mcp_approval_response"}),
            "approval_request_id",
            false,
        ),
    ] {
        for path in ["responses", "responses/compact"] {
            let mut refer = |caller, id: &Value| {
                item[field] = id.clone();
                call(
                    &edge,
                    caller,
                    "POST",
                    path,
                    &json!({"model": "m", "input": [item]}).to_string(),
                )
            };
            let own = refer(OWNER, &ids[0]);
            assert!(id_of(&own).starts_with('a') || !is_pinned);
            assert_eq!(parsed(&own)["request"]["input"][0][field], "item_a0");
            assert_eq!(refer(OTHERS[0], &ids[0]).status, 404);
            assert_eq!(refer(OWNER, &json!("item_a0")).status, 404);
        }
    }
    let both = json!({"input": [{"id": ids[0]}, {"id": ids[1]}]});
    assert_eq!(create(&edge, OWNER, &both).status, 404);
    let whole = ids.map(|id| json!({"id": id, "role": "assistant", "content": "x"}));
    let sent = parsed(&create(&edge, OWNER, &json!({"input": whole})));
    assert_eq!(sent["request"]["input"][1]["id"], "item_b0");
}

#[test]
fn a_user_of_another_issuer_is_another_caller() {
    let provider = account("a");
    let edge = Edge::start(&view(&api(true, &[&provider.url()])));
    let path = format!(
        "/ai/v1/responses/{}",
        id_of(&create(&edge, OWNER, &json!({})))
    );
    for (claim, status) in [("jti", 200), ("iss", 404)] {
        let claims = json!({"azp": OWNER.0, "sub": OWNER.1, claim: "another"});
        let bearer = format!("Bearer {}", token(SECRET, &claims));
        let found = send(
            edge.address,
            "GET",
            &path,
            &[("authorization", &bearer)],
            "",
        );
        assert_eq!(found.status, status);
    }
}

#[test]
fn a_response_that_is_too_large_to_sign_is_not_retried() {
    let provider = Upstream::responding(|_| response(200, "", &"x".repeat(2000)));
    let settings = WorkerSettings {
        content_bytes_max: 1000,
        ..WorkerSettings::default()
    };
    let edge = Edge::with(&view(&api(true, &[&provider.url()])), settings, None);
    let failed = create(&edge, OWNER, &json!({}));
    assert_eq!(
        (failed.status, failed.header("x-should-retry")),
        (502, Some("false"))
    );
    assert!(failed.body.contains("too large"), "{failed:?}");
}

#[test]
fn a_cache_hit_shows_no_budget() {
    let provider = account("a");
    let mut definition = api(false, &[&provider.url()]);
    let cache = json!({"cacheName": "c", "scope": "API", "methods": ["POST"], "key": "same"});
    let rate = json!({"addHeaders": true, "rate": {"limit": 1_000_000, "periodTime": 1, "periodTimeUnit": "DAYS"}});
    let steps = [
        step("cache", &cache),
        step("token-ratelimit", &rate),
        step("cost-ratelimit", &rate),
    ];
    definition["resources"] = json!([{"name": "c", "type": "cache", "configuration": {}}]);
    definition["flows"] = json!([{"request": steps}]);
    let edge = Edge::start(&view(&definition));
    let heads = OTHERS.map(|caller| create(&edge, caller, &json!({})).head.to_lowercase());
    assert_eq!(
        heads.map(|head| head.matches("-rate-limit-remaining").count()),
        [2, 0]
    );
}

#[test]
fn a_list_of_allowed_models_denies_a_model_that_the_provider_would_choose() {
    let provider = account("a");
    let mut definition = api(false, &[&provider.url()]);
    let open = Edge::start(&view(&definition));
    definition["flows"] = json!([{"request": [step("llm-acl", &json!({"models": ["m"]}))]}]);
    let restricted = Edge::start(&view(&definition));
    for (fields, status) in [
        (
            json!({"tools": [{"type": "image_generation", "model": "m"}]}),
            200,
        ),
        (json!({"tools": [{"type": "image_generation"}]}), 403),
        (json!({"fallbacks": [{"model": "m", "tools": []}]}), 403),
        (json!({"context_window_fallbacks": [{"m": ["n"]}]}), 403),
    ] {
        let found = [&open, &restricted].map(|edge| create(edge, OWNER, &fields).status);
        assert_eq!(found, [200, status], "{fields}");
    }
}

#[test]
fn a_created_object_stays_with_its_caller_and_the_operators_are_shared() {
    let [first, second] = [(); 2].map(|()| {
        Upstream::responding(|received| {
            assert!(!received.body.contains("_tg_"));
            if !received.body.contains("code_execution") {
                return response(200, "", "{}");
            }
            let files = json!([{"file_id": "file_new"}, {"file_id": "file_shared"}]);
            let body = json!({"id": "msg", "container": {"id": "c1"}, "content": files});
            response(200, "", &body.to_string())
        })
    });
    let mut definition = api(true, &[&first.url(), &second.url()]);
    definition["listeners"][0]["entrypoints"][0]["configuration"]["sharedIds"] =
        json!(["file_shared", "file-*"]);
    let cache =
        json!({"cacheName": "c", "scope": "API", "methods": ["POST"], "key": "{#request.content}"});
    definition["resources"] = json!([{"name": "c", "type": "cache", "configuration": {}}]);
    definition["flows"] = json!([{"request": [step("cache", &cache)]}]);
    let edge = Edge::start(&view(&definition));
    let message = |caller: Caller, field: &str, value: &Value| {
        let body = json!({"model": "m", "max_tokens": 9, field: value});
        call(&edge, caller, "POST", "messages", &body.to_string())
    };
    let upload = |id: &str| json!([{"role": "user", "content": [{"type": "container_upload", "file_id": id}]}]);
    let tools = json!([{"type": "code_execution_20250825"}]);
    let created = parsed(&message(OWNER, "tools", &tools));
    assert_eq!(created["id"], "msg");
    assert_eq!(created["content"][1]["file_id"], "file_shared");
    let file = created["content"][0]["file_id"].as_str().unwrap();
    for (field, signed, unsigned) in [
        ("container", created["container"]["id"].clone(), json!("c1")),
        ("messages", upload(file), upload("file_new")),
    ] {
        assert_eq!(message(OWNER, field, &signed).status, 200);
        for other in OTHERS {
            assert_eq!(message(other, field, &signed).status, 400);
            assert_eq!(message(other, field, &unsigned).status, 400);
        }
    }
    assert_eq!((first.served(), second.served()), (3, 0));
    assert_ne!(parsed(&message(OTHERS[1], "tools", &tools)), created);
    for id in ["file_shared", "file-Upload1"] {
        assert_eq!(message(OTHERS[1], "messages", &upload(id)).status, 200);
    }
}

#[test]
fn a_failure_that_one_request_can_cause_pauses_an_endpoint_only_for_its_caller() {
    for (status, header, bytes, other) in [
        (429, "x-ratelimit-remaining-requests: 499", 1, 429),
        (429, "x-ratelimit-remaining-requests: 0", 1, 201),
        (429, "anthropic-ratelimit-requests-remaining: 0", 1, 201),
        (200, "content-type: text/event-stream", 1, 200),
        (502, "server: nginx", 1_100_000, 502),
        (502, "server: nginx", 1, 201),
    ] {
        let first = Upstream::responding(move |_| {
            let event = "event: error\ndata: {\"code\":\"rate_limit_exceeded\"}\n\n";
            response(status, &format!("retry-after: 60\r\n{header}\r\n"), event)
        });
        let second = Upstream::responding(|_| response(201, "", "{}"));
        let mut definition = api(false, &[&first.url(), &second.url()]);
        definition["endpointGroups"][0]["endpoints"][1]["secondary"] = json!(true);
        let edge = Edge::start(&view(&definition));
        let statuses = [(OWNER, bytes), (OWNER, 1), (OTHERS[1], 1)].map(|(caller, bytes)| {
            create(&edge, caller, &json!({"input": "x".repeat(bytes)})).status
        });
        assert_eq!(statuses, [status, 201, other], "{header}, {bytes}");
    }
}

fn sharing(provider: &Upstream, ids: &[&str]) -> Edge {
    let mut definition = api(true, &[&provider.url()]);
    definition["listeners"][0]["entrypoints"][0]["configuration"]["sharedIds"] = json!(ids);
    Edge::start(&view(&definition))
}

fn with_file(id: &str) -> Value {
    json!({"input": [{"role": "user", "content": [{"type": "input_file", "file_id": id}]}]})
}

#[test]
fn removing_a_shared_id_revokes_all_that_has_used_it() {
    let provider = Upstream::responding(|_| {
        let results = json!([{"file_id": "shared"}, {"file_id": "copy"}]);
        let body = json!({"id": "r", "output": [{"id": "i", "results": results}]});
        response(200, "", &body.to_string())
    });
    let before = sharing(&provider, &["old", "shared"]);
    let (kept, removed) = (
        sharing(&provider, &["shared", "new"]),
        sharing(&provider, &["old"]),
    );
    let first = id_of(&create(&before, OWNER, &with_file("shared")));
    let item = parsed(&fetch(&before, OWNER, &first))["output"][0].clone();
    assert_eq!(item["results"][0]["file_id"], "shared");
    for (fields, status) in [
        (with_file("shared"), 400),
        (
            with_file(item["results"][1]["file_id"].as_str().unwrap()),
            400,
        ),
        (json!({"previous_response_id": first}), 404),
        (json!({"input": [{"id": item["id"]}]}), 404),
    ] {
        assert_eq!(create(&removed, OWNER, &fields).status, status, "{fields}");
        let next = id_of(&create(&kept, OWNER, &fields));
        for path in [format!("{next}/input_items"), next] {
            let statuses = [&kept, &removed].map(|edge| fetch(edge, OWNER, &path).status);
            assert_eq!(statuses, [200, 404], "{fields}");
        }
    }
    let unrelated = id_of(&create(&before, OWNER, &json!({})));
    assert_eq!(resume(&removed, OWNER, &unrelated).status, 200);
}

#[test]
fn its_caller_can_still_delete_a_revoked_response() {
    let provider = account("a");
    let id = id_of(&create(
        &sharing(&provider, &["file_1"]),
        OWNER,
        &with_file("file_1"),
    ));
    let (edge, path) = (sharing(&provider, &[]), format!("responses/{id}"));
    let statuses = [(OWNER, "GET"), (OTHERS[1], "DELETE"), (OWNER, "DELETE")]
        .map(|(caller, method)| call(&edge, caller, method, &path, "").status);
    assert_eq!(statuses, [404, 404, 200]);
}

#[test]
fn an_edit_that_withdraws_none_of_its_objects_keeps_a_conversation() {
    let provider = account("a");
    let before = sharing(&provider, &["vs_1", "unused", "file_1"]);
    let mut fields = with_file("file_1");
    fields["tools"] = json!([{"type": "file_search", "vector_store_ids": ["vs_1"]}]);
    let mut id = id_of(&create(&before, OWNER, &fields));
    for entries in [["file_1", "new", "vs_1"], ["vs_*", "new", "file_1"]] {
        fields["previous_response_id"] = json!(id);
        id = id_of(&create(&sharing(&provider, &entries), OWNER, &fields));
    }
    let withdrawn = sharing(&provider, &["vs_2", "file_1"]);
    assert_eq!(resume(&before, OWNER, &id).status, 200);
    assert_eq!(resume(&withdrawn, OWNER, &id).status, 404);
}

#[test]
fn a_conversation_can_use_a_hundred_shared_ids() {
    let provider = account("a");
    let stores: Vec<_> = (0..=100).map(|index| format!("vs_{index}")).collect();
    let edge = sharing(
        &provider,
        &stores.iter().map(String::as_str).collect::<Vec<_>>(),
    );
    let search = |ids: &[String]| {
        let tool = json!({"type": "file_search", "vector_store_ids": ids});
        create(&edge, OWNER, &json!({"tools": [tool]}))
    };
    let id = id_of(&search(&stores[1..]));
    assert_eq!(fetch(&edge, OWNER, &id).status, 200);
    assert_eq!(search(&stores).status, 400);
}

#[test]
fn an_object_of_the_operator_must_be_shared_unless_it_is_only_cited() {
    let provider = account("a");
    let closed = sharing(&provider, &[]);
    let open = sharing(&provider, &["file-1", "vs_*", "pmpt_1", "skill_1"]);
    for (fields, status) in [
        (with_file("file-1"), 400),
        (
            json!({"tools": [{"type": "file_search", "vector_store_ids": ["vs_1"]}]}),
            400,
        ),
        (json!({"prompt": {"id": "pmpt_1"}}), 400),
        (
            json!({"container": {"skills": [{"skill_id": "skill_1"}]}}),
            400,
        ),
        (
            json!({"container": {"skills": [{"skill_id": "pptx"}]}}),
            200,
        ),
        (
            json!({"input": [{"type": "file_search_call", "results": [{"file_id": "file-2"}]}]}),
            200,
        ),
    ] {
        let statuses = [&open, &closed].map(|edge| create(edge, OWNER, &fields).status);
        assert_eq!(statuses, [200, status], "{fields}");
    }
}

#[test]
fn a_whole_item_keeps_its_id_only_for_its_caller() {
    let provider = account("a");
    let edge = sharing(&provider, &[]);
    let plain = parsed(&create(&edge, OWNER, &json!({})));
    let events = create(&edge, OWNER, &json!({"stream": true}));
    let last: Value = serde_json::from_str(events.body.rsplit_once("data: ").unwrap().1).unwrap();
    let compacted = parsed(&call(
        &edge,
        OWNER,
        "POST",
        "responses/compact",
        r#"{"model":"m"}"#,
    ));
    let sent = |caller: Caller, id: &str| {
        let fields = json!({"input": [{"type": "file_search_call", "id": id, "queries": []}]});
        let found = parsed(&create(&edge, caller, &fields));
        found["request"]["input"][0]["id"]
            .as_str()
            .unwrap()
            .to_owned()
    };
    for (created, id) in [
        (&plain, "item_a0"),
        (&last["response"], "item_a1"),
        (&compacted, "item_a2"),
    ] {
        let signed = created["output"][0]["id"].as_str().unwrap();
        assert_eq!(sent(OWNER, signed), id);
        let renamed = sent(OTHERS[0], signed);
        assert!(renamed.starts_with("item_") && renamed != id, "{renamed}");
        assert_eq!(sent(OTHERS[0], id), renamed);
        assert_ne!(sent(OTHERS[1], id), renamed);
        assert_ne!(sent(OTHERS[1], &renamed), renamed);
        let page = format!(
            "{}/input_items?after={signed}",
            plain["id"].as_str().unwrap()
        );
        assert_eq!(
            parsed(&fetch(&edge, OWNER, &page))["line"],
            format!("GET /v1/responses/a0/input_items?after={id}")
        );
    }
    assert_eq!(sent(OWNER, "call_1"), "call_1");
}

#[test]
fn cache_diagnostics_compare_only_with_the_callers_own_response() {
    for (path, parent, field) in [
        (
            "responses",
            "prompt_cache_options",
            "comparison_response_id",
        ),
        ("messages", "diagnostics", "previous_message_id"),
    ] {
        let provider = account("a");
        let edge = sharing(&provider, &[]);
        let compare = |caller: Caller, id: Option<&str>| {
            let body = json!({"model": "m", "max_tokens": 9, parent: {field: id}});
            call(&edge, caller, "POST", path, &body.to_string())
        };
        let signed = id_of(&compare(OWNER, None));
        let reaches = [
            (OWNER, signed.as_str()),
            (OTHERS[0], &signed),
            (OTHERS[0], "a0"),
        ]
        .map(|(caller, id)| parsed(&compare(caller, Some(id)))["request"][parent][field] == "a0");
        assert_eq!(reaches, [true, false, false], "{path}");
    }
}

#[test]
fn the_option_accepts_no_response_whose_input_was_not_checked() {
    let provider = account("a");
    let unchecked = Edge::start(&view(&api(false, &[&provider.url()])));
    let id = id_of(&create(&unchecked, OWNER, &json!({"background": true})));
    assert_eq!(fetch(&sharing(&provider, &[]), OWNER, &id).status, 404);
}

#[test]
fn a_user_whom_a_step_identifies_is_another_caller() {
    let provider = Upstream::responding(|_| response(200, "", r#"{"id":"r"}"#));
    let mut definition = api(true, &[&provider.url()]);
    let user = json!({"attributes": [{"name": "user", "value": "{#request.params['user'][0]}"}]});
    definition["flows"] = json!([{"request": [step("policy-assign-attributes", &user)]}]);
    let edge = Edge::start(&view(&definition));
    let id = id_of(&call(
        &edge,
        OWNER,
        "POST",
        "responses?user=a",
        r#"{"model":"m"}"#,
    ));
    let statuses = [(OWNER, "a"), (OWNER, "b"), (OTHERS[0], "a")]
        .map(|(caller, user)| fetch(&edge, caller, &format!("{id}?user={user}")).status);
    assert_eq!(statuses, [200, 404, 404]);
}
