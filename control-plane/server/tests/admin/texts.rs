//! Any string in any field is either accepted or rejected as a client error that names the field.
//! The state machine has its own limits, and input that only it rejects would be an internal error.

use std::collections::HashMap;

use serde_json::{Value, json};
use tidegate_proto::admin::v1::{
    ApplyRequest, CreateApplicationRequest, CreateSubscriptionRequest, CreateTokenRequest,
    DeployApiRequest, Role, UpdateApplicationRequest,
};
use tidegate_wire::status::field_violations;
use tonic::Status;

use crate::support::{Clients, Node, apply, definition};

/// Returns strings with control characters, and strings of four-byte characters at each length
/// limit.
fn awkward() -> Vec<String> {
    let controls = ["a\nb", "a\tb", "a\0b", "a\u{85}b"].map(str::to_owned);
    let long = [32, 64, 128, 256, 512, 1024].map(|count| "𝒶".repeat(count));
    controls.into_iter().chain(long).collect()
}

/// Returns the JSON pointers of all strings in a document.
fn string_pointers(value: &Value, at: &str) -> Vec<String> {
    let below = |(name, value): (String, &Value)| string_pointers(value, &format!("{at}/{name}"));
    match value {
        Value::String(_) => vec![at.to_owned()],
        Value::Array(items) => (0_u32..)
            .zip(items)
            .flat_map(|(index, item)| below((index.to_string(), item)))
            .collect(),
        Value::Object(fields) => fields
            .iter()
            .flat_map(|(name, field)| below((name.clone(), field)))
            .collect(),
        _ => Vec::new(),
    }
}

/// A string that every field accepts, to show that nothing else is wrong with a request.
const HARMLESS: &str = "harmless";

/// Describes what is wrong with the response to `text` in a field, if anything. Only an awkward
/// string may be rejected, and only with a field violation.
fn unexpected_response<T>(
    location: &str,
    text: &str,
    response: Result<T, Status>,
) -> Option<String> {
    let status = response.err()?;
    let is_explained = text != HARMLESS && !field_violations(&status).is_empty();
    let begin: String = text.chars().take(3).collect();
    let why: String = status.to_string().chars().take(200).collect();
    (!is_explained).then(|| format!("{location}: {begin:?}, {} bytes: {why}", text.len()))
}

fn documents() -> [Value; 5] {
    let manifest = |kind: &str, spec: Value| {
        json!({
            "apiVersion": "tidegate/v1", "kind": kind, "metadata": {"name": "one"}, "spec": spec,
        })
    };
    let mut api = definition("shop", "Shop", "/shop");
    api["crossId"] = json!("shop");
    api["tags"] = json!(["eu"]);
    api["listeners"][0]["paths"][0]["host"] = json!("shop.example.com");
    let settings = json!({"app": {"clientId": "one"}});
    let group = json!({"id": "one", "crossId": "one", "apiType": "proxy", "phase": "request"});
    let dictionary = json!({"id": "one", "key": "one", "type": "manual", "properties": {"a": "b"}});
    [
        api,
        manifest("Application", json!({"id": "one", "settings": settings})),
        manifest("SharedPolicyGroup", group),
        manifest("Dictionary", dictionary),
        manifest("Organization", json!({"flows": []})),
    ]
}

#[tokio::test]
async fn document_strings_are_accepted_or_rejected_by_field() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).unwrap();
    let mut admin = node.admin().await.unwrap();
    // A dry run also runs the state machine, and leaves nothing for the next document to collide
    // with.
    let dry_run = |document: &Value| ApplyRequest {
        dry_run: true,
        ..apply(&[document], true)
    };
    let mut failures = Vec::new();
    for document in documents() {
        admin.apis.apply(dry_run(&document)).await.unwrap();
        let kind = document["kind"].as_str().unwrap_or("Api");
        for location in string_pointers(&document, "") {
            for text in awkward() {
                let mut changed = document.clone();
                *changed.pointer_mut(&location).unwrap() = json!(text);
                let response = admin.apis.apply(dry_run(&changed)).await;
                failures.extend(unexpected_response(
                    &format!("{kind}{location}"),
                    &text,
                    response,
                ));
            }
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}

/// Creates an application and returns its ID.
async fn new_application(admin: &mut Clients, name: &str) -> String {
    let request = CreateApplicationRequest {
        name: name.to_owned(),
        ..CreateApplicationRequest::default()
    };
    let created = admin.applications.create_application(request).await;
    created.unwrap().into_inner().id
}

#[tokio::test]
async fn request_strings_are_accepted_or_rejected_by_field() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).unwrap();
    let mut admin = node.admin().await.unwrap();
    let api = definition("shop", "Shop", "/shop");
    admin.apis.apply(apply(&[&api], true)).await.unwrap();
    let mut failures = Vec::new();
    let texts = awkward().into_iter().chain([HARMLESS.to_owned()]);
    for (round, text) in texts.enumerate() {
        let plain = format!("plain-{round}");
        let application = new_application(&mut admin, &plain).await;
        for location in ["name", "description", "client_id"] {
            let at = |field| if field == location { &text } else { &plain }.clone();
            let request = UpdateApplicationRequest {
                application: application.clone(),
                name: at("name"),
                description: at("description"),
                client_id: at("client_id"),
                ..UpdateApplicationRequest::default()
            };
            let response = admin.applications.update_application(request).await;
            let case = format!("application {location}");
            failures.extend(unexpected_response(&case, &text, response));
        }
        for location in ["name", "region", "tags"] {
            let at = |field| if field == location { &text } else { &plain }.clone();
            let request = CreateTokenRequest {
                role: Role::Edge.into(),
                name: at("name"),
                region: at("region"),
                tags: vec![at("tags")],
                ..CreateTokenRequest::default()
            };
            let response = admin.tokens.create_token(request).await;
            let case = format!("token {location}");
            failures.extend(unexpected_response(&case, &text, response));
        }
        for location in ["label", "message"] {
            let at = |field| if field == location { &text } else { &plain }.clone();
            let mut changed = api.clone();
            changed["apiVersion"] = json!(format!("{round} {location}"));
            admin.apis.apply(apply(&[&changed], false)).await.unwrap();
            let request = DeployApiRequest {
                message: at("message"),
                ..crate::deploy("Shop", &at("label"))
            };
            let response = admin.apis.deploy_api(request).await;
            let case = format!("deployment {location}");
            failures.extend(unexpected_response(&case, &text, response));
        }
        for location in ["api_key", "metadata"] {
            let at = |field| if field == location { &text } else { &plain }.clone();
            // An application has one subscription per plan, and a key belongs to one subscription.
            let request = CreateSubscriptionRequest {
                api: "Shop".to_owned(),
                plan: "Gold".to_owned(),
                application: new_application(&mut admin, &format!("{plain}-{location}")).await,
                api_key: format!("own-key-for-{location}-{}", at("api_key")),
                metadata: HashMap::from([(at("metadata"), at("metadata"))]),
                accept: true,
                ..CreateSubscriptionRequest::default()
            };
            let response = admin.subscriptions.create_subscription(request).await;
            let case = format!("subscription {location}");
            failures.extend(unexpected_response(&case, &text, response));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n"));
}
