//! The warnings about routes.

use super::fixture::{consenting, route, with_gateway};
use crate::admin::tests::{
    cluster::{ADMIN, with},
    rules::codes,
};

#[test]
fn an_asterisk_in_a_prefix_gets_a_notice() {
    let mut cluster = with_gateway();
    for (prefix, expected) in [("/e/*", true), ("/e", false)] {
        let found = codes(cluster.draft("eu", &[route("a", prefix, None)]));
        assert_eq!(found.contains(&"invalid-pattern".to_owned()), expected);
    }
}

#[test]
fn a_rename_reports_that_routes_have_the_old_name() {
    let named = |name: &str| with(consenting("first", &["a"]), "metadata.name", name);
    for (reference, expected) in [("Shop", true), ("first", false)] {
        let mut cluster = with_gateway();
        cluster
            .deploy(ADMIN, &[named("Shop"), route("a", "/", Some(reference))])
            .unwrap();
        let found = codes(cluster.deploy(ADMIN, &[named("Renamed")]));
        assert_eq!(found.contains(&"references-stale".to_owned()), expected);
    }
}
