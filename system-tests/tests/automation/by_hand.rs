//! Changes by hand that no field of a specification shows directly.

use anyhow::Context as _;
use serde_json::json;
use tidegate_testkit::{System, Upstream};

use super::{
    client::{Automation, await_status},
    specifications::{KEY, api, application, dictionary, policy_group, subscription},
};
use crate::{definitions::TIDEGATE, rest::client::Rest};

#[test]
fn roles_closed_plans_and_withdrawals_show_as_drift() -> anyhow::Result<()> {
    let (system, upstream) = (crate::users::caller::start()?, Upstream::start("shop")?);
    let (client, mut api) = (Automation::new(Rest::admin(&system)?)?, api(&upstream));
    system.ok(&["user", "create", "bob", "--no-password"])?;
    api["members"] = json!([{"sourceId": "bob"}]);
    api["plans"][1]["status"] = json!("PUBLISHED");
    client.put("/apis", &api)?;
    let output = system.run(&[
        "member",
        "add",
        "bob",
        "--api=shop",
        "--role=USER",
        "--role=OWNER",
    ])?;
    assert!(format!("{output:?}").contains("managed by terraform"));
    assert_eq!(client.get("/apis/shop")?["members"], json!([]));
    system.ok(&["plan", "close", "Plan gold", "--api=shop", "--yes"])?;
    client.put("/apis", &api)?;
    let read = client.get("/apis/shop")?;
    assert_eq!(read["members"], api["members"]);
    assert_eq!(read["plans"][1]["status"], "CLOSED");

    client.put(
        "/groups",
        &json!({"hrid": "devs", "name": "Devs", "members": api["members"]}),
    )?;
    let edited =
        "apiVersion: tidegate/v1\nkind: Group\nmetadata: {name: devs}\nspec: {apiRole: OWNER}";
    system.ok(&["apply", "-f", &system.write("group.yaml", edited)?])?;
    assert_eq!(
        client.get("/groups/devs")?["members"][0]["roles"]["API"],
        "OWNER"
    );

    client.put("/dictionaries", &dictionary())?;
    let edited = "apiVersion: tidegate/v1\nkind: Dictionary\nmetadata: {name: Sites, id: sites}\n\
                  spec: {key: sites, type: manual, properties: {home: south}}";
    system.ok(&[
        "apply",
        "--deploy",
        "-f",
        &system.write("live.yaml", edited)?,
    ])?;
    let draft = system.write("draft.yaml", &edited.replace("south", "north"))?;
    system.ok(&["apply", "-f", &draft])?;
    assert_eq!(
        client.get("/dictionaries/sites")?["name"],
        "Sites (not deployed)"
    );
    client.put("/dictionaries", &dictionary())?;
    assert_eq!(client.get("/dictionaries/sites")?["name"], "Sites");

    let mut group = policy_group();
    client.put("/shared-policy-groups", &group)?;
    system.ok(&[
        "undeploy",
        "site_header",
        "--kind=shared-policy-group",
        "--yes",
    ])?;
    assert_eq!(
        client.get("/shared-policy-groups/site_header")?["name"],
        "Site header (not deployed)"
    );
    group["name"] = json!(-1);
    client
        .call("PUT", "/shared-policy-groups", &group, 400)
        .map(drop)
}

#[test]
fn owner_accepts_a_request_and_keeps_a_renewal() -> anyhow::Result<()> {
    const PATH: &str = "/apis/shop/subscriptions";
    let (system, upstream) = (
        System::start(&TIDEGATE, &["--no-sample"])?,
        Upstream::start("shop")?,
    );
    let (owner, mut api) = (Automation::new(Rest::admin(&system)?)?, api(&upstream));
    let consumer = Automation::publisher(&system, "consumer")?;
    api["plans"][0]["validation"] = json!("MANUAL");
    owner.put("/apis", &api)?;
    consumer.put("/applications", &application())?;
    let mut request = subscription(KEY);
    request["apiKeys"] = json!([]);
    for _ in 0..2 {
        assert!(
            consumer.put(PATH, &request)?["errors"]
                .to_string()
                .contains("pending")
        );
    }
    request["apiKeys"] = json!([{"key": KEY, "expireAt": "2098-01-01T00:00:00Z"}]);
    owner.put(PATH, &request)?;
    await_status(&system, KEY, 200)?;

    let stored = owner.put(PATH, &subscription(KEY))?;
    assert_eq!(stored["errors"]["warning"], json!([]));
    let id = stored["id"].as_str().context("an ID")?;
    system.ok(&["key", "renew", "--subscription", id])?;
    let keys = || system.json(&["key", "list", "--subscription", id]);
    let renewed = keys()?;
    for request in [subscription(KEY), request] {
        assert!(
            owner.put(PATH, &request)?["errors"]
                .to_string()
                .contains("keeps the expiry")
        );
        assert_eq!(keys()?, renewed);
    }

    let mut unlisted = subscription(KEY);
    unlisted["apiKeys"] = json!([]);
    owner.put(PATH, &unlisted)?;
    await_status(&system, KEY, 401)?;
    owner.put(PATH, &subscription(KEY))?;
    assert!(renewed[0]["expiresAt"].is_string());
    assert_eq!(keys()?[1]["expiresAt"], renewed[0]["expiresAt"]);
    owner.expect("DELETE", &format!("{PATH}/till-shop"), 204)?;
    owner.call("PUT", PATH, &subscription(KEY), 400).map(drop)
}
