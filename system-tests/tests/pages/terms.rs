//! Terms and conditions.

use anyhow::Context as _;
use serde_json::json;

use super::inputs::{page, shop};
use crate::{
    rest::client::Rest,
    users::caller::{Caller, start},
};

/// Returns `Shop` with the plan `Keyed`, and the plan `Gold` whose terms are the page `terms`.
fn offer(team: &str, terms: &str) -> String {
    let gold = format!(
        "{{name: Gold, status: published, security: {{type: api-key}}, generalConditions: {terms}}}"
    );
    shop(team).replacen("  plans:\n", &format!("  plans:\n    - {gold}\n"), 1)
}

#[test]
fn a_consumer_accepts_the_current_terms_and_their_text_is_kept() -> anyhow::Result<()> {
    let system = start()?;
    let (admin, rest) = (Caller::admin(&system)?, Rest::admin(&system)?);
    let consumer = admin.user("consumer", &["--in-environment --role USER"])?;
    let subscribe = |app: &str| format!("subscription create --api Shop --plan Gold --app {app}");
    for application in ["early", "late", "scripted", "moved", "posted"] {
        consumer.ok(&format!("app create {application}"))?;
    }
    let applied = admin.apply(&offer("Blue", "terms"), "-o json")?;
    assert!(applied.contains("cannot subscribe"), "{applied}");
    consumer.fails(&subscribe("early"), "are not published")?;

    let terms = |content: &str| page("terms", &json!({"content": content}));
    let applied = admin.apply(&(offer("Blue", "terms") + &terms("Old")), "-o json")?;
    assert!(!applied.contains("cannot subscribe"), "{applied}");
    admin.apply(&terms("Pay ${api.metadata.team}."), "")?;
    consumer.fails(&subscribe("late"), "must be accepted: terms@2")?;
    let declared = "{apiVersion: gravitee.io/v1alpha1, kind: Subscription, metadata: {name: s}, \
                    spec: {api: {name: Shop}, plan: Gold, application: {name: late}}}";
    consumer.fails(&consumer.apply_line(declared)?, "must be accepted")?;
    consumer.fails(
        &(subscribe("late") + " --accept-terms terms@1"),
        "now revision 2",
    )?;
    let created = consumer.json(&(subscribe("late") + " --accept-terms terms@2"))?;
    let accepted = json!({"pageId": "terms", "revision": 2});
    assert_eq!(created["acceptedTerms"], accepted);
    assert_eq!(
        admin.json(&subscribe("scripted"))?.get("acceptedTerms"),
        None
    );
    let body = json!({"applicationId": "posted", "planId": "Gold", "generalConditionsContentRevision": accepted});
    let own = Rest::with_token(&system, consumer.token.as_deref().context("a token")?);
    assert_eq!(
        own.post("/apis/Shop/subscriptions", &body)?.json(201)?["generalConditionsContentRevision"],
        accepted
    );

    let keyed = admin.json("subscription create --api Shop --plan Keyed --app moved")?;
    let transfer = format!(
        "/apis/Shop/subscriptions/{}/_transfer",
        keyed["id"].as_str().context("an ID")?
    );
    assert_transfer(&admin, &transfer)?;
    assert_eq!(
        rest.get("/apis/Shop/pages/terms")?.json(200)?["generalConditions"],
        true
    );
    let retyped = admin.apply_line(&page("terms", &json!({"type": "asciidoc"})))?;
    for line in ["page unpublish terms", "delete page terms", &retyped] {
        admin.fails(line, "terms and conditions of the plan \"Gold\"")?;
    }

    admin.apply(&(offer("Red", "null") + &terms("New")), "")?;
    admin.ok("delete page terms")?;
    let show = format!(
        "subscription terms {}",
        created["id"].as_str().context("an ID")?
    );
    assert_eq!(consumer.ok(&show)?, "Pay Blue.");
    admin.user("other", &[])?.fails(&show, "does not exist")
}

/// Only a caller who may create subscriptions without accepting terms may transfer one to `Gold`.
fn assert_transfer(admin: &Caller<'_>, path: &str) -> anyhow::Result<()> {
    let role = json!({"apiVersion": "tidegate/v1", "kind": "Role", "metadata": {"name": "SUPPORT"}, "spec": {
        "scope": "API", "permissions": {"DEFINITION": "R", "PLAN": "R", "SUBSCRIPTION": "RU"},
    }});
    admin.apply(&role.to_string(), "")?;
    let support = admin.user("sam", &["--api Shop --role SUPPORT"])?;
    let support = Rest::with_token(admin.system, support.token.as_deref().context("a token")?);
    let body = json!({"planId": "Gold"});
    assert_eq!(support.post(path, &body)?.code(409)?, "TERMS_NOT_ACCEPTED");
    Rest::admin(admin.system)?.post(path, &body)?.json(200)?;
    Ok(())
}
