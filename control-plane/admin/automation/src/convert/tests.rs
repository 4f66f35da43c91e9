use serde_json::{Value, json};
use tidegate_control_admin_core::managers::Manager;
use tidegate_model::Violation;

use super::{Converted, group::check_role_kept, to_manifest};
use crate::object::ObjectRef;

fn convert(kind: &str, specification: &Value) -> Result<Converted, Violation> {
    to_manifest(
        &ObjectRef::parse("staging", kind, "Shop", "").unwrap(),
        specification,
        Manager::Terraform,
        None,
    )
}

#[test]
fn settings_that_cannot_hold_are_rejected() {
    let certificates = |list: Value| json!({"settings": {"tls": {"clientCertificates": list}}});
    for (kind, specification, path) in [
        ("api", json!({"state": "RUNNING"}), "state"),
        (
            "api",
            json!({"plans": [{"hrid": "a"}, {"hrid": "a"}]}),
            "plans[1].hrid",
        ),
        ("api", json!({"pages": [7]}), "pages[0].hrid"),
        (
            "api",
            json!({"pages": [{"hrid": "a", "parentHrid": ""}, {"hrid": "b", "parentHrid": "c"}]}),
            "pages[1].parentHrid",
        ),
        (
            "api",
            json!({"pages": [{"hrid": "a", "parent": "c"}]}),
            "pages[0].parent",
        ),
        (
            "api",
            json!({"definitionContext": {"syncFrom": "KUBERNETES"}}),
            "definitionContext.syncFrom",
        ),
        ("application", json!({"status": "ARCHIVED"}), "status"),
        (
            "application",
            certificates(json!([{}, {}])),
            "settings.tls.clientCertificates",
        ),
        (
            "application",
            certificates(json!([{"endsAt": "2030-01-01T00:00:00Z"}])),
            "settings.tls.clientCertificates",
        ),
    ] {
        assert_eq!(convert(kind, &specification).err().unwrap().path, path);
    }
}

#[test]
fn only_a_started_api_is_deployed() {
    for (state, deploys) in [
        (Value::Null, true),
        (json!("started"), true),
        (json!("STOPPED"), false),
    ] {
        assert_eq!(
            convert("api", &json!({"state": state})).unwrap().deploys,
            deploys
        );
    }
}

#[test]
fn group_gets_no_role_that_a_member_lacks() {
    let group = |roles: [&str; 2]| {
        convert(
            "user-group",
            &json!({"members": roles.map(|role| json!({"roles": {"API": role}}))}),
        )
        .unwrap()
    };
    let (same, mixed) = (group(["OWNER", "OWNER"]), group(["OWNER", "USER"]));
    assert_eq!(same.manifest["metadata"]["name"], "staging.shop");
    assert_eq!(
        (&same.manifest["spec"]["apiRole"], same.notices.len()),
        (&json!("OWNER"), 0)
    );
    assert_eq!(
        (&mixed.manifest["spec"]["apiRole"], mixed.notices.len()),
        (&json!("USER"), 1)
    );
}

#[test]
fn one_member_does_not_take_the_role_of_the_others_away() {
    for (current, roles, is_accepted) in [
        ("OWNER", ["owner", "USER"], false),
        ("OWNER", ["OWNER", "owner"], true),
        ("OWNER", ["USER", "USER"], true),
        ("USER", ["OWNER", "USER"], true),
    ] {
        let group = json!({"members": roles.map(|role| json!({"roles": {"API": role}}))});
        assert_eq!(
            check_role_kept(&group, current).is_ok(),
            is_accepted,
            "{current}: {group}"
        );
    }
}

#[test]
fn long_hrid_has_a_stable_id() {
    let id = |hrid: &str| ObjectRef::parse("", "api", hrid, "").unwrap().id();
    assert_eq!(id("shop"), "shop");
    assert_eq!(id(&"a".repeat(256)).len(), 36);
    assert_ne!(id(&"a".repeat(256)), id(&"a".repeat(255)));
    let named = |kind, length| ObjectRef::parse("prod", kind, &"a".repeat(length), "").unwrap();
    assert_eq!(
        [95, 96].map(|length| named("user-group", length).id().len()),
        [100, 36]
    );
    let long = named("dictionary", 256);
    let converted = to_manifest(&long, &json!({}), Manager::Terraform, None).unwrap();
    assert_eq!(converted.manifest["spec"]["key"], long.id());
    assert_eq!(converted.notices.len(), 1);
}

#[test]
fn role_in_another_scope_warns() {
    let group = json!({"members": [{"roles": {"GROUP": "ADMIN"}}]});
    assert_eq!(convert("user-group", &group).unwrap().notices.len(), 1);
}

#[test]
fn adopted_object_keeps_its_alias() {
    for (kind, field) in [
        ("api", "crossId"),
        ("shared-policy-group", "crossId"),
        ("dictionary", "key"),
    ] {
        let named = ObjectRef::parse("", kind, "shop", "").unwrap();
        let converted = to_manifest(&named, &json!({}), Manager::Terraform, Some("stored"));
        assert_eq!(converted.unwrap().manifest["spec"][field], "stored");
    }
}
