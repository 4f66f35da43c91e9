//! Who may store what, and what edges then get.

use serde_json::{Value, json};
use tidegate_control_admin_core::{
    PreparedWrite,
    authorization::Watcher,
    lookup,
    resource::plain::{PlainHooks as _, Viewer},
    testing,
};
use tidegate_control_admin_gateways::RoutingKind;
use tidegate_model::Kind;
use tidegate_proto::admin::v1::apply_result::Outcome;
use tidegate_state::{ApiId, Collection as _, Op, op::DeleteEnvironment};

use super::fixture::{consenting, edge, gateway, object, problems, route, status, with_gateway};
use crate::admin::{
    kinds::KINDS,
    tests::{
        cluster::{ADMIN, Cluster, ENV, api, manifest, with},
        rules::assert_rejected,
    },
};

fn https(tag: &str, certificate: &Value) -> Value {
    let listener = json!({"name": "web", "certificates": [certificate]});
    let ports = json!([{"port": 443, "protocol": "https", "listeners": [listener]}]);
    with(gateway(tag, "tls", 443), "spec.ports", ports)
}

#[test]
fn a_controller_writes_only_its_own_tag() {
    let (mut cluster, main) = (with_gateway(), || gateway("eu", "main", 80));
    assert_rejected(cluster.draft("ada", &[route("a", "/", None)]), "GATEWAY");
    // Not even an unchanged one, which would confirm its content.
    for document in [main(), route("a", "/", None)] {
        assert_rejected(cluster.draft("us", &[document]), "confined");
    }
    assert_rejected(
        cluster.draft("us", &[with(main(), "spec.tag", "us")]),
        "begins with `us.`",
    );
    assert_rejected(
        cluster.draft("us", &[with(main(), "metadata.name", "us.main")]),
        "begins with `eu.`",
    );
    assert_rejected(cluster.draft("eu", &[consenting("a", &["a"])]), "Denied");
}

#[test]
fn a_controller_reads_watches_and_deletes_only_its_own_tag() {
    let (cluster, gateways) = (with_gateway(), lookup::documents(Kind::Gateway));
    let (state, environment) = (&cluster.state, ENV);
    let record = gateways.get(state, ENV, "eu.main").unwrap().unwrap().value;
    for (user, is_allowed) in [("eu", true), ("us", false), ("ada", false)] {
        let principal = &cluster.principal(user);
        let viewer = Viewer {
            state,
            principal,
            environment,
            is_list: false,
        };
        let watcher = Watcher {
            state,
            principal,
            environment,
        };
        let found = [
            RoutingKind::Gateway
                .view(viewer, &record)
                .unwrap()
                .is_some(),
            KINDS
                .rules(Kind::Route)
                .sees_event(watcher, "eu.deleted")
                .unwrap()
                .unwrap(),
            KINDS
                .allows(state, principal, gateways.delete_op(ENV, "eu.main"))
                .unwrap(),
            status(&cluster, user, "eu", &[]).is_ok(),
            status(&cluster, user, "", &[]).unwrap().gateways == 1,
        ];
        assert_eq!(found, [is_allowed; 5], "{user}");
    }
}

#[test]
fn a_bound_port_is_unique_in_its_tag() {
    let mut cluster = with_gateway();
    assert_rejected(
        cluster.draft("eu", &[gateway("eu", "other", 80)]),
        "ports[0].boundPort",
    );
    cluster.draft("us", &[gateway("us", "main", 80)]).unwrap();
    cluster
        .draft(
            "eu",
            &[gateway("eu", "main", 81), gateway("eu", "other", 80)],
        )
        .unwrap();
}

#[test]
fn a_key_is_sealed_and_only_an_administrator_copies_it() {
    let mut cluster = with_gateway();
    let made = rcgen::generate_simple_self_signed(["a.test".to_owned()]).unwrap();
    let (chain, key) = (made.cert.pem(), made.signing_key.serialize_pem());
    let plain = json!({"certificate": format!("{chain}{key}"), "key": key});
    cluster.draft("eu", &[https("eu", &plain)]).unwrap();
    let published = object(&cluster, "gateway", "eu.tls");
    assert!(!published.to_string().contains("PRIVATE"));
    let sealed = &published["ports"][0]["listeners"][0]["certificates"][0];
    for same in [&plain, sealed] {
        let results = cluster.draft("eu", &[https("eu", same)]).unwrap();
        assert_eq!(results[0].outcome(), Outcome::Unchanged);
    }
    assert_rejected(
        cluster.draft("us", &[https("us", sealed)]),
        "only an administrator",
    );
    cluster.draft(ADMIN, &[https("us", sealed)]).unwrap();

    let broken = https("eu", &json!({"certificate": chain, "key": "none"}));
    assert_rejected(
        cluster.draft("eu", &[broken]),
        "ports[0].listeners[0].certificates[0].key",
    );
    let mut validating = https("eu", &plain);
    validating["spec"]["ports"][0]["clientValidation"] = json!({"caCertificates": "none"});
    assert_rejected(
        cluster.draft("eu", &[validating]),
        "ports[0].clientValidation.caCertificates",
    );
}

#[test]
fn an_object_goes_with_its_document_or_its_environment() {
    let mut cluster = with_gateway();
    cluster
        .draft("eu", &[route("main", "/", Some("shop"))])
        .unwrap();
    for (kind, op) in [
        (
            "route",
            lookup::documents(Kind::Route).delete_op(ENV, "eu.main"),
        ),
        ("gateway", Op::from(DeleteEnvironment { id: ENV.clone() })),
    ] {
        assert!(object(&cluster, kind, "eu.main").is_object());
        let write = PreparedWrite::from(vec![op]);
        cluster.commit(ADMIN, write).unwrap();
        assert!(object(&cluster, kind, "eu.main").is_null());
    }
}

#[test]
fn an_api_and_a_gateway_share_no_id() {
    for id in ["gateway:eu.main", "gateway:eu.main/shop"] {
        let both = [api(id, "/a"), gateway("eu", "main", 80)];
        let mut cluster = Cluster::new();
        assert_rejected(cluster.draft(ADMIN, &both[..1]), "another ID");
        let stored = testing::draft(&ApiId::unchecked(id), &json!({}));
        cluster
            .commit(ADMIN, PreparedWrite::from(vec![stored]))
            .unwrap();
        assert_rejected(cluster.draft(ADMIN, &both[1..]), "another name");
        cluster.draft(ADMIN, &[gateway("eu", "ma", 80)]).unwrap();
    }
}

#[test]
fn a_tag_has_a_limited_number_of_gateways() {
    let mut cluster = with_gateway();
    let others: Vec<_> = (1001..2000)
        .map(|port| gateway("eu", &format!("g{port}"), port))
        .collect();
    for batch in others.chunks(200) {
        cluster.draft(ADMIN, batch).unwrap();
    }
    assert_rejected(
        cluster.draft("eu", &[gateway("eu", "last", 81)]),
        "at most 1000 gateways",
    );
    cluster
        .draft(
            ADMIN,
            &[gateway("eu", "main", 81), gateway("us", "main", 81)],
        )
        .unwrap();
}

#[test]
fn reads_do_not_grow_with_the_routes() {
    let mut cluster = with_gateway();
    cluster
        .deploy("ada", &[consenting("shop", &["*"])])
        .unwrap();
    let reads = [0..3, 3..4, 4..40, 40..41].map(|numbers| {
        let routes = numbers.map(|n| route(&format!("n{n}"), &format!("/{n}"), Some("shop")));
        cluster.draft("eu", &routes.collect::<Vec<_>>()).unwrap();
        assert!(problems(&cluster, &[edge()]).is_empty());
        cluster.state.reads.take()
    });
    assert_eq!(reads[1], reads[3]);
}

#[test]
fn a_restricted_tag_is_for_its_groups_and_its_controller() {
    let mut cluster = with_gateway();
    let unconfined = json!({"scope": "ENVIRONMENT", "permissions": {"GATEWAY": "CRUD"}});
    let settings = json!({"restrictedTags": {"EU": ["team-a"]}});
    for document in [
        manifest("Role", "PUBLISHER", unconfined),
        manifest("Environment", "DEFAULT", settings),
    ] {
        cluster.draft(ADMIN, &[document]).unwrap();
    }
    for document in [gateway("eu", "main", 81), route("bob", "/", None)] {
        assert_rejected(cluster.draft("bob", &[document]), "only the groups");
    }
    cluster.draft("bob", &[gateway("us", "main", 80)]).unwrap();
    for user in ["ada", "eu"] {
        cluster.draft(user, &[route(user, "/", None)]).unwrap();
    }
}
