use serde_json::{Value, json};
use tidegate_control_admin_core::{
    lookup,
    registry::{Registration, Registry},
    testing::ENV,
};
use tidegate_control_admin_portal::{
    categories::Categories as CategoryHooks,
    media,
    pages::{Pages, all_of},
};
use tidegate_migration_item::{
    ApiBody, ApiWithdrawal, ApplicationBody, AssetBody, Body, CategoryBody, Deployed, Exposure,
    Item, ItemKey, ItemKind, PageExposure, PlanExposure, Secret, SubscriptionBody, Withdrawal,
};
use tidegate_model::{ApiId, ApiObject, Kind, page::Page};
use tidegate_proto::admin::v1::{MigrateItemResponse, migrate_item_response::Outcome};

use super::{Apis, Assets, Categories, documents};
use crate::{
    consumers::{Applications, Subscriptions},
    driver::Task,
    importer::Importer as _,
    testing::Fixture,
};

const ID: &ApiId = &ApiId::from_static("orders");
const KINDS: Registry = Registry(&[
    Registration::Plain(&CategoryHooks),
    Registration::Plain(&Pages),
]);

fn definition(version: &str) -> Value {
    json!({
        "id": "orders", "name": "orders", "type": "proxy", "apiVersion": version, "lifecycleState": "published",
        "listeners": [{"type": "http", "paths": [{"path": "/orders"}], "entrypoints": [{"type": "http-proxy"}]}],
        "endpointGroups": [{"name": "all", "type": "http-proxy", "endpoints": [
            {"name": "one", "type": "http-proxy", "configuration": {"target": "http://orders.test"}}
        ]}],
        "properties": [{"key": "pin", "value": "hunter2", "encryptable": true}],
        "plans": [
            {"id": "gold", "name": "Gold", "status": "published", "security": {"type": "api-key"}},
            {"id": "free", "name": "Free", "status": "published", "security": {"type": "key-less"}},
        ],
    })
}

fn item(kind: ItemKind, id: &str, body: Body) -> Item {
    Item {
        key: ItemKey::new(kind, id),
        name: id.to_owned(),
        needs: Vec::new(),
        grants: Vec::new(),
        body,
    }
}

fn api(edit: impl FnOnce(&mut ApiBody)) -> Item {
    let mut draft = definition("draft");
    draft["pages"] = json!([{"id": "intro", "name": "Intro", "type": "MARKDOWN", "content": "text", "published": true}]);
    let page = PageExposure {
        is_published: true,
        is_public: true,
        ..PageExposure::default()
    };
    let mut body = ApiBody {
        draft: Secret(draft),
        deployed: Deployed::Earlier(Secret(definition("live"))),
        deployed_ms: Some(1),
        exposure: Exposure {
            is_started: true,
            is_published: true,
            is_public: false,
            plans: ["gold", "free"]
                .map(|id| (id.to_owned(), PlanExposure::default()))
                .into(),
            pages: [("intro".to_owned(), page)].into(),
        },
    };
    edit(&mut body);
    item(ItemKind::Api, "orders", Body::Api(body))
}

#[track_caller]
fn assert_outcome(response: &MigrateItemResponse, expected: Outcome) {
    assert_eq!(response.outcome(), expected, "{response:?}");
}

fn migrated(item: &Item) -> Fixture {
    let mut fixture = Fixture::new(KINDS);
    assert_outcome(&fixture.put(&Apis, item), Outcome::Created);
    fixture
}

fn draft(fixture: &Fixture) -> Value {
    lookup::document(
        &lookup::api(&fixture.cluster.state, ENV, "orders")
            .unwrap()
            .value,
    )
    .unwrap()
}

fn edit_draft(fixture: &mut Fixture, item: &Item) {
    let mut mine = definition("mine");
    mine["plans"] = draft(fixture)["plans"].take();
    fixture
        .with(&item.key, |cx| documents::store(cx, Kind::Api, &mine))
        .unwrap();
}

fn live(fixture: &Fixture) -> Option<ApiObject<Value>> {
    lookup::live_object(&fixture.cluster.state, ENV, ID).unwrap()
}

fn pages(fixture: &Fixture) -> Vec<Page> {
    all_of(&fixture.cluster.state, ENV, ID).unwrap()
}

#[test]
fn the_deployed_version_runs_and_a_new_draft_does_not_redeploy_it() {
    let mut fixture = migrated(&api(|_| {}));
    assert_eq!(pages(&fixture).len(), 1);
    assert!(!draft(&fixture).to_string().contains("hunter2"));
    assert_outcome(&fixture.put(&Apis, &api(|_| {})), Outcome::Unchanged);

    let next = api(|body| body.draft.0 = definition("next"));
    assert_outcome(&fixture.put(&Apis, &next), Outcome::Updated);
    let running = live(&fixture).unwrap();
    assert_eq!((running.started, running.deployment_number), (true, 1));
    assert_eq!(running.definition["apiVersion"], "live");
    assert_eq!(draft(&fixture)["apiVersion"], "next");
    assert!(pages(&fixture).is_empty());
}

#[test]
fn withdrawals_reach_an_edited_api_without_deploying_its_draft() {
    let first = api(|_| {});
    let mut fixture = migrated(&first);
    edit_draft(&mut fixture, &first);
    let narrower = api(|body| {
        body.exposure.plans.remove("free");
        body.exposure
            .plans
            .get_mut("gold")
            .unwrap()
            .excluded_groups
            .insert("rivals".to_owned());
        body.exposure.pages.clear();
        body.exposure.is_published = false;
    });
    assert_outcome(&fixture.restrict(&Apis, &narrower), Outcome::Updated);
    assert_outcome(&fixture.put(&Apis, &narrower), Outcome::EditedHere);

    let (running, stored) = (live(&fixture).unwrap(), draft(&fixture));
    assert!(running.started);
    assert_eq!(running.definition["apiVersion"], "live");
    assert_eq!(running.definition["plans"].as_array().unwrap().len(), 1);
    assert_eq!(stored["apiVersion"], "mine");
    assert_eq!(stored["lifecycleState"], "unpublished");
    assert_eq!(stored["plans"][0]["excludedGroups"], json!(["rivals"]));
    assert_eq!(stored["plans"][1]["status"], "closed");
    assert!(!pages(&fixture)[0].published);
}

#[test]
fn an_api_stops_when_its_last_plan_closes() {
    let mut fixture = migrated(&api(|_| {}));
    fixture.restrict(&Apis, &api(|body| body.exposure.plans.clear()));
    assert!(!live(&fixture).unwrap().started);
}

#[test]
fn an_api_that_was_repaired_here_runs_until_gravitee_stops_it() {
    let unsupported = |version: &str, is_started: bool| {
        api(|body| {
            body.draft.0 = definition(version);
            body.deployed = Deployed::Unsupported;
            body.exposure.is_started = is_started;
        })
    };
    let first = unsupported("1", true);
    let mut fixture = migrated(&first);
    assert!(live(&fixture).is_none());
    let mut repaired = definition("mine");
    repaired["state"] = json!("started");
    fixture
        .with(&first.key, |cx| documents::deploy(cx, Kind::Api, &repaired))
        .unwrap();
    for is_started in [true, false] {
        let next = unsupported("2", is_started);
        fixture.restrict(&Apis, &next);
        assert_outcome(&fixture.put(&Apis, &next), Outcome::EditedHere);
        assert_eq!(live(&fixture).unwrap().started, is_started);
    }
}

#[test]
fn a_rejected_draft_leaves_the_api_running() {
    let mut fixture = Fixture::new(KINDS);
    let response = fixture.put(&Apis, &api(|body| body.draft.0["listeners"] = json!([])));
    assert_eq!(response.problems[0].code, "draft-left-out");
    assert!(live(&fixture).unwrap().started);
}

#[test]
fn an_api_runs_only_once_its_dictionary_does() {
    let dictionary = |deployed: Deployed| {
        let draft = Secret(
            json!({"id": "blocked", "name": "blocked", "type": "manual", "properties": {"a": "b"}}),
        );
        item(
            ItemKind::Dictionary,
            "blocked",
            Body::Asset(AssetBody { draft, deployed }),
        )
    };
    let mut fixture = Fixture::new(KINDS);
    let reader = Item {
        needs: vec![ItemKey::new(ItemKind::Dictionary, "blocked")],
        ..api(|_| {})
    };
    for (deployed, runs) in [
        (Deployed::Unknown, false),
        (Deployed::Draft, true),
        (Deployed::Unknown, true),
    ] {
        fixture.put(&Assets, &dictionary(deployed));
        let response = fixture.put(&Apis, &reader);
        assert_eq!(
            live(&fixture).is_some_and(|api| api.started),
            runs,
            "{response:?}"
        );
    }
}

#[test]
fn what_is_gone_from_gravitee_is_deleted() {
    let orders = api(|_| {});
    let mut fixture = migrated(&orders);
    let category = item(
        ItemKind::Category,
        "retail",
        Body::Category(CategoryBody::default()),
    );
    assert_outcome(&fixture.put(&Categories, &category), Outcome::Created);
    assert_outcome(
        &fixture.remove(&Categories, &category.key),
        Outcome::Removed,
    );
    assert_outcome(&fixture.remove(&Apis, &orders.key), Outcome::Removed);
    assert!(live(&fixture).is_none());
}

fn without_dictionary(item: Item) -> Item {
    Item {
        needs: vec![ItemKey::new(ItemKind::Dictionary, "missing")],
        ..item
    }
}

#[test]
fn a_rejected_update_stops_an_api_if_the_command_has_foreseen_that() {
    let next = without_dictionary(api(|body| {
        body.deployed = Deployed::Draft;
        body.exposure.plans.remove("gold");
    }));
    for keeps_running in [true, false] {
        let mut fixture = migrated(&api(|_| {}));
        fixture.restrict(&Apis, &next);
        let mut job = fixture.job(Task::Put, &next);
        job.keeps_running = keeps_running;
        let response = fixture.run_job(&Apis, &job);
        assert_outcome(&response, Outcome::Failed);
        let is_reported = response
            .problems
            .iter()
            .any(|problem| problem.code == "outdated-version");
        let running = live(&fixture).unwrap();
        assert_eq!([running.started, is_reported], [keeps_running; 2]);
        assert_eq!(running.deployment_number, 1);
    }
}

#[test]
fn a_repeated_failure_writes_nothing() {
    for failing in [
        without_dictionary(api(|_| {})),
        api(|body| body.draft.0["listeners"] = json!([])),
    ] {
        let mut fixture = Fixture::new(KINDS);
        let problems = fixture.put(&Apis, &failing).problems;
        let commits = fixture.commits;
        fixture.restrict(&Apis, &failing);
        assert_eq!(fixture.put(&Apis, &failing).problems, problems);
        assert_eq!(fixture.commits, commits, "{problems:?}");
    }
}

#[test]
fn a_file_that_gravitee_has_deleted_goes_and_an_upload_stays() {
    let first =
        api(|body| body.draft.0["apiMedia"] = json!([{"fileName": "old.txt", "data": "b2xk"}]));
    let mut fixture = migrated(&first);
    let mut upload = tidegate_control_admin_core::PreparedWrite::default();
    let mine = media::put(
        &fixture.cluster.state,
        &mut upload,
        ENV,
        Some("orders"),
        "mine.txt",
        "mine".into(),
    )
    .unwrap();
    fixture.cluster.commit(upload);
    assert_eq!(
        media::of_api(&fixture.cluster.state, ENV, ID)
            .unwrap()
            .len(),
        2
    );
    fixture.restrict(&Apis, &api(|_| {}));
    assert_outcome(&fixture.put(&Apis, &api(|_| {})), Outcome::Updated);
    assert_eq!(
        media::of_api(&fixture.cluster.state, ENV, ID).unwrap(),
        [mine]
    );
}

/// An API whose draft is deployed, after `edit`.
fn deployed(edit: impl FnOnce(&mut Value)) -> Item {
    api(|body| {
        body.deployed = Deployed::Draft;
        edit(&mut body.draft.0);
    })
}

fn deny() -> Value {
    json!({"policy": "ip-filtering", "configuration": {"blacklistIps": ["192.0.2.1"]}})
}

/// Sends both calls of a later run that expects the API to keep running.
fn update(fixture: &mut Fixture, item: &Item) -> MigrateItemResponse {
    fixture.restrict(&Apis, item);
    let mut job = fixture.job(Task::Put, item);
    job.keeps_running = true;
    fixture.run_job(&Apis, &job)
}

fn runs(fixture: &Fixture) -> bool {
    live(fixture).unwrap().started
}

#[test]
fn a_rejected_update_stops_an_api_only_if_it_adds_protection() {
    let with = |step: &Value| deployed(|api| api["flows"] = json!([{"request": [step]}]));
    let header =
        json!({"policy": "transform-headers", "configuration": {"removeHeaders": ["x-a"]}});
    let plain = || deployed(|_| {});
    for (first, next, expected) in [
        (plain(), with(&deny()), false),
        (
            plain(),
            deployed(|api| api["plans"][1]["selectionRule"] = json!("{#request.method == 'GET'}")),
            false,
        ),
        (plain(), with(&header), true),
        (
            plain(),
            deployed(|api| api["listeners"][0]["paths"][0]["path"] = json!("/new")),
            true,
        ),
        (with(&deny()), plain(), true),
    ] {
        let mut fixture = migrated(&first);
        let response = update(&mut fixture, &without_dictionary(next));
        assert_outcome(&response, Outcome::Failed);
        assert_eq!(runs(&fixture), expected, "{response:?}");
    }
}

#[test]
fn a_shared_group_that_was_not_deployed_stops_its_api_only_if_it_adds_protection() {
    let group = |steps: &Value, deployed: Deployed| {
        let draft = Secret(
            json!({"id": "guard", "name": "guard", "apiType": "proxy", "phase": "request", "steps": steps}),
        );
        item(
            ItemKind::SharedPolicyGroup,
            "guard",
            Body::Asset(AssetBody { draft, deployed }),
        )
    };
    let (first, step) = (
        group(&json!([]), Deployed::Draft),
        json!({"policy": "shared-policy-group-policy", "configuration": {"sharedPolicyGroupId": "guard"}}),
    );
    let mut user = deployed(|api| api["flows"] = json!([{"request": [step]}]));
    user.needs.push(first.key.clone());
    let mut fixture = Fixture::new(KINDS);
    assert_outcome(&fixture.put(&Assets, &first), Outcome::Created);
    assert_outcome(&fixture.put(&Apis, &user), Outcome::Created);
    for (steps, expected) in [(json!([]), true), (json!([deny()]), false)] {
        fixture.put(&Assets, &group(&steps, Deployed::Unsupported));
        let response = update(&mut fixture, &user);
        assert_eq!(runs(&fixture), expected, "{response:?}");
    }
    assert!(
        fixture.remove(&Assets, &first.key).problems[0]
            .message
            .contains("remove those steps")
    );
}

#[test]
fn an_edited_api_starts_again_with_gravitee_unless_it_lacks_a_protection() {
    let first = api(|_| {});
    let mut fixture = migrated(&first);
    edit_draft(&mut fixture, &first);
    for (next, expected) in [
        (first, true),
        (
            deployed(|api| api["flows"] = json!([{"request": [deny()]}])),
            false,
        ),
    ] {
        assert!(
            update(&mut fixture, &api(|body| body.exposure.is_started = false))
                .problems
                .is_empty()
        );
        assert!(!runs(&fixture));
        let problems = update(&mut fixture, &next).problems;
        assert_eq!(runs(&fixture), expected, "{problems:?}");
        assert_ne!(
            problems
                .iter()
                .any(|problem| problem.message.contains("the ip-filtering step")),
            expected
        );
        assert_eq!(draft(&fixture)["apiVersion"], "mine");
    }
}

#[test]
fn an_unread_api_loses_its_closed_plans_and_stops() {
    let first = api(|_| {});
    let mut fixture = migrated(&first);
    for is_stopped in [false, true] {
        let known = ApiWithdrawal {
            is_stopped,
            open_plans: Some(["gold".to_owned()].into()),
            ..ApiWithdrawal::default()
        };
        fixture.restrict(
            &Apis,
            &Item::withdrawal(first.key.clone(), Withdrawal::Api(known)),
        );
        assert_ne!(runs(&fixture), is_stopped);
        assert_eq!(lookup::plans_in(live(&fixture).as_ref()).len(), 1);
    }
}

#[test]
fn a_purged_deployment_runs_until_gravitee_deploys_another() {
    let mut fixture = migrated(&api(|_| {}));
    for time in [1, 2] {
        update(
            &mut fixture,
            &api(|body| (body.deployed, body.deployed_ms) = (Deployed::Unknown, Some(time))),
        );
        assert_eq!(runs(&fixture), time == 1);
    }
}

#[test]
fn two_apis_exchange_paths_once_one_has_released_its_own() {
    let at = |id: &str, path: &str| Item {
        key: ItemKey::new(ItemKind::Api, id),
        ..deployed(|api| {
            api["name"] = json!(id);
            api["listeners"][0]["paths"][0]["path"] = json!(path);
            api["plans"] = json!([{"id": format!("{id}-free"), "name": "Free", "status": "published", "security": {"type": "key-less"}}]);
        })
    };
    let release = Item::withdrawal(ItemKey::new(ItemKind::Api, "orders"), Withdrawal::Listeners);
    let mut fixture = migrated(&at("orders", "/a"));
    assert_outcome(&fixture.put(&Apis, &at("other", "/b")), Outcome::Created);
    // An exchange that Gravitee takes back.
    fixture.restrict(&Apis, &release);
    update(&mut fixture, &at("orders", "/a"));
    // The command finds the holder by this form.
    let problem = update(&mut fixture, &at("other", "/a")).problems.remove(0);
    assert!(
        problem.path.starts_with("listeners") && problem.message.ends_with("(orders)"),
        "{problem:?}"
    );

    fixture.restrict(&Apis, &release);
    for next in [at("other", "/a"), at("orders", "/b")] {
        assert_outcome(&update(&mut fixture, &next), Outcome::Updated);
    }
    assert!(runs(&fixture));
}

#[test]
fn a_closed_plan_names_the_subscriptions_that_were_created_here() {
    let mut fixture = migrated(&api(|_| {}));
    fixture.put(
        &Applications,
        &item(
            ItemKind::Application,
            "app",
            Body::Application(ApplicationBody::default()),
        ),
    );
    let body = SubscriptionBody {
        api_id: "orders".into(),
        plan_id: "gold".into(),
        application_id: "app".into(),
        ..SubscriptionBody::default()
    };
    let own = item(ItemKind::Subscription, "own", Body::Subscription(body));
    fixture
        .with(&own.key, |cx| Subscriptions.put(cx, &own, 0))
        .unwrap();
    let response = fixture.restrict(
        &Apis,
        &api(|body| body.exposure.plans.retain(|id, _| id != "gold")),
    );
    assert!(response.problems[0].message.contains("subscription own"));
}

#[test]
fn an_unchanged_api_repeats_its_differences() {
    let (mut fixture, orders) = (
        Fixture::new(KINDS),
        deployed(|api| api["plans"][0]["generalConditions"] = json!("gone")),
    );
    for outcome in [Outcome::Created, Outcome::Unchanged] {
        let response = fixture.put(&Apis, &orders);
        assert_outcome(&response, outcome);
        assert_eq!(response.notices[0].code, "no-terms");
    }
}

#[test]
fn every_run_reports_a_protection_that_an_edited_api_lacks() {
    let signed = |letter: &str| {
        let settings = json!({"signature": "HMAC_HS256", "publicKeyResolver": "GIVEN_KEY", "resolverParameter": letter.repeat(32)});
        deployed(|api| {
            api["plans"][0]["security"] = json!({"type": "jwt", "configuration": settings})
        })
    };
    let guarded = deployed(|api| api["flows"] = json!([{"request": [deny()]}]));
    for (first, next) in [(signed("a"), signed("b")), (deployed(|_| {}), guarded)] {
        for was_rejected in [false, true] {
            let mut fixture = migrated(&first);
            if was_rejected {
                update(&mut fixture, &without_dictionary(next.clone()));
            }
            edit_draft(&mut fixture, &first);
            for _ in 0..2 {
                let response = update(&mut fixture, &next);
                assert_outcome(&response, Outcome::EditedHere);
                assert!(
                    response
                        .problems
                        .iter()
                        .any(|problem| problem.code == "missing-protection"),
                    "{response:?}"
                );
            }
        }
    }
}
