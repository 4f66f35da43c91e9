//! Pruning: only a manager's resources that no document describes are deleted.

use serde_json::{Value, json};
use tidegate_model::ErrorCode;
use tidegate_proto::admin::v1::{
    ApplyRequest, ApplyResponse, ApplyResult, CreateApplicationRequest, CreateSubscriptionRequest,
    ListApisRequest, SubscriptionActionRequest, apply_result::Outcome,
};
use tidegate_wire::status::{code_of, field_violations};
use tonic::{Code, Response};

use crate::{
    api,
    support::{Clients, Node, apply, definition},
};

fn managed(documents: &[&Value], by: &str) -> ApplyRequest {
    ApplyRequest {
        managed_by: by.to_owned(),
        ..apply(documents, true)
    }
}

fn outcomes(applied: Response<ApplyResponse>) -> Vec<(String, Outcome)> {
    let results = applied.into_inner().results;
    let outcome = |result: &ApplyResult| (result.id.clone(), result.outcome());
    results.iter().map(outcome).collect()
}

async fn ids(admin: &mut Clients) -> Vec<String> {
    let listed = admin.apis.list_apis(ListApisRequest::default()).await;
    let apis = listed.unwrap().into_inner().apis.into_iter();
    apis.map(|api| api.id).collect()
}

#[tokio::test]
async fn prunes_only_omitted_resources_of_manager() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).unwrap();
    let mut admin = node.admin().await.unwrap();
    let orders = definition("orders", "Orders", "/orders");
    let stock = definition("stock", "Stock", "/stock");
    let codes = json!({"id": "codes", "name": "Codes", "type": "MANUAL", "properties": {"a": "b"}});
    let created = managed(&[&orders, &stock, &codes], "shop");
    admin.apis.apply(created).await.unwrap();
    let bank = definition("bank", "Bank", "/bank");
    admin.apis.apply(managed(&[&bank], "bank")).await.unwrap();
    let own = definition("own", "Own", "/own");
    admin.apis.apply(apply(&[&own], true)).await.unwrap();

    // Another API takes the path and the plan of a pruned one.
    let mut store = definition("store", "Store", "/stock");
    store["plans"][0]["id"] = json!("stock-free");
    let request = ApplyRequest {
        prune: true,
        ..managed(&[&orders, &store], "shop")
    };
    let dry = ApplyRequest {
        dry_run: true,
        ..request.clone()
    };
    let expected = [
        ("orders".to_owned(), Outcome::Unchanged),
        ("store".to_owned(), Outcome::Created),
        ("stock".to_owned(), Outcome::Deleted),
        ("codes".to_owned(), Outcome::Deleted),
    ];
    assert_eq!(outcomes(admin.apis.apply(dry).await.unwrap()), expected);
    assert_eq!(ids(&mut admin).await, ["bank", "orders", "own", "stock"]);

    let unseen = ApplyRequest {
        prunable: vec!["Api/stock".to_owned()],
        ..request.clone()
    };
    let rejection = admin.apis.apply(unseen).await.unwrap_err();
    assert_eq!(code_of(&rejection), Some(ErrorCode::PruneChanged));
    let seen = ApplyRequest {
        prunable: vec!["Api/stock".to_owned(), "Dictionary/codes".to_owned()],
        ..request
    };
    assert_eq!(outcomes(admin.apis.apply(seen).await.unwrap()), expected);
    assert_eq!(ids(&mut admin).await, ["bank", "orders", "own", "store"]);
    let store = admin.apis.get_api(api("store")).await.unwrap();
    assert_eq!(store.into_inner().plans[0].id, "stock-free");
}

#[tokio::test]
async fn does_not_prune_subscribed_api() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).unwrap();
    let mut admin = node.admin().await.unwrap();
    let orders = definition("orders", "Orders", "/orders");
    let stock = definition("stock", "Stock", "/stock");
    let created = managed(&[&orders, &stock], "shop");
    admin.apis.apply(created).await.unwrap();
    let application = CreateApplicationRequest {
        name: "App".to_owned(),
        ..CreateApplicationRequest::default()
    };
    let created = admin.applications.create_application(application).await;
    created.unwrap();
    let subscribe = CreateSubscriptionRequest {
        api: "Stock".to_owned(),
        plan: "Gold".to_owned(),
        application: "App".to_owned(),
        ..CreateSubscriptionRequest::default()
    };
    let created = admin.subscriptions.create_subscription(subscribe).await;
    let subscription = created.unwrap().into_inner().subscription.unwrap();

    let request = ApplyRequest {
        prune: true,
        ..managed(&[&orders], "shop")
    };
    for dry_run in [true, false] {
        let request = ApplyRequest {
            dry_run,
            ..request.clone()
        };
        let rejection = admin.apis.apply(request).await.unwrap_err();
        assert_eq!(code_of(&rejection), Some(ErrorCode::ApiSubscribed));
        assert!(rejection.message().contains("\"Stock\" (1)"), "{rejection}");
    }
    // A plan omitted from its API is protected too, also in a dry run.
    let mut smaller = stock.clone();
    smaller["plans"].as_array_mut().unwrap().remove(1);
    let dry = ApplyRequest {
        dry_run: true,
        ..apply(&[&smaller], false)
    };
    let rejection = admin.apis.apply(dry).await.unwrap_err();
    assert_eq!(code_of(&rejection), Some(ErrorCode::PlanInUse));

    let close = SubscriptionActionRequest {
        id: subscription.id,
        ..SubscriptionActionRequest::default()
    };
    admin.subscriptions.close_subscription(close).await.unwrap();
    admin.apis.apply(request).await.unwrap();
    assert_eq!(ids(&mut admin).await, ["orders"]);
}

#[tokio::test]
async fn does_not_prune_group_in_use() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).unwrap();
    let mut admin = node.admin().await.unwrap();
    let stamp = json!({"policy": "transform-headers",
                       "configuration": {"addHeaders": [{"name": "X-Stamp", "value": "1"}]}});
    let group = json!({"id": "stamp", "crossId": "stamp", "name": "Stamp", "apiType": "PROXY",
                       "phase": "REQUEST", "steps": [stamp]});
    let orders = definition("orders", "Orders", "/orders");
    let created = managed(&[&group, &orders], "shop");
    admin.apis.apply(created).await.unwrap();
    let step = json!({"policy": "shared-policy-group-policy",
                      "configuration": {"sharedPolicyGroupId": "stamp"}});
    let mut user = definition("user", "User", "/user");
    user["flows"] = json!([{"name": "stamped", "request": [step]}]);
    admin.apis.apply(apply(&[&user], true)).await.unwrap();

    let request = ApplyRequest {
        prune: true,
        dry_run: true,
        ..managed(&[&orders], "shop")
    };
    let rejection = admin.apis.apply(request).await.unwrap_err();
    assert_eq!(code_of(&rejection), Some(ErrorCode::AssetInUse));
    assert!(
        rejection.message().contains("\"stamp\" cannot"),
        "{rejection}"
    );
    // The same request may stop using it.
    user["flows"] = json!([]);
    let request = ApplyRequest {
        prune: true,
        ..managed(&[&orders, &user], "shop")
    };
    let applied = outcomes(admin.apis.apply(request).await.unwrap());
    assert_eq!(applied[2], ("stamp".to_owned(), Outcome::Deleted));
}

#[tokio::test]
async fn manager_persists_until_changed() {
    let directory = tempfile::tempdir().unwrap();
    let node = Node::start(directory.path()).unwrap();
    let mut admin = node.admin().await.unwrap();
    let orders = definition("orders", "Orders", "/orders");
    admin.apis.apply(managed(&[&orders], "shop")).await.unwrap();
    let again = admin.apis.apply(apply(&[&orders], false)).await.unwrap();
    assert_eq!(outcomes(again)[0].1, Outcome::Unchanged);
    let rejection = admin.apis.apply(managed(&[&orders], "bank")).await;
    let found = field_violations(&rejection.unwrap_err());
    assert_eq!(found[0].field, "metadata.managedBy");

    let nameless = ApplyRequest {
        prune: true,
        ..apply(&[&orders], false)
    };
    let rejection = admin.apis.apply(nameless).await.unwrap_err();
    assert_eq!(rejection.code(), Code::InvalidArgument);
}
