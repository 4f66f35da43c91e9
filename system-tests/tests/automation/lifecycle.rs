//! Creating, reading, changing and deleting each kind.

use anyhow::Context as _;
use serde_json::{Value, json};
use tidegate_testkit::{System, Upstream, http};

use super::{
    client::{Automation, await_status},
    specifications::{KEY, api, application, dictionary, policy_group, subscription},
};
use crate::{definitions::TIDEGATE, rest::client::Rest};

/// Returns the text of a specification without the fields that only a request or only a response has.
fn comparable(mut specification: Value) -> String {
    let own = [
        "id",
        "crossId",
        "environmentId",
        "organizationId",
        "errors",
        "memberCount",
        "apiHrid",
        "startingAt",
        "apiKeys",
    ];
    if let Some(fields) = specification.as_object_mut() {
        fields.retain(|field, _| !own.contains(&field.as_str()));
    }
    for plan in specification
        .get_mut("plans")
        .and_then(Value::as_array_mut)
        .into_iter()
        .flatten()
        .filter_map(Value::as_object_mut)
    {
        plan.shift_remove("id");
    }
    specification.to_string()
}

#[test]
fn every_kind_is_returned_as_it_was_put() -> anyhow::Result<()> {
    let (system, upstream) = (
        System::start(&TIDEGATE, &["--no-sample"])?,
        Upstream::start("shop")?,
    );
    let client = Automation::new(Rest::admin(&system)?)?;
    let mut api = api(&upstream);
    api["groups"] = json!(["Sales"]);
    api["flows"] = json!([{"response": [{"policy": "shared-policy-group-policy", "configuration": {"hrid": "site_header"}}]}]);
    let all = [
        (
            "/groups",
            json!({"hrid": "Sales", "name": "Sales team", "members": []}),
        ),
        ("/dictionaries", dictionary()),
        ("/shared-policy-groups", policy_group()),
        ("/apis", api),
        ("/applications", application()),
        ("/apis/shop/subscriptions", subscription(KEY)),
    ];
    let path = |collection, specification: &Value| {
        format!("{collection}/{}", specification["hrid"].as_str().unwrap())
    };
    for (collection, specification) in &all {
        let checked = client.put(&format!("{collection}?dryRun=true"), specification)?;
        assert_eq!(checked["errors"], json!({"severe": [], "warning": []}));
        client.expect("GET", &path(collection, specification), 404)?;
        let created = client.put(collection, specification)?;
        assert_eq!(client.get(&path(collection, specification))?, created);
        assert_eq!(client.put(collection, specification)?, created);
        assert!(!created.to_string().contains(KEY));
        assert_eq!(comparable(created), comparable(specification.clone()));
    }
    await_status(&system, KEY, 200)?;
    let response = http::get_with(system.edge(0)?, "/shop/", &[("X-Gravitee-Api-Key", KEY)])?;
    assert_eq!(response.header("x-site"), Some("north"));
    assert_eq!(
        system.json(&["history", "shop"])?.as_array().map(Vec::len),
        Some(1)
    );

    for (collection, specification) in all.iter().rev() {
        for (method, query, status) in [
            ("DELETE", "?dryRun=true", 204),
            ("DELETE", "", 204),
            ("GET", "", 404),
            ("DELETE", "", 404),
        ] {
            client.expect(method, &(path(collection, specification) + query), status)?;
        }
    }
    await_status(&system, KEY, 404)
}

#[test]
fn what_a_specification_drops_is_removed() -> anyhow::Result<()> {
    let (system, upstream) = (
        System::start(&TIDEGATE, &["--no-sample"])?,
        Upstream::start("shop")?,
    );
    let (client, mut api) = (Automation::new(Rest::admin(&system)?)?, api(&upstream));
    let member = Automation::publisher(&system, "member")?;
    api["members"] = json!([{"source": "memory", "sourceId": "member", "role": "OWNER"}]);
    client.put("/apis", &api)?;
    member.get("/apis/shop")?;
    assert!(client.rest.get("/apis/shop/pages")?.text.contains("Guides"));
    (api["members"], api["pages"]) = (json!([]), json!([]));
    client.put("/apis", &api)?;
    member.expect("GET", "/apis/shop", 404)?;
    assert!(!client.rest.get("/apis/shop/pages")?.text.contains("Guides"));

    client.put("/applications", &application())?;
    for key in [KEY, "second-key-0123456789"] {
        client.put("/apis/shop/subscriptions", &subscription(key))?;
        await_status(&system, key, 200)?;
    }
    await_status(&system, KEY, 401)?;

    let mut dictionary = dictionary();
    client.put("/dictionaries", &dictionary)?;
    dictionary["deployed"] = json!(false);
    client.put("/dictionaries", &dictionary)?;
    // This shows as a change only if the dictionary was withdrawn.
    system.ok(&["deploy", "dictionary", "sites"])?;
    assert_eq!(client.get("/dictionaries/sites")?["deployed"], true);
    Ok(())
}

#[test]
fn change_by_hand_warns_and_shows_as_drift() -> anyhow::Result<()> {
    let (system, upstream) = (
        System::start(&TIDEGATE, &["--no-sample"])?,
        Upstream::start("shop")?,
    );
    let (client, api) = (Automation::new(Rest::admin(&system)?)?, api(&upstream));
    let created = client.put("/apis", &api)?;
    client.put("/applications", &application())?;
    let first = client.put("/apis/shop/subscriptions", &subscription(KEY))?;
    let edited = system.write(
        "shop.yaml",
        &system
            .ok(&["export", "shop", "--format", "tidegate"])?
            .replace("Plan gold", "Renamed"),
    )?;
    for command in [
        &["apply", "-f", &edited][..],
        &["stop", "shop"],
        &[
            "subscription",
            "close",
            first["id"].as_str().context("an ID")?,
            "--yes",
        ],
    ] {
        let output = system.run(command)?;
        assert!(
            format!("{output:?}").contains("managed by terraform"),
            "{output:?}"
        );
    }
    let drifted = client.get("/apis/shop")?;
    assert_eq!(drifted["state"], "STOPPED");
    assert_eq!(
        (&drifted["plans"][1]["hrid"], &drifted["plans"][1]["name"]),
        (&json!("gold"), &json!("Renamed"))
    );
    assert_eq!(drifted["listeners"], api["listeners"]);
    client.expect("GET", "/apis/shop/subscriptions/till-shop", 404)?;

    client.put("/apis", &api)?;
    assert_eq!(client.get("/apis/shop")?, created);
    assert_ne!(
        client.put("/apis/shop/subscriptions", &subscription(KEY))?["id"],
        first["id"]
    );
    await_status(&system, KEY, 200)
}
