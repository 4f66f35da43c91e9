//! Members, reviews and the audit log, as the users of a team see them.

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tidegate_testkit::System;

use super::{
    client::{BASE, Rest},
    operations::text,
};
use crate::definitions::TIDEGATE;

fn start() -> anyhow::Result<System> {
    System::start(&TIDEGATE, &["--edges", "0"])
}

/// Creates a user, and returns a client with a token of theirs.
pub(super) fn user<'a>(system: &'a System, name: &str) -> anyhow::Result<Rest<'a>> {
    system.ok(&["user", "create", name, "--no-password"])?;
    let token = system.json(&["token", "create", name, "--user", name])?;
    Ok(Rest::with_token(
        system,
        token["secret"].as_str().context("a token")?,
    ))
}

/// Creates a user with a role in the sample API.
fn member<'a>(system: &'a System, name: &str, role: &str) -> anyhow::Result<Rest<'a>> {
    let client = user(system, name)?;
    let member = json!({"userId": name, "roleName": role});
    Rest::admin(system)?
        .post("/apis/Echo/members", &member)?
        .json(201)?;
    Ok(client)
}

fn expect_status(rest: &Rest<'_>, path: &str, body: &Value, status: u16) -> anyhow::Result<()> {
    let response = rest.post(path, body)?;
    ensure!(
        response.status == status,
        "{path}: expected {status}: {response:?}"
    );
    Ok(())
}

/// Changes the description of the sample API.
fn edit(rest: &Rest<'_>, description: &str) -> anyhow::Result<Value> {
    let mut api = rest.get("/apis/Echo")?.json(200)?;
    api["description"] = json!(description);
    rest.json("PUT", "/apis/Echo", &[], &api)?.json(200)
}

/// Lists the members of the sample API as `name:ROLE`, sorted.
fn members(rest: &Rest<'_>) -> anyhow::Result<Vec<String>> {
    let page = rest.get("/apis/Echo/members")?.json(200)?;
    let members = page["data"].as_array().context("members")?.iter();
    let line = |one: &Value| format!("{}:{}", text(&one["id"]), text(&one["roles"][0]["name"]));
    let mut lines: Vec<_> = members.map(line).collect();
    lines.sort();
    Ok(lines)
}

#[test]
fn members_are_added_changed_and_removed() -> anyhow::Result<()> {
    let system = start()?;
    let (ada, bob) = (member(&system, "ada", "OWNER")?, user(&system, "bob")?);
    let visible = || anyhow::Ok(bob.get("/apis")?.json(200)?["pagination"]["totalCount"].clone());

    let added = ada.post(
        "/apis/Echo/members",
        &json!({"userId": "bob", "roleName": "USER"}),
    )?;
    let roles = json!([{"name": "USER", "scope": "API"}]);
    assert_eq!(
        added.json(201)?,
        json!({"id": "bob", "displayName": "bob", "roles": roles})
    );
    assert_eq!(visible()?, 1);
    let (path, owner) = ("/apis/Echo/members/bob", json!({"roleName": "OWNER"}));
    assert_eq!(bob.json("PUT", path, &[], &owner)?.status, 403);
    ada.json("PUT", path, &[], &owner)?.json(200)?;
    assert_eq!(members(&bob)?, ["ada:OWNER", "bob:OWNER"]);

    assert_eq!(
        ada.send("DELETE", &format!("{BASE}{path}"), &[], None)?
            .status,
        204
    );
    assert_eq!(members(&ada)?, ["ada:OWNER"]);
    let status = bob.get("/apis/Echo")?.status;
    assert!(matches!(status, 403 | 404), "{status}");
    Ok(())
}

#[test]
fn the_primary_owner_transfers_an_api() -> anyhow::Result<()> {
    let system = start()?;
    let admin = Rest::admin(&system)?;
    let (ada, bob) = (user(&system, "ada")?, member(&system, "bob", "OWNER")?);
    assert_eq!(
        admin.get("/apis/Echo")?.json(200)?.get("primaryOwner"),
        None
    );

    let transfer = "/apis/Echo/_transfer-ownership";
    expect_status(&admin, transfer, &json!({"userId": "ada"}), 204)?;
    let api = ada.get("/apis/Echo")?.json(200)?;
    assert_eq!(
        api["primaryOwner"],
        json!({"id": "ada", "displayName": "ada", "type": "USER"})
    );
    // The owner in a response does not become part of the draft.
    let same = ada.json("PUT", "/apis/Echo", &[], &api)?.json(200)?;
    assert_eq!(same["updatedAt"], api["updatedAt"]);

    let to_bob = json!({"userId": "bob", "userType": "USER", "poRole": "USER"});
    expect_status(&bob, transfer, &to_bob, 403)?;
    expect_status(&ada, transfer, &to_bob, 204)?;
    assert_eq!(members(&bob)?, ["ada:USER", "bob:PRIMARY_OWNER"]);
    Ok(())
}

#[test]
fn only_an_accepted_draft_is_deployed() -> anyhow::Result<()> {
    let system = start()?;
    let (ada, bob) = (
        member(&system, "ada", "OWNER")?,
        member(&system, "bob", "REVIEWER")?,
    );
    let (ask, accept) = ("/apis/Echo/reviews/_ask", "/apis/Echo/reviews/_accept");
    let comment = json!({"message": "See the description"});
    expect_status(&ada, ask, &comment, 409)?;
    system.ok(&["environment", "update", "DEFAULT", "--review", "on"])?;

    assert_eq!(edit(&ada, "reviewed")?["workflowState"], "DRAFT");
    for (caller, path, state) in [
        (&ada, ask, "IN_REVIEW"),
        (&bob, "/apis/Echo/reviews/_reject", "REQUEST_FOR_CHANGES"),
        (&ada, ask, "IN_REVIEW"),
        (&bob, accept, "REVIEW_OK"),
    ] {
        expect_status(&ada, "/apis/Echo/deployments", &json!({}), 409)?;
        expect_status(&ada, accept, &comment, 403)?;
        expect_status(caller, path, &comment, 204)?;
        assert_eq!(bob.get("/apis/Echo")?.json(200)?["workflowState"], state);
    }
    // Only a real change withdraws the acceptance.
    assert_eq!(edit(&ada, "reviewed")?["workflowState"], "REVIEW_OK");
    ada.deploy("Echo", "accepted")?;
    assert_eq!(edit(&ada, "later")?["workflowState"], "DRAFT");
    Ok(())
}

#[test]
fn audit_records_are_filtered_and_paged() -> anyhow::Result<()> {
    let system = start()?;
    let (admin, ada) = (Rest::admin(&system)?, member(&system, "ada", "OWNER")?);
    edit(&ada, "first")?;
    let api = edit(&ada, "second")?;

    let page = ada
        .get("/apis/Echo/audits?events=API_UPDATED&perPage=1&page=2")?
        .json(200)?;
    assert_eq!(page["pagination"]["totalCount"], 2);
    let record = &page["data"][0];
    assert_eq!(record["user"]["id"], "ada");
    assert_eq!(
        record["reference"],
        json!({"id": api["id"], "type": "API", "name": "Echo"})
    );
    assert!(text(&record["patch"]).contains("first"), "{record}");
    assert!(!text(&record["patch"]).contains("second"), "{record}");

    for (query, expected) in [
        ("api=Echo&events=API_UPDATED,MEMBERSHIP_CREATED&from=1", 3),
        ("api=SampleEvents&events=API_UPDATED", 0),
        ("to=1", 0),
    ] {
        let page = admin.get(&format!("/audits?{query}"))?.json(200)?;
        assert_eq!(page["pagination"]["totalCount"], expected, "{query}");
    }
    assert_eq!(ada.get("/audits")?.status, 403);
    Ok(())
}

#[test]
fn an_application_owner_subscribes_and_the_api_owner_accepts() -> anyhow::Result<()> {
    let system = start()?;
    let (ada, bob) = (
        member(&system, "ada", "OWNER")?,
        member(&system, "bob", "USER")?,
    );
    system.ok(&["app", "create", "shop"])?;
    system.ok(&["member", "add", "bob", "--app", "shop", "--role", "OWNER"])?;
    let plan = json!({"name": "Gold", "security": {"type": "API_KEY"}, "validation": "MANUAL"});
    ada.post("/apis/Echo/plans", &plan)?.json(201)?;
    expect_status(&ada, "/apis/Echo/plans/Gold/_publish", &json!({}), 200)?;
    ada.deploy("Echo", "gold")?;

    let wanted = json!({"applicationId": "shop", "planId": "Gold"});
    let pending = bob.post("/apis/Echo/subscriptions", &wanted)?.json(201)?;
    assert_eq!(pending["status"], "PENDING");
    let accept = format!("/apis/Echo/subscriptions/{}/_accept", text(&pending["id"]));
    expect_status(&bob, &accept, &json!({}), 403)?;
    assert_eq!(
        ada.post(&accept, &json!({}))?.json(200)?["application"]["name"],
        "shop"
    );
    Ok(())
}
