//! The migration ends the suspensions and reservations of an earlier release.

use serde_json::{Value, json};
use tidegate_control_admin_core::{PreparedWrite, lookup};
use tidegate_model::Kind;
use tidegate_state::{Collection as _, DocumentRecord, op::PublishRouting};

use super::fixture::{edge, object, own, problems, route, settle, storing};
use crate::admin::tests::{
    cluster::{ADMIN, Cluster, ENV},
    data_migration::migrate,
};

fn publish(cluster: &mut Cluster, id: &str, mut object: Value) {
    object["ports"] = json!([{"gateway": "eu.main", "listener": "web", "ports": [80]}]);
    let (mut write, environment) = (PreparedWrite::default(), ENV.clone());
    if object["reserved"] == true {
        let record = DocumentRecord {
            id: id.to_owned(),
            name: id.to_owned(),
            document: r#"{"apis": {"a": "a"}, "reserved_until_ms": null}"#.into(),
            ..DocumentRecord::default()
        };
        write
            .ops
            .push(lookup::documents(Kind::RouteLock).put_op(&environment, record));
    }
    let op = PublishRouting {
        environment,
        kind: "route".to_owned(),
        id: id.to_owned(),
        object: object.to_string().into(),
        tag: "eu".to_owned(),
    };
    write.ops.push(op.into());
    cluster.commit(ADMIN, write).unwrap();
}

#[test]
fn a_suspended_rule_becomes_the_latest_and_its_reservation_ends() {
    let mut cluster = storing(&[route("b", "/pay/x", None), own("a", "/pay")]);
    let mut suspended = object(&cluster, "route", "eu.a");
    let mut reservation = suspended.clone();
    reservation["reserved"] = true.into();
    publish(&mut cluster, "eu.a~2", reservation);
    suspended["route"]["rules"][0]["suspended"] = true.into();
    suspended["sequence"]["matches"] = json!([[u64::MAX]]);
    publish(&mut cluster, "eu.a", suspended);
    assert!(object(&cluster, "route", "eu.a~2").is_object());

    migrate(&mut cluster);
    settle(&mut cluster);
    assert!(object(&cluster, "route", "eu.a~2").is_null());
    assert!(object(&cluster, "route", "eu.a")["route"]["rules"][0]["suspended"].is_null());
    cluster.draft("eu", &[route("c", "/pay/y", None)]).unwrap();
    assert_eq!(problems(&cluster, &[edge()]), ["eu.c:ProtectedRequests"]);
}

#[test]
fn a_protected_rule_stays_the_earliest_through_an_edit() {
    let mut cluster = storing(&[route("b", "/pay/x", None), own("a", "/pay")]);
    let protected = object(&cluster, "route", "eu.a");
    publish(&mut cluster, "eu.a", protected);
    migrate(&mut cluster);
    assert!(object(&cluster, "route", "eu.a")["ports"].is_null());
    let mut edited = own("a", "/pay");
    edited["spec"]["rules"][0]["name"] = "edited".into();
    cluster.draft("eu", &[edited]).unwrap();
    assert_eq!(problems(&cluster, &[edge()]), ["eu.b:ProtectedRequests"]);
}

#[test]
fn a_stored_route_loses_the_field_that_had_no_effect() {
    let mut cluster = storing(&[own("a", "/pay")]);
    let published = object(&cluster, "route", "eu.a");
    let routes = lookup::documents(Kind::Route);
    let stored = |cluster: &Cluster| {
        routes
            .get(&cluster.state, ENV, "eu.a")
            .unwrap()
            .unwrap()
            .value
    };
    let mut record = stored(&cluster);
    let expected: Value = serde_json::from_slice(&record.document).unwrap();
    let mut document = expected.clone();
    document["rules"][0]["suspended"] = false.into();
    record.document = document.to_string().into();
    let write = PreparedWrite::from(vec![routes.put_op(ENV, record)]);
    cluster.commit(ADMIN, write).unwrap();

    migrate(&mut cluster);
    let document: Value = serde_json::from_slice(&stored(&cluster).document).unwrap();
    assert_eq!(document, expected);
    assert_eq!(object(&cluster, "route", "eu.a"), published);
}
