use serde_json::{Value, json};
use tidegate_migration_item::{
    ApiBody, Body, Deployed, Item, ItemKey, ItemKind, PageRule, Secret, WAITS_FOR_ASSET,
};

use super::MISSING_GROUP;
use crate::{
    names::Existing,
    output::{Output, Severity},
    source::{
        Api, Dictionary, Group, GroupMember, Installation, LoginProvider, Organization, Plan, Role,
        SharedGroup, Unread, User,
    },
    translate::{TranslateOptions, translate},
};

fn plan(id: &str, security: &str) -> Value {
    json!({"id": id, "name": id, "status": "published", "security": {"type": security}})
}

fn listed(id: &str, status: &str) -> Plan {
    Plan {
        id: id.to_owned(),
        status: status.to_owned(),
        security: "API_KEY".to_owned(),
        ..Plan::default()
    }
}

fn definition() -> Value {
    json!({
        "id": "shop", "name": "Shop", "definitionVersion": "4.0.0", "type": "proxy", "apiVersion": "1",
        "listeners": [{"type": "http", "paths": [{"path": "/shop"}], "entrypoints": [{"type": "http-proxy"}]}],
        "endpointGroups": [{"name": "all", "type": "http-proxy", "endpoints": [
            {"name": "one", "type": "http-proxy", "configuration": {"target": "http://shop.test"}}
        ]}],
        "plans": [plan("gold", "api-key")],
    })
}

fn with(field: &str, value: Value) -> Value {
    let mut document = definition();
    document[field] = value;
    document
}

fn groovy() -> Value {
    json!({"policy": "groovy", "enabled": true, "configuration": {"script": "return"}})
}

fn installation(draft: &Value, deployed: &Value) -> Installation {
    let api = Api {
        id: "shop".to_owned(),
        name: "Shop".to_owned(),
        definition_version: "V4".to_owned(),
        state: "STARTED".to_owned(),
        deployment_state: "NEED_REDEPLOY".to_owned(),
        export: Some(Secret(json!({"api": draft}))),
        deployed: Some(Secret(deployed.clone())),
        plans: vec![listed("gold", "PUBLISHED")],
        ..Api::default()
    };
    let group = Group {
        id: "g1".to_owned(),
        name: "Rivals".to_owned(),
        ..Group::default()
    };
    Installation {
        apis: vec![api],
        groups: vec![group],
        ..Installation::default()
    }
}

fn run(source: &Installation) -> Output {
    translate(source, &TranslateOptions::default(), &Existing::default())
}

fn item(out: &Output, kind: ItemKind) -> &Item {
    out.items.iter().find(|item| item.key.kind == kind).unwrap()
}

fn body(out: &Output) -> &ApiBody {
    let Body::Api(body) = &item(out, ItemKind::Api).body else {
        panic!("{:?}", out.findings)
    };
    body
}

fn work(out: &Output) -> Vec<&str> {
    let findings = out
        .findings
        .iter()
        .filter(|one| one.severity == Severity::NeedsWork);
    findings.map(|one| one.code.as_str()).collect()
}

#[test]
fn only_the_deployed_plans_that_are_still_open_are_served() {
    let draft = with(
        "plans",
        json!([
            plan("free", "key-less"),
            plan("gold", "api-key"),
            plan("old", "key-less")
        ]),
    );
    let deployed = with(
        "plans",
        json!([plan("old", "key-less"), plan("gold", "api-key")]),
    );
    let mut source = installation(&draft, &deployed);
    source.apis[0]
        .plans
        .extend([listed("free", "PUBLISHED"), listed("old", "CLOSED")]);
    let out = run(&source);
    let Deployed::Earlier(earlier) = &body(&out).deployed else {
        panic!("{:?}", out.findings)
    };
    let statuses =
        |document: &Value| [0, 1, 2].map(|index: usize| document["plans"][index]["status"].clone());
    assert_eq!(statuses(&earlier.0), ["closed", "published", "staging"]);
    assert_eq!(
        statuses(&body(&out).draft.0),
        ["closed", "published", "published"]
    );
}

#[test]
fn an_api_in_sync_has_one_version_that_ignores_times() {
    let translated = |time: &str| {
        let mut source = installation(&with("updatedAt", json!(time)), &with("tags", json!([])));
        source.apis[0].deployment_state = "DEPLOYED".to_owned();
        run(&source)
    };
    let out = translated("2026-01-01T00:00:00Z");
    assert_eq!(body(&out).deployed, Deployed::Draft);
    assert_eq!(out.items, translated("2026-02-02T00:00:00Z").items);
    assert!(
        out.findings.iter().all(|one| one.key.kind != ItemKind::Api),
        "{:?}",
        out.findings
    );
}

#[test]
fn a_draft_never_runs_in_place_of_an_unknown_deployment() {
    let mut source = installation(&definition(), &definition());
    source.apis[0].deployed = None;
    let out = run(&source);
    assert!(!body(&out).is_active());
    assert_eq!(work(&out), ["deployment-unknown"]);
}

#[test]
fn a_broken_draft_does_not_stop_the_deployed_version() {
    for draft in [
        with("listeners", json!([])),
        with("flows", json!([{"request": [groovy()]}])),
    ] {
        let out = run(&installation(&draft, &definition()));
        assert!(body(&out).is_active());
        assert!(!work(&out).is_empty());
    }
}

#[test]
fn each_groovy_step_is_reported_and_stays_enabled() {
    let document = with(
        "flows",
        json!([{"request": [groovy()], "response": [groovy()]}]),
    );
    let out = run(&installation(&document, &document));
    assert_eq!(work(&out), ["undeployable", "undeployable"]);
    assert_eq!(body(&out).deployed, Deployed::Unsupported);
    assert_eq!(body(&out).draft.0["flows"], document["flows"]);
}

#[test]
fn an_api_waits_for_the_flows_of_the_organisation() {
    let mut source = installation(&definition(), &definition());
    source.organization = Some(Organization {
        id: "acme".to_owned(),
        document: Secret(json!({"flows": [{"pre": [groovy()]}]})),
    });
    let out = run(&source);
    assert_eq!(work(&out), ["undeployable", WAITS_FOR_ASSET]);
    assert_eq!(
        item(&out, ItemKind::Api).needs,
        [ItemKey::new(ItemKind::Organization, "acme")]
    );
}

#[test]
fn a_plan_with_an_unknown_exclusion_takes_no_subscriptions() {
    let mut source = installation(&definition(), &definition());
    for (group, status) in [("g1", "published"), ("gone", "deprecated")] {
        source.apis[0].plans[0]
            .excluded_group_ids
            .push(group.to_owned());
        let out = run(&source);
        let plan = &body(&out).draft.0["plans"][0];
        assert_eq!(plan["status"], status);
        assert_eq!(plan["excludedGroups"], json!(["rivals"]));
        assert_eq!(
            item(&out, ItemKind::Api).needs,
            [ItemKey::new(ItemKind::Group, "g1")]
        );
    }
}

fn page(id: &str, visibility: &str, kind: &str, reference: &str) -> Value {
    json!({
        "id": id, "name": id, "type": "MARKDOWN", "content": "text", "published": true, "visibility": visibility,
        "accessControls": [{"referenceType": kind, "referenceId": reference}], "excludedAccessControls": true,
    })
}

#[test]
fn the_rule_of_a_page_is_mapped_or_closes_it() {
    let pages = json!([
        page("a", "PRIVATE", "GROUP", "g1"),
        page("b", "PRIVATE", "GROUP", "gone"),
        page("c", "PUBLIC", "GROUP", "gone")
    ]);
    let out = run(&installation(&with("pages", pages), &definition()));
    let pages = &body(&out).draft.0["pages"];
    assert_eq!(pages[0], page("a", "PRIVATE", "GROUP", "rivals"));
    assert_eq!(pages[1]["published"], json!(false));
    assert_eq!(body(&out).exposure.pages["b"].rule, PageRule::closed());
    assert_eq!(pages[2]["accessControls"], json!([]));
    assert_eq!(work(&out), ["page-closed"]);
}

#[test]
fn an_exclusion_group_is_excluded_but_never_admitted() {
    let mut admitting = page("b", "PRIVATE", "GROUP", "g1");
    admitting["excludedAccessControls"] = json!(false);
    let pages = json!([page("a", "PRIVATE", "GROUP", "g1"), admitting]);
    let mut source = installation(&with("pages", pages), &definition());
    source.apis[0].plans[0].excluded_group_ids = vec!["g1".to_owned()];
    source.groups[0].members.push(GroupMember {
        user_id: "u1".to_owned(),
        roles: [].into(),
    });
    source.users.push(User {
        id: "u1".to_owned(),
        source: "corp".to_owned(),
        ..User::default()
    });
    source.identity_providers.push(LoginProvider {
        id: "corp".to_owned(),
        replaces_groups: true,
        ..LoginProvider::default()
    });
    let out = run(&source);
    let (exposure, both) = (&body(&out).exposure, json!(["rivals", "rivals-excluded"]));
    assert_eq!(body(&out).draft.0["plans"][0]["excludedGroups"], both);
    assert_eq!(json!(exposure.pages["a"].rule.groups), both);
    assert_eq!(json!(exposure.pages["b"].rule.groups), json!(["rivals"]));
}

#[test]
fn a_page_excludes_the_mapped_groups_that_give_an_excluded_role() {
    let pages = json!([page("a", "PRIVATE", "ROLE", "r1")]);
    let mut source = installation(&definition(), &definition());
    source.apis[0].export = Some(Secret(json!({"api": definition(), "pages": pages})));
    source.apis[0].access.group_ids.push("g1".to_owned());
    source.roles.push(Role {
        id: "r1".to_owned(),
        name: "INTERN".to_owned(),
        scope: "API".to_owned(),
        ..Role::default()
    });
    source.identity_providers.push(LoginProvider {
        mapped_groups: vec!["g1".to_owned()],
        ..LoginProvider::default()
    });
    for (role, expected) in [("INTERN", true), ("OWNER", false)] {
        source.groups[0].default_roles = [("API".to_owned(), role.to_owned())].into();
        let out = run(&source);
        let rule = &body(&out).exposure.pages["a"].rule;
        assert_eq!(rule.groups.contains("rivals"), expected);
    }
}

#[test]
fn a_v2_api_gets_what_its_export_lacks() {
    let export = json!({
        "gravitee": "2.0.0", "name": "Shop", "version": "1",
        "proxy": {"virtual_hosts": [{"path": "/shop"}], "groups": [{"name": "all", "endpoints": [{"name": "one", "target": "http://shop.test", "status": "UP"}]}]},
        "execution_mode": "v4-emulation-engine",
        "plans": [{"id": "gold", "name": "Gold", "security": "API_KEY", "status": "PUBLISHED"}],
        "pages": [page("a", "PRIVATE", "ROLE", "r1"), {"id": "aside", "type": "SYSTEM_FOLDER"}],
    });
    let mut source = installation(&export, &export);
    source.roles.push(Role {
        id: "r1".to_owned(),
        name: "INTERN".to_owned(),
        scope: "API".to_owned(),
        ..Role::default()
    });
    let api = &mut source.apis[0];
    api.export = Some(Secret(export));
    api.definition_version = "V2".to_owned();
    api.state = "STOPPED".to_owned();
    api.lifecycle_state = "PUBLISHED".to_owned();
    api.plans.push(Plan {
        security: "JWT".to_owned(),
        ..listed("old", "CLOSED")
    });
    let out = run(&source);
    let draft = &body(&out).draft.0;
    assert!(body(&out).deployed.is_deployable() && !body(&out).is_active());
    assert!(
        out.findings
            .iter()
            .all(|found| found.key.kind != ItemKind::Api || found.path.ends_with("requireExpiry")),
        "{:?}",
        out.findings
    );
    assert_eq!(draft["lifecycleState"], "published");
    assert_eq!(draft["plans"][1]["status"], "closed");
    assert_eq!(
        draft["pages"],
        json!([page("a", "PRIVATE", "ROLE", "INTERN")])
    );
}

#[test]
fn an_export_keeps_the_status_of_a_response_template() {
    let templates = |field: &str| {
        with(
            "responseTemplates",
            json!({"DEFAULT": {"*/*": {field: 418}}}),
        )
    };
    let out = run(&installation(
        &templates("statusCode"),
        &templates("status"),
    ));
    assert_eq!(body(&out).deployed, Deployed::Draft);
}

#[test]
fn an_encrypted_property_needs_the_right_secret() {
    // From `openssl enc -aes-256-ecb -a`.
    let document = with(
        "properties",
        json!([{"key": "pin", "value": "+fgdhv7/DLJ5T0raAriGEg==", "encrypted": true}]),
    );
    let source = installation(&document, &document);
    let translated = |secret: Option<&str>| {
        let options = TranslateOptions {
            encryption_secret: secret.map(|text| Secret(text.to_owned())),
            ..TranslateOptions::default()
        };
        translate(&source, &options, &Existing::default())
    };
    for wrong in [None, Some("short"), Some("0123456789abcdef")] {
        let out = translated(wrong);
        assert!(!out.is_secret_verified);
        assert!(!body(&out).is_active() && work(&out).contains(&"encrypted-property"));
    }
    let out = translated(Some("0123456789abcdef0123456789abcdef"));
    assert!(body(&out).is_active());
    assert_eq!(
        body(&out).draft.0["properties"],
        json!([{"key": "pin", "value": "hunter2", "encrypted": false, "encryptable": true}])
    );
    assert!(out.is_secret_verified);
    assert!(!format!("{out:?}").contains("hunter2"));
}

#[test]
fn a_dictionary_is_deployed_only_with_the_entries_that_run() {
    let step = json!({"policy": "ip-filtering", "configuration": {"blacklistIps": ["{#dictionaries['blocked']['ips']}"]}});
    let document = with("flows", json!([{"request": [step]}]));
    for (updated, deployed, expected) in [
        (5, Some(5), Deployed::Draft),
        (2, Some(2), Deployed::Nothing),
        (6, Some(5), Deployed::Unknown),
        (3, None, Deployed::Unknown),
        (1, None, Deployed::Nothing),
    ] {
        let mut source = installation(&document, &document);
        let written = json!({"type": "MANUAL", "state": "STOPPED", "created_at": 1, "updated_at": updated, "deployed_at": deployed});
        source.dictionaries.push(Dictionary {
            id: "blocked".to_owned(),
            name: "Blocked".to_owned(),
            document: Secret(written),
            undeployed_ms: Some(2),
            ..Dictionary::default()
        });
        let out = run(&source);
        assert!(
            matches!(&item(&out, ItemKind::Dictionary).body, Body::Asset(asset) if asset.deployed == expected),
            "{out:?}"
        );
        assert_eq!(
            item(&out, ItemKind::Api).needs.is_empty(),
            expected == Deployed::Nothing
        );
    }
}

#[test]
fn an_invalid_plan_that_is_not_served_stops_nothing() {
    let mut next = plan("next", "api-key");
    next["selectionRule"] = json!("{#a.(}");
    for (status, state) in [
        ("STAGING", "DEPLOYED"),
        ("PUBLISHED", "NEED_REDEPLOY"),
        ("CLOSED", "DEPLOYED"),
    ] {
        let mut source = installation(
            &with("plans", json!([plan("gold", "api-key"), next])),
            &definition(),
        );
        source.apis[0].plans.push(listed("next", status));
        source.apis[0].deployment_state = state.to_owned();
        let out = run(&source);
        assert!(body(&out).is_active(), "{:?}", out.findings);
        assert_eq!(work(&out).contains(&"plan-left-out"), status != "CLOSED");
    }
}

#[test]
fn pages_and_files_that_do_not_fit_need_work_and_stop_nothing() {
    let page = |id: usize| json!({"id": id.to_string(), "name": id.to_string(), "type": "MARKDOWN", "content": "x".repeat(1_000_000 + id * 5500)});
    let mut pages: Vec<_> = (0..10).map(page).collect();
    pages.push(json!({"id": "link", "name": "link", "type": "LINK"}));
    let mut draft = with("pages", json!(pages));
    draft["apiMedia"] = json!([{"fileName": "a.pdf", "data": "AAAA".repeat(400_000)}]);
    let out = run(&installation(&draft, &definition()));
    assert!(body(&out).is_active());
    // The file and the last page are too large, and another page exceeds the total.
    assert_eq!(work(&out), ["page-left-out"; 3]);
    assert_eq!(body(&out).draft.0["pages"].as_array().unwrap().len(), 8);
}

#[test]
fn a_dry_run_finds_missing_groups_dictionaries_and_terms() {
    let mut document = with(
        "flows",
        json!([{"request": [
            {"policy": "shared-policy-group-policy", "configuration": {"sharedPolicyGroupId": "gone"}},
            {"policy": "ip-filtering", "configuration": {"blacklistIps": ["{#dictionaries['gone']['ips']}"]}},
        ]}]),
    );
    document["plans"][0]["generalConditions"] = json!("gone");
    let out = run(&installation(&document, &document));
    for code in ["deleted-shared-group", "missing-dictionary", "no-terms"] {
        assert_eq!(
            out.findings
                .iter()
                .filter(|finding| finding.code == code)
                .count(),
            1,
            "{code}"
        );
    }
}

#[test]
fn a_stopped_api_never_takes_the_path_of_one_that_runs() {
    for (path, expected) in [
        ("/old", Severity::Differs),
        ("/shop/old", Severity::NeedsWork),
    ] {
        let mut draft = definition();
        draft["listeners"][0]["paths"][0]["path"] = json!(path);
        let mut source = installation(&draft, &definition());
        (source.apis[0].id, source.apis[0].state) = ("old".to_owned(), "STOPPED".to_owned());
        source
            .apis
            .extend(installation(&definition(), &definition()).apis);
        let out = run(&source);
        let found = out
            .findings
            .iter()
            .filter(|finding| finding.code == "listener-taken");
        assert_eq!(
            found
                .map(|finding| (finding.key.id.as_str(), finding.severity))
                .collect::<Vec<_>>(),
            [("old", expected)]
        );
    }
}

#[test]
fn a_step_is_left_out_only_if_its_group_is_certainly_deleted() {
    let step = json!({"policy": "shared-policy-group-policy", "configuration": {"sharedPolicyGroupId": "guard"}});
    let mut document = with("flows", json!([{"request": [step]}]));
    document["plans"][0]["flows"] = json!([{"response": [step]}]);
    let deleted = installation(&definition(), &document);
    let (mut undeployed, mut unread) = (deleted.clone(), deleted.clone());
    undeployed.shared_groups.push(SharedGroup {
        id: "guard".to_owned(),
        name: "Guard".to_owned(),
        draft: Secret(json!({"apiType": "PROXY", "phase": "REQUEST"})),
        ..SharedGroup::default()
    });
    unread.unread.push(Unread {
        kind: ItemKind::SharedPolicyGroup,
        id: None,
        api: None,
        reason: String::new(),
    });
    for (source, steps, code) in [
        (deleted, 0, None),
        (undeployed, 2, Some(MISSING_GROUP)),
        (unread, 2, Some(WAITS_FOR_ASSET)),
    ] {
        let out = run(&source);
        let running = body(&out).running_version().to_string();
        assert_eq!(running.matches("sharedPolicyGroupId").count(), steps);
        assert_eq!(work(&out).pop(), code);
    }
}

#[test]
fn an_oversized_draft_does_not_hold_up_the_deployed_version() {
    let draft = with(
        "properties",
        json!([{"key": "a", "value": "x".repeat(4 << 20)}]),
    );
    let out = run(&installation(&draft, &definition()));
    assert!(body(&out).is_active());
    assert!(
        out.findings
            .iter()
            .any(|finding| finding.message.contains("at most 4194304 bytes"))
    );
}

#[test]
fn an_api_that_gravitee_made_from_openapi_moves_as_it_is() {
    let selectors =
        json!([{"type": "HTTP", "path": "/pets"}, {"type": "CONDITION", "condition": ""}]);
    let mut api = with("flows", json!([{"selectors": selectors}]));
    api["endpointGroups"][0]["sharedConfiguration"] = json!({"$schema": "", "type": "object"});
    let out = run(&installation(&api, &api));
    assert_eq!(out.findings, []);
    assert_eq!(body(&out).deployed, Deployed::Draft);
}

#[test]
fn a_jwt_plan_keeps_accepting_only_the_types_that_gravitee_accepts() {
    let mut api = with("plans", json!([plan("gold", "jwt")]));
    api["plans"][0]["security"]["configuration"] = json!({"signature": "HMAC_HS256", "publicKeyResolver": "GIVEN_KEY", "resolverParameter": "k".repeat(32)});
    let out = run(&installation(&api, &api));
    let paths: Vec<_> = out.findings.iter().map(|found| &found.path).collect();
    assert_eq!(paths, ["plans[0].security.configuration.requireExpiry"]);
    let types = &body(&out).draft.0["plans"][0]["security"]["configuration"]["tokenTypValidation"];
    assert_eq!(types["expectedValues"], json!(["JWT", "at+jwt"]));
}

#[test]
fn a_nested_translation_moves() {
    let mut start = page("a", "PUBLIC", "GROUP", "g1");
    start["translations"] = json!([{"id": "b", "name": "b", "type": "TRANSLATION", "parentId": "a", "content": "Text", "configuration": {"lang": "de"}}]);
    let out = run(&installation(&with("pages", json!([start])), &definition()));
    assert_eq!(body(&out).draft.0["pages"][1]["content"], "Text");
}

#[test]
fn a_group_that_cannot_run_needs_work_only_if_an_api_uses_it() {
    let group = json!({"crossId": "ai", "name": "AI", "apiType": "PROXY", "phase": "REQUEST", "steps": [groovy()]});
    let step = json!({"policy": "shared-policy-group-policy", "configuration": {"sharedPolicyGroupId": "ai"}});
    for (steps, needs_work) in [(json!([]), false), (json!([step]), true)] {
        let api = with("flows", json!([{"request": steps}]));
        let mut source = installation(&api, &api);
        source.shared_groups.push(SharedGroup {
            id: "s1".to_owned(),
            cross_id: "ai".to_owned(),
            name: "AI".to_owned(),
            draft: Secret(group.clone()),
            deployed: Some(Secret(group.clone())),
        });
        let out = run(&source);
        assert_eq!(out.findings[0].code, "undeployable");
        assert_eq!(!work(&out).is_empty(), needs_work);
    }
}

#[test]
fn a_page_whose_template_fails_here_is_reported() {
    for (content, count) in [
        ("${api.name} ${HOME}", 0),
        ("${api.proxy.virtualHosts[0].path}", 1),
    ] {
        let pages = json!([{"id": "a", "name": "a", "type": "MARKDOWN", "content": content}]);
        let out = run(&installation(&with("pages", pages), &definition()));
        assert_eq!(out.findings.len(), count, "{:?}", out.findings);
    }
}
