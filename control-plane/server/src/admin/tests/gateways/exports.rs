//! Exported routes give the same result in another environment.

use serde_json::Value;
use tidegate_control_admin_core::{
    lookup,
    resource::plain::{PlainHooks as _, Viewer},
};
use tidegate_control_admin_gateways::RoutingKind;
use tidegate_model::Kind;
use tidegate_state::Collection as _;

use super::fixture::{consenting, is_bound, route, with_gateway};
use crate::admin::tests::cluster::{ADMIN, Cluster, ENV, with};

fn shown_rules(cluster: &Cluster, namespace: &str) -> Value {
    let (state, principal) = (&cluster.state, &cluster.principal("eu"));
    let viewer = Viewer {
        state,
        principal,
        environment: ENV,
        is_list: false,
    };
    let stored = lookup::documents(Kind::Route).get(state, ENV, &format!("eu.{namespace}"));
    let shown = RoutingKind::Route.view(viewer, &stored.unwrap().unwrap().value);
    serde_json::from_str::<Value>(&shown.unwrap().unwrap()).unwrap()["rules"].take()
}

#[test]
fn a_route_shows_the_current_name_of_its_api() {
    let named = |name: &str| with(consenting("first", &["a"]), "metadata.name", name);
    let mut cluster = with_gateway();
    cluster
        .deploy(ADMIN, &[named("Shop"), route("a", "/", Some("Shop"))])
        .unwrap();
    cluster.deploy(ADMIN, &[named("Renamed")]).unwrap();
    assert_eq!(shown_rules(&cluster, "a")[0]["api"], "Renamed");
}

#[test]
fn an_export_binds_the_same_rules_in_any_order() {
    let teams = ["a", "b", "plain", "late"];
    let apis = [
        consenting("a", &["a", "b"]),
        consenting("b", &["b"]),
        consenting("late", &["late"]),
    ];
    let mut source = with_gateway();
    source.deploy(ADMIN, &apis[..2]).unwrap();
    for document in [
        route("a", "/pay", Some("a")),
        route("b", "/pay/b", Some("b")),
        route("plain", "/pay/x", None),
        route("late", "/", Some("late")),
    ] {
        source.draft("eu", &[document]).unwrap();
    }
    source.deploy(ADMIN, &apis[2..]).unwrap();
    let mut export =
        teams.map(|it| with(route(it, "/", None), "spec.rules", shown_rules(&source, it)));
    let stored = |cluster: &Cluster| {
        let found = lookup::documents(Kind::Route).get(&cluster.state, ENV, "eu.late");
        found.unwrap().unwrap().value.document
    };
    let before = stored(&source);
    source.draft("eu", &export[3..]).unwrap();
    assert_eq!(stored(&source), before);
    for _ in teams {
        export.rotate_left(1);
        let mut copy = with_gateway();
        copy.deploy(ADMIN, &[&apis[..], &export[..]].concat())
            .unwrap();
        assert_eq!(
            teams.map(|it| is_bound(&copy, it, 0)),
            [true, true, false, false]
        );
    }
}
