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
    ApiBody, AssetBody, Body, CategoryBody, Deployed, Exposure, Item, ItemKey, ItemKind,
    PageExposure, PlanExposure, Secret,
};
use tidegate_model::{ApiId, ApiObject, Kind, page::Page};
use tidegate_proto::admin::v1::{MigrateItemResponse, migrate_item_response::Outcome};

use super::{Apis, Assets, Categories, documents};
use crate::{driver::Task, testing::Fixture};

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
    fixture
        .with(&first.key, |cx| {
            documents::store(cx, Kind::Api, &definition("mine"))
        })
        .unwrap();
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
fn a_rejected_update_stops_an_api_only_if_the_command_has_foreseen_that() {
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
            .any(|it| it.code == "outdated-version");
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
