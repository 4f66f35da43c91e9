//! Whatever is said, each side hears its own names, and only what it may know of.

use std::sync::Arc;

use tidegate_kafka_codec::{
    ApiKey, Direction, Meaning, Struct, Value, layout, request, response, schema,
};

use super::{
    sample::Sample,
    stage::{Tenant, converse, head, id, returned, rewriter, send, tenant},
};
use crate::{Inward, Rewriter, rights::rule};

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

        let asked = Sample::new(seed, &["ours-a", "ours-b"], "any").message(request_layout);
        let sent = request(&head(key, version), &asked).content();
        let Inward::Forward { frame, asked } = send(&mut rewriter, key, version, &asked) else {
            panic!("{key} {version} seed {seed} does not reach the broker");
        };
        let expected = replaced(&sent, &[("ours-", "real-")]);
        assert_eq!(frame.content(), expected, "{key} {version} seed {seed}");

        let said = Sample::new(seed, &["real-a", "real-b"], "back").message(response_layout);
        let expected = response(key, version, 7, &said).content();
        let expected = replaced(&expected, &[("real-", "ours-"), ("back", "gate")]);
        let heard = returned(&mut rewriter, asked, &said);
        assert_eq!(heard, expected, "{key} {version} seed {seed}: {said:?}");
    });
}

#[test]
fn a_client_never_hears_of_what_it_may_not_know() {
    for_all(&tenant(), |key, version, seed| {
        let mut rewriter = tenant();
        let request_layout = layout(Direction::Request, key, version).unwrap();
        let asked = Sample::new(seed, &["ours-new"], "any").message(request_layout);
        let Inward::Forward { asked, .. } = send(&mut rewriter, key, version, &asked) else {
            panic!("{key} {version} seed {seed} does not reach the broker");
        };
        // Other responses have only what was asked for, and what members of a group say to each other.
        let names: &[&str] = if rule(key).unwrap().tells {
            &["real-a", "else-a", "real-secret", "__consumer_offsets"]
        } else {
            &["real-a", "else-a"]
        };
        let response_layout = layout(Direction::Response, key, asked.version).unwrap();
        let said = Sample::new(seed, names, "back").message(response_layout);
        let heard = returned(&mut rewriter, asked, &said);
        for word in ["real-", "else-", "secret", "__consumer", "back"] {
            let is_heard = contains(&heard, word.as_bytes());
            assert!(!is_heard, "{word} in {key} {version} seed {seed}: {said:?}");
        }
        if rule(key).unwrap().tells {
            for name in ["else-a", "secret", "__consumer_offsets"] {
                let is_heard = contains(&heard, &id(name));
                assert!(
                    !is_heard,
                    "the id of {name} in {key} {version} seed {seed}: {said:?}"
                );
            }
        }
    });
}

/// Names in a structure with the error code that stands beside them or in what they consist of.
fn judged(body: &Struct, above: &str, found: &mut Vec<(String, i64)>) {
    let names = [
        Meaning::Topic,
        Meaning::Group,
        Meaning::Transaction,
        Meaning::Resource,
    ];
    let name = names
        .into_iter()
        .find_map(|meaning| body.meant(meaning)?.as_text());
    let name = name.unwrap_or(above);
    for (field, value) in body.iter() {
        match value {
            Value::Int(code) if field.meaning == Some(Meaning::Error) => {
                found.push((name.to_owned(), *code));
            }
            Value::List(elements) => {
                for element in elements.iter().filter_map(Value::as_struct) {
                    judged(element, name, found);
                }
            }
            _ => {}
        }
    }
}

#[test]
fn what_is_denied_never_reaches_the_broker_and_is_refused() {
    for_all(&tenant(), |key, version, seed| {
        if matches!(key, ApiKey::JOIN_GROUP | ApiKey::SYNC_GROUP) {
            // Members may subscribe to what they may not read, as with brokers: it fails when they read.
            return;
        }
        let layout = layout(Direction::Request, key, version).unwrap();
        let asked = Sample::new(seed, &["ours-new", "ours-secret"], "any").message(layout);
        if let Inward::Forward { frame, .. } = send(&mut tenant(), key, version, &asked) {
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
        let answer = converse(&mut tenant(), key, version, &asked);
        let mut codes = Vec::new();
        judged(&answer, "", &mut codes);
        for (name, code) in codes {
            // Or the client has to begin a fetch session anew, which it does not get.
            let is_denied = matches!(code, 29 | 30 | 31 | 53 | 71);
            assert!(
                is_denied || !name.contains("secret"),
                "{name} {code}: {key} {version} seed {seed}: {asked:?} {answer:?}"
            );
        }
    });
}
