//! Invariants of draft writes: a closed plan stays closed, and an API keeps its type.

use serde_json::{Value, json};
use tempfile::TempDir;
use tidegate_model::ErrorCode;
use tidegate_proto::admin::v1::{
    CreateApplicationRequest, CreateSubscriptionRequest, Notice, PlanRequest,
    PreviewDeploymentRequest, PutPlanRequest, RestoreApiRequest, RollbackApiRequest,
};
use tidegate_wire::status::{code_of, field_violations};
use tonic::Status;

use crate::{
    api, deploy,
    support::{Clients, Node, apply, definition},
};

/// A node with the API `Shop`, whose deployment 1 has the keyless plan `Free` and the plan `Gold`.
struct Shop {
    admin: Clients,
    document: Value,
    _node: (Node, TempDir),
}

impl Shop {
    async fn deployed(with_plan_ids: bool) -> Self {
        let directory = tempfile::tempdir().unwrap();
        let node = Node::start(directory.path()).unwrap();
        let mut document = definition("shop", "Shop", "/shop");
        document["plans"][0]["paths"] = json!(["/"]);
        for plan in document["plans"].as_array_mut().unwrap() {
            if !with_plan_ids {
                plan.as_object_mut().unwrap().remove("id");
            }
        }
        let mut shop = Self {
            admin: node.admin().await.unwrap(),
            document,
            _node: (node, directory),
        };
        shop.apply(|_| {}).await;
        shop
    }

    /// Applies and deploys the original document with changed plans; returns the codes of the notices.
    async fn apply(&mut self, change: impl FnOnce(&mut Vec<Value>)) -> Vec<String> {
        let mut document = self.document.clone();
        change(document["plans"].as_array_mut().unwrap());
        let applied = self.admin.apis.apply(apply(&[&document], true)).await;
        codes(&applied.unwrap().into_inner().results[0].notices)
    }

    async fn roll_back(&mut self, number: u64) -> Result<Vec<String>, Status> {
        let request = RollbackApiRequest {
            api: "Shop".to_owned(),
            number,
            ..RollbackApiRequest::default()
        };
        let deployment = self.admin.apis.rollback_api(request).await?;
        Ok(codes(&deployment.into_inner().notices))
    }

    /// Applies the original document with `Free` closed, and does not deploy it.
    async fn close_in_draft(&mut self) {
        let mut document = self.document.clone();
        document["plans"][0]["status"] = json!("closed");
        self.admin
            .apis
            .apply(apply(&[&document], false))
            .await
            .unwrap();
    }

    async fn close(&mut self, name: &str) {
        self.admin.apis.close_plan(plan(name)).await.unwrap();
    }

    /// The names of the published plans of the draft.
    async fn published(&mut self) -> Vec<String> {
        let stored = self.admin.apis.get_api(api("Shop")).await.unwrap();
        let plans = stored.into_inner().plans.into_iter();
        let published = plans.filter(|plan| plan.status == "published");
        published.map(|plan| plan.name).collect()
    }

    /// Tries every way of reapplying the old file or deployment 1.
    async fn assert_free_stays_closed(&mut self, remove_first: bool) {
        for route in ["rollback", "restore", "apply", "apply as staging"] {
            if remove_first {
                self.apply(|plans| drop(plans.remove(0))).await;
            }
            let codes = match route {
                "rollback" => self.roll_back(1).await.unwrap(),
                "apply" => self.apply(|_| {}).await,
                "restore" => {
                    let request = RestoreApiRequest {
                        api: "Shop".to_owned(),
                        number: 1,
                        ..RestoreApiRequest::default()
                    };
                    self.admin.apis.restore_api(request).await.unwrap();
                    Vec::new()
                }
                _ => {
                    self.apply(|plans| plans[0]["status"] = json!("staging"))
                        .await
                }
            };
            assert_eq!(self.published().await, ["Gold"], "{route}");
            assert!(
                route == "restore" || codes == ["plan-stays-closed"],
                "{route}: {codes:?}"
            );
            let rejection = self
                .admin
                .apis
                .publish_plan(plan("Free"))
                .await
                .unwrap_err();
            assert_eq!(code_of(&rejection), Some(ErrorCode::PlanState), "{route}");
        }
    }
}

fn codes(notices: &[Notice]) -> Vec<String> {
    notices.iter().map(|notice| notice.code.clone()).collect()
}

fn plan(name: &str) -> PlanRequest {
    PlanRequest {
        api: "Shop".to_owned(),
        plan: name.to_owned(),
        ..PlanRequest::default()
    }
}

#[tokio::test]
async fn removed_closed_plan_stays_closed() {
    for with_plan_ids in [true, false] {
        let mut shop = Shop::deployed(with_plan_ids).await;
        shop.close("Free").await;
        shop.admin
            .apis
            .deploy_api(deploy("Shop", ""))
            .await
            .unwrap();
        shop.assert_free_stays_closed(false).await;
        shop.assert_free_stays_closed(true).await;
    }
}

#[tokio::test]
async fn a_closing_that_is_only_in_the_draft_can_be_reverted() {
    let mut shop = Shop::deployed(true).await;
    for route in ["apply", "rollback", "publish"] {
        shop.close_in_draft().await;
        match route {
            "apply" => drop(shop.apply(|_| {}).await),
            "rollback" => drop(shop.roll_back(1).await.unwrap()),
            _ => drop(shop.admin.apis.publish_plan(plan("Free")).await.unwrap()),
        }
        assert_eq!(shop.published().await, ["Free", "Gold"], "{route}");
    }
    shop.close_in_draft().await;
    shop.close("Free").await;
    shop.assert_free_stays_closed(false).await;
}

#[tokio::test]
async fn a_deployment_makes_the_closing_of_a_removed_plan_final() {
    let mut shop = Shop::deployed(true).await;
    shop.close_in_draft().await;
    shop.assert_free_stays_closed(true).await;
}

#[tokio::test]
async fn deleted_closed_plan_stays_closed() {
    let mut shop = Shop::deployed(true).await;
    shop.apply(|plans| plans[0]["status"] = json!("closed"))
        .await;
    shop.admin.apis.delete_plan(plan("Free")).await.unwrap();
    let again = PutPlanRequest {
        api: "Shop".to_owned(),
        document: shop.document["plans"][0].to_string().into(),
        ..PutPlanRequest::default()
    };
    let rejection = shop.admin.apis.put_plan(again).await.unwrap_err();
    assert_eq!(code_of(&rejection), Some(ErrorCode::PlanState));
    shop.assert_free_stays_closed(false).await;
}

#[tokio::test]
async fn a_new_id_makes_a_new_plan_of_the_same_name() {
    let mut shop = Shop::deployed(false).await;
    shop.close("Free").await;
    assert!(
        shop.apply(|plans| plans[0]["id"] = json!("again"))
            .await
            .is_empty()
    );
    // Without its ID, it matches the open plan of that name, not the closed one.
    assert!(shop.apply(|_| {}).await.is_empty());
    assert_eq!(shop.published().await, ["Free", "Gold"]);
}

#[tokio::test]
async fn plan_closed_by_rollback_can_reopen() {
    let mut shop = Shop::deployed(true).await;
    let extra = json!({"name": "Extra", "status": "published", "security": {"type": "api-key"}});
    shop.apply(|plans| plans.push(extra.clone())).await;
    assert_eq!(shop.roll_back(1).await.unwrap(), ["plan-withdrawn"]);
    assert_eq!(shop.roll_back(2).await.unwrap(), ["plan-restored"]);
    shop.roll_back(1).await.unwrap();
    shop.roll_back(1).await.unwrap();
    shop.apply(|plans| plans.push(extra)).await;
    assert_eq!(shop.published().await, ["Free", "Gold", "Extra"]);

    shop.roll_back(1).await.unwrap();
    shop.close("Extra").await;
    assert_eq!(shop.roll_back(2).await.unwrap(), ["plan-stays-closed"]);
    assert_eq!(shop.published().await, ["Free", "Gold"]);
}

#[tokio::test]
async fn a_rollback_keeps_undeployed_plans_and_names_what_is_lost() {
    let mut shop = Shop::deployed(true).await;
    shop.apply(|plans| plans[1]["selectionRule"] = json!("{(true)}"))
        .await;
    let mut draft = shop.document.clone();
    draft["apiVersion"] = json!("next");
    draft["plans"][1]["selectionRule"] = json!("{(true)}");
    let extra = json!({"name": "Extra", "status": "published", "security": {"type": "api-key"}});
    draft["plans"].as_array_mut().unwrap().insert(0, extra);
    shop.admin
        .apis
        .apply(apply(&[&draft], false))
        .await
        .unwrap();

    let request = PreviewDeploymentRequest {
        api: "Shop".to_owned(),
        rollback_to: 1,
        ..PreviewDeploymentRequest::default()
    };
    let notices = shop
        .admin
        .apis
        .preview_deployment(request)
        .await
        .unwrap()
        .into_inner()
        .notices;
    assert_eq!(
        codes(&notices),
        ["draft-changes-lost", "draft-changes-lost"]
    );
    assert!(
        notices[0].message.contains("\"Extra\"")
            && notices[1].message.ends_with("lost: apiVersion"),
        "{notices:?}"
    );
    assert_eq!(shop.published().await, ["Extra", "Free", "Gold"]);

    assert_eq!(shop.roll_back(1).await.unwrap(), codes(&notices));
    assert_eq!(shop.published().await, ["Free", "Gold"]);
    shop.admin.apis.publish_plan(plan("Extra")).await.unwrap();
}

#[tokio::test]
async fn errors_of_a_rollback_name_plans_and_applications() {
    let mut shop = Shop::deployed(false).await;
    let extra = json!({"name": "Extra", "status": "published", "security": {"type": "api-key"}});
    shop.apply(|plans| plans.push(extra)).await;
    let application = CreateApplicationRequest {
        name: "Mobile".to_owned(),
        ..CreateApplicationRequest::default()
    };
    shop.admin
        .applications
        .create_application(application)
        .await
        .unwrap();
    let subscription = CreateSubscriptionRequest {
        api: "Shop".to_owned(),
        plan: "Extra".to_owned(),
        application: "Mobile".to_owned(),
        ..CreateSubscriptionRequest::default()
    };
    shop.admin
        .subscriptions
        .create_subscription(subscription)
        .await
        .unwrap();
    let rejection = shop.roll_back(1).await.unwrap_err();
    let message = rejection.message();
    assert!(
        message.contains("plan \"Extra\"") && message.contains("application \"Mobile\""),
        "{message}"
    );

    for name in ["Free", "Gold", "Extra"] {
        shop.close(name).await;
    }
    let rejection = shop.roll_back(1).await.unwrap_err();
    assert!(
        rejection.message().contains("plan \"Free\" was closed"),
        "{rejection}"
    );
}

#[tokio::test]
async fn the_type_of_an_api_cannot_change() {
    let mut shop = Shop::deployed(true).await;
    for kind in ["message", "native"] {
        let mut document = shop.document.clone();
        document["type"] = json!(kind);
        let rejection = shop.admin.apis.apply(apply(&[&document], false)).await;
        let found = field_violations(&rejection.unwrap_err());
        assert_eq!(found[0].field, "type");
        assert!(found[0].description.contains("cannot change"), "{found:?}");
    }
    shop.document["type"] = json!("PROXY");
    shop.apply(|_| {}).await;
}
