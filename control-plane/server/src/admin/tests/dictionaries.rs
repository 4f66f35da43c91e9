//! Warnings about dictionaries and entries that are read and not deployed.

use serde_json::{Value, json};
use tidegate_control_admin_apis::assets::missing_dictionaries;

use super::{
    cluster::{ADMIN, Cluster, ENV, api, dictionary, group, manifest, with},
    rules::codes,
};

const MISSING: [&str; 1] = ["missing-dictionary"];

/// An API, a group and the organisation that read the entry `key` of the dictionary `d`.
fn readers() -> [Value; 3] {
    let group = group("g", "g", "{#dictionaries['d']['key']}");
    let flows = json!([{"request": group["spec"]["steps"]}]);
    let organization = manifest("Organization", "acme", json!({"flows": flows}));
    [
        with(api("shop", "/shop"), "spec.flows", flows),
        group,
        organization,
    ]
}

fn without_entry() -> Value {
    with(
        dictionary("d", ""),
        "spec.properties",
        json!({"other": "a"}),
    )
}

#[test]
fn the_reader_or_the_dictionary_is_warned_whichever_changes() {
    for reader in readers().map(|reader| [reader]) {
        let mut cluster = Cluster::new();
        assert_eq!(codes(cluster.draft(ADMIN, &reader)), MISSING);
        assert_eq!(codes(cluster.deploy(ADMIN, &reader)), MISSING);
        for (dictionary, missing) in [(dictionary("d", "a"), 0), (without_entry(), 1)] {
            let documents = [dictionary];
            assert_eq!(codes(cluster.draft(ADMIN, &documents)), MISSING[..missing]);
            assert_eq!(codes(cluster.deploy(ADMIN, &documents)), MISSING[..missing]);
            assert_eq!(
                missing_dictionaries(&cluster.state, ENV).unwrap().len(),
                missing
            );
        }
    }
}

#[test]
fn a_write_that_changes_both_is_judged_by_its_result() {
    let (mut cluster, [shop, ..]) = (Cluster::new(), readers());
    let both = [shop, dictionary("d", "a")];
    assert_eq!(codes(cluster.draft(ADMIN, &both)), [""; 0]);
    assert_eq!(codes(cluster.deploy(ADMIN, &both)), [""; 0]);
    assert_eq!(
        codes(cluster.deploy(ADMIN, &[api("shop", "/shop"), without_entry()])),
        [""; 0]
    );
}

#[test]
fn another_teams_reader_is_not_named() {
    let (mut cluster, [shop, ..]) = (Cluster::new(), readers());
    cluster.deploy("ada", &[dictionary("d", "a")]).unwrap();
    cluster.deploy("bob", &[shop]).unwrap();
    let results = cluster.deploy("ada", &[without_entry()]).unwrap();
    assert!(
        results[0].notices[0].message.starts_with("another team's"),
        "{results:?}"
    );
}
