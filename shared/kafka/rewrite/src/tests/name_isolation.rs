//! For every message, each side sees only its own names, and only those visible to it.

use std::sync::Arc;

use tidegate_kafka_codec::{
    ApiKey, Direction, FieldRole, Struct, Value, layout, request, response, schema,
};

use super::{
    harness::{Tenant, head, id, respond_with, rewriter, round_trip, send, tenant},
    sample::Sample,
};
use crate::{RequestAction, Rewriter, permissions::rule};

const SEEDS: u64 = 40;

/// Every version of every message that a client may use, with some seeds.
fn for_all(rewriter: &Rewriter, mut check: impl FnMut(ApiKey, i16, u64)) {
    for key in schema::api_keys().filter(|key| key.name().is_some()) {
        let Some((first, last)) = rewriter.versions(key) else {
            continue;
        };
        for version in first..=last {
            for seed in 0..SEEDS {
                // The first version of this one lists nothing that has names of either side.
                let has_names = (key, version) != (ApiKey::LIST_CONFIG_RESOURCES, 0);
                if has_names && layout(Direction::Request, key, version).is_some() {
                    check(key, version, seed);
                }
            }
        }
    }
}

fn renaming() -> Rewriter {
    rewriter(vec![Arc::new(Tenant)])
}

fn replaced(bytes: &[u8], pairs: &[(&str, &str)]) -> Vec<u8> {
    let mut bytes = bytes.to_vec();
    for (from, to) in pairs {
        assert_eq!(from.len(), to.len());
        for at in 0..bytes.len().saturating_sub(from.len() - 1) {
            if bytes[at..].starts_with(from.as_bytes()) {
                bytes[at..at + to.len()].copy_from_slice(to.as_bytes());
            }
        }
    }
    bytes
}

fn contains(bytes: &[u8], word: &[u8]) -> bool {
    bytes.windows(word.len()).any(|window| window == word)
}

#[test]
fn a_message_differs_by_its_names_alone() {
    for_all(&renaming(), |key, version, seed| {
        if key == ApiKey::METADATA && version < 4 {
            // The broker gets it as another version.
            return;
        }
        let mut rewriter = renaming();
        let [request_layout, response_layout] = [Direction::Request, Direction::Response]
            .map(|direction| layout(direction, key, version).unwrap());

        let pending = Sample::new(seed, &["ours-a", "ours-b"], "any").message(request_layout);
        let sent = request(&head(key, version), &pending).content();
        let RequestAction::Forward { frame, pending } = send(&mut rewriter, key, version, &pending)
        else {
            panic!("{key} {version} seed {seed} does not reach the broker");
        };
        let expected = replaced(&sent, &[("ours-", "real-")]);
        assert_eq!(frame.content(), expected, "{key} {version} seed {seed}");

        let broker_response =
            Sample::new(seed, &["real-a", "real-b"], "back").message(response_layout);
        let expected = response(key, version, 7, &broker_response).content();
        let expected = replaced(&expected, &[("real-", "ours-"), ("back", "gate")]);
        let client_response = respond_with(&mut rewriter, pending, &broker_response);
        assert_eq!(
            client_response, expected,
            "{key} {version} seed {seed}: {broker_response:?}"
        );
    });
}

#[test]
fn responses_never_leak_hidden_names() {
    for_all(&tenant(), |key, version, seed| {
        let mut rewriter = tenant();
        let request_layout = layout(Direction::Request, key, version).unwrap();
        let pending = Sample::new(seed, &["ours-new"], "any").message(request_layout);
        let RequestAction::Forward { pending, .. } = send(&mut rewriter, key, version, &pending)
        else {
            panic!("{key} {version} seed {seed} does not reach the broker");
        };
        // Other responses contain only requested items, and the data that group members exchange.
        let names: &[&str] = if rule(key).unwrap().filters_response {
            &["real-a", "else-a", "real-secret", "__consumer_offsets"]
        } else {
            &["real-a", "else-a"]
        };
        let response_layout = layout(Direction::Response, key, pending.version).unwrap();
        let broker_response = Sample::new(seed, names, "back").message(response_layout);
        let client_response = respond_with(&mut rewriter, pending, &broker_response);
        for word in ["real-", "else-", "secret", "__consumer", "back"] {
            let is_visible = contains(&client_response, word.as_bytes());
            assert!(
                !is_visible,
                "{word} in {key} {version} seed {seed}: {broker_response:?}"
            );
        }
        if rule(key).unwrap().filters_response {
            for name in ["else-a", "secret", "__consumer_offsets"] {
                let is_visible = contains(&client_response, &id(name));
                assert!(
                    !is_visible,
                    "the id of {name} in {key} {version} seed {seed}: {broker_response:?}"
                );
            }
        }
    });
}

/// Collects the names in a structure, each with the error code next to it or nested in it.
fn collect_error_codes(body: &Struct, above: &str, found: &mut Vec<(String, i64)>) {
    let names = [
        FieldRole::Topic,
        FieldRole::Group,
        FieldRole::Transaction,
        FieldRole::Resource,
    ];
    let name = names
        .into_iter()
        .find_map(|role| body.by_role(role)?.as_text());
    let name = name.unwrap_or(above);
    for (field, value) in body.iter() {
        match value {
            Value::Int(code) if field.role == Some(FieldRole::Error) => {
                found.push((name.to_owned(), *code));
            }
            Value::List(elements) => {
                for element in elements.iter().filter_map(Value::as_struct) {
                    collect_error_codes(element, name, found);
                }
            }
            _ => {}
        }
    }
}

#[test]
fn denied_items_are_rejected_and_never_forwarded() {
    for_all(&tenant(), |key, version, seed| {
        if matches!(key, ApiKey::JOIN_GROUP | ApiKey::SYNC_GROUP) {
            // Members may subscribe to what they may not read, as with brokers: it fails when they read.
            return;
        }
        let layout = layout(Direction::Request, key, version).unwrap();
        let pending = Sample::new(seed, &["ours-new", "ours-secret"], "any").message(layout);
        if let RequestAction::Forward { frame, .. } = send(&mut tenant(), key, version, &pending) {
            let arrived = frame.content();
            assert!(
                !contains(&arrived, b"secret"),
                "{key} {version} seed {seed}"
            );
            // A member may still have partitions of it.
            let is_past = key == ApiKey::CONSUMER_GROUP_HEARTBEAT;
            assert!(
                is_past || !contains(&arrived, &id("secret")),
                "{key} {version} seed {seed}"
            );
        }
        let final_response = round_trip(&mut tenant(), key, version, &pending);
        let mut codes = Vec::new();
        collect_error_codes(&final_response, "", &mut codes);
        for (name, code) in codes {
            // Or the client has to start a new fetch session, which it does not get.
            let is_denied = matches!(code, 29 | 30 | 31 | 53 | 71);
            assert!(
                is_denied || !name.contains("secret"),
                "{name} {code}: {key} {version} seed {seed}: {pending:?} {final_response:?}"
            );
        }
    });
}
