//! What consumers do with their applications, and that they see no others.

use prost::Message;
use serde_json::{Value, json};
use tidegate_proto::{
    admin::v1::{
        CreateSubscriptionRequest, GetApplicationRequest, GetSubscriptionRequest,
        ListDeliveriesResponse, QueryAnalyticsRequest, SearchLogsRequest, SearchLogsResponse,
    },
    analytics::v1::Filter,
    portal::v1::Connection,
};
use tidegate_testkit::{
    System, TEST_TIMEOUT,
    callback::{Callback, Reply},
    eventually, wait_for,
};
use tonic::Code;

use super::visitor::{PUBLIC, Visitor, api_request, manifest, run, text};
use crate::{
    definitions::{TIDEGATE, keyed},
    users::caller::Caller,
};

const NEWS: &str = "type: message, apiVersion: '1', visibility: public, lifecycleState: published,
  listeners: [{type: subscription, entrypoints: [{type: webhook, qos: at-least-once}]}],
  endpointGroups: [{name: all, type: mock, endpoints: [{name: one, type: mock, configuration: {messageCount: 1}}]}],
  plans: [{name: Push, mode: push, status: published, validation: auto}]";

#[test]
fn a_consumer_subscribes_and_no_other_user_sees_it() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &[])?;
    let admin = Caller::admin(&system)?;
    let shop = keyed("Shop", "/shop", system.upstream()?) + PUBLIC;
    admin.apply(&shop, "--deploy --wait")?;
    let ada = Visitor::of(&admin.user("ada", &["--in-environment"])?)?;
    let new = json!({"name": "till", "description": null});
    Visitor::of(&admin)?.rest("POST /applications", &new, 403)?;
    Visitor::anonymous(&system)?.rest("POST /applications", &new, 401)?;
    let application = text(&ada.rest("POST /applications", &new, 201)?["id"]);

    let plan = &ada.get("/apis/Shop/plans")?["data"][0];
    assert_eq!(
        (&plan["security"], &plan["validation"]),
        (&json!("API_KEY"), &json!("MANUAL"))
    );
    let new = json!({"application": application, "plan": plan["id"]});
    let subscription = ada.rest("POST /subscriptions", &new, 200)?;
    assert_eq!(subscription["status"], "PENDING");
    let id = text(&subscription["id"]);
    admin.ok(&format!("sub accept {id}"))?;
    let key = ada.rest(
        &format!("POST /subscriptions/{id}/keys/_renew"),
        &Value::Null,
        201,
    )?;
    let connection: Connection = ada.call("Consumer.GetConnection", &named(&id))?;
    let line = connection.snippets[0]
        .text
        .replace("YOUR_API_KEY", &text(&key["key"]));
    eventually("the key to work", TEST_TIMEOUT, || {
        Ok(run(&line)?.contains("\"method\""))
    })?;
    check_usage(&ada, &application)?;

    // Even an administrator is only a consumer here.
    for (name, membership) in [
        ("eve", "--in-environment"),
        ("root", "--organization --role ADMIN"),
    ] {
        let other = Visitor::of(&admin.user(name, &[membership])?)?;
        check_hidden(&other, &application, &id, &text(&key["id"]))?;
        other.rest("POST /subscriptions", &new, 404)?;
        other.rest("POST /applications", &json!({"name": name}), 201)?;
        assert_eq!(
            other.get(&format!("/applications/{name}/logs"))?["data"],
            json!([])
        );
        let accepted = CreateSubscriptionRequest {
            api: "Shop".to_owned(),
            plan: "Keyed".to_owned(),
            application: name.to_owned(),
            accept: true,
            ..CreateSubscriptionRequest::default()
        };
        assert_eq!(
            other.code("Consumer.CreateSubscription", &accepted)?,
            Code::InvalidArgument
        );
    }

    admin.apply(&shop.replace("State: published", "State: deprecated"), "")?;
    check_leaving(&ada, &id, &text(&key["id"]))
}

#[test]
fn a_consumer_repairs_a_failed_webhook() -> anyhow::Result<()> {
    let callback =
        Callback::start(|call| Reply::Status(if call.target == "/new" { 200 } else { 400 }))?;
    let system = System::start(&TIDEGATE, &["--no-sample"])?;
    let admin = Caller::admin(&system)?;
    admin.apply(&manifest("Api", "News", NEWS), "--deploy --wait")?;
    let ada = Visitor::of(&admin.user("ada", &["--in-environment"])?)?;
    ada.rest("POST /applications", &json!({"name": "reader"}), 201)?;
    let calling = |path| json!({"entrypointConfiguration": {"callbackUrl": callback.url(path), "retry": {"retryOption": "No Retry"}}});
    let plan = &ada.get("/apis/News/plans")?["data"][0]["id"];
    let new = json!({"application": "reader", "plan": plan, "configuration": calling("/old")});
    let created = ada.rest("POST /subscriptions", &new, 200)?;
    assert!(text(&created["signingSecret"]).starts_with("whsec_"));
    let (id, path) = (
        text(&created["id"]),
        format!("/subscriptions/{}", text(&created["id"])),
    );
    let await_failure = || {
        eventually("the failure", TEST_TIMEOUT, || {
            Ok(text(&ada.get(&path)?["failureCause"]).contains("400"))
        })
    };
    await_failure()?;
    let restarted = ada.rest(&format!("POST {path}/_resumeFailure"), &Value::Null, 200)?;
    assert_eq!(restarted["consumerStatus"], "STARTED");
    await_failure()?;
    for status in ["STOPPED", "STARTED"] {
        let changed = ada.rest(
            &format!("POST {path}/_changeConsumerStatus?status={status}"),
            &Value::Null,
            200,
        )?;
        assert_eq!(changed["consumerStatus"], status);
    }
    await_failure()?;
    ada.rest(
        &format!("PUT {path}"),
        &json!({"configuration": calling("/new")}),
        200,
    )?;
    eventually("the delivery", TEST_TIMEOUT, || {
        let listed: ListDeliveriesResponse = ada.call("Consumer.ListDeliveries", &named(&id))?;
        let mut attempts = listed
            .deliveries
            .into_iter()
            .flat_map(|delivery| delivery.attempts);
        Ok(attempts.any(|attempt| attempt.status == 200))
    })
}

/// A deprecated API is shown only until its subscription is closed.
fn check_leaving(ada: &Visitor, id: &str, key: &str) -> anyhow::Result<()> {
    let deprecated = ada.api("Shop")?;
    assert!(deprecated.deprecated && deprecated.plans.is_empty());
    assert_eq!(ada.search("shop", "")?, "");
    let revoke = format!("POST /subscriptions/{id}/keys/{key}/_revoke");
    ada.rest(&revoke, &Value::Null, 204)?;
    ada.rest(
        &format!("POST /subscriptions/{id}/_close"),
        &Value::Null,
        204,
    )?;
    assert_eq!(
        ada.get("/subscriptions?statuses=CLOSED")?["data"][0]["id"],
        id
    );
    assert_eq!(
        ada.code("Catalogue.GetApi", &api_request("Shop"))?,
        Code::NotFound
    );
    let renamed = ada.rest("PUT /applications/till", &json!({"name": "old"}), 200)?;
    assert_eq!(ada.get("/applications?size=-1")?["data"], json!([renamed]));
    ada.rest("DELETE /applications/old", &Value::Null, 204)
        .map(drop)
}

/// Every request that names a subscription or a key has the fields of this one.
fn named(id: &str) -> impl Message {
    GetSubscriptionRequest {
        id: id.to_owned(),
        ..GetSubscriptionRequest::default()
    }
}

fn queries(application: &str) -> (QueryAnalyticsRequest, SearchLogsRequest) {
    let filter = Some(Filter {
        applications: vec![application.to_owned()],
        ..Filter::default()
    });
    let counts = QueryAnalyticsRequest {
        filter: filter.clone(),
        ..QueryAnalyticsRequest::default()
    };
    let logs = SearchLogsRequest {
        filter,
        with_details: true,
        ..SearchLogsRequest::default()
    };
    (counts, logs)
}

fn check_usage(owner: &Visitor, application: &str) -> anyhow::Result<()> {
    let (_, logs) = queries(application);
    let record = wait_for("the request's record", TEST_TIMEOUT, || {
        let mut found: SearchLogsResponse = owner.call("Consumer.SearchLogs", &logs)?;
        Ok(found.records.pop())
    })?;
    assert_eq!(
        (&*record.application_id, &*record.endpoint),
        (application, "")
    );
    let get = |rest: &str| owner.get(&format!("/applications/{application}/{rest}"));
    assert_eq!(get("logs?from=1&size=1")?["data"][0]["status"], 200);
    eventually("the request's count", TEST_TIMEOUT, || {
        Ok(get("analytics?type=COUNT")?["hits"] == 1)
    })?;
    assert_eq!(
        get("analytics?type=GROUP_BY&field=status")?,
        json!({"values": {"200": 1}})
    );
    Ok(())
}

fn check_hidden(other: &Visitor, application: &str, id: &str, key: &str) -> anyhow::Result<()> {
    assert_eq!(other.get("/applications")?["data"], json!([]));
    assert_eq!(other.get("/subscriptions")?["data"], json!([]));
    other.rest(
        &format!("GET /subscriptions?applicationId={application}"),
        &Value::Null,
        404,
    )?;
    let request = GetApplicationRequest {
        application: application.to_owned(),
        ..GetApplicationRequest::default()
    };
    let (counts, logs) = queries(application);
    let mut codes = vec![
        other.code("Consumer.RevokeKey", &named(key))?,
        other.code("Consumer.QueryAnalytics", &counts)?,
        other.code("Consumer.SearchLogs", &logs)?,
    ];
    for verb in ["Get", "Update", "Delete"] {
        codes.push(other.code(&format!("Consumer.{verb}Application"), &request)?);
    }
    let methods = "GetSubscription UpdateSubscription CloseSubscription GetConnection ListBudgets ListKeys RenewKey \
                   RestartWebhook SkipWebhookMessage StopWebhook StartWebhook RotateSigningSecret ListDeliveries";
    for method in methods.split(' ') {
        codes.push(other.code(&format!("Consumer.{method}"), &named(id))?);
    }
    assert_eq!(codes, [Code::NotFound; 19]);
    let unfiltered = other.code("Consumer.SearchLogs", &SearchLogsRequest::default())?;
    assert_eq!(unfiltered, Code::InvalidArgument);
    Ok(())
}
