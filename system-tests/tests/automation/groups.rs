//! The groups that an API lists or excludes.

use serde_json::{Value, json};
use tidegate_testkit::Upstream;

use super::{
    client::Automation,
    specifications::{api, application},
};
use crate::rest::client::Rest;

fn group(name: &str, role: &str) -> Value {
    json!({"hrid": "devs", "name": name, "members": [{"sourceId": "bob", "roles": {"API": role}}]})
}

#[test]
fn grants_follow_the_groups_of_the_environment() -> anyhow::Result<()> {
    let (system, upstream) = (crate::users::caller::start()?, Upstream::start("shop")?);
    let (mut admin, mut api) = (Automation::new(Rest::admin(&system)?)?, api(&upstream));
    let mut bob = Automation::publisher(&system, "bob")?;
    system.ok(&["environment", "create", "prod"])?;
    system.ok(&["member", "add", "bob", "--in-environment", "-e", "prod"])?;
    admin.put("/groups", &group("Team X", "OWNER"))?;
    (admin.environment, bob.environment) = ("prod", "prod");
    api["groups"] = json!(["devs"]);
    assert_ne!(admin.put("/apis", &api)?["errors"]["warning"], json!([]));
    bob.expect("GET", "/apis/shop", 404)?;
    api["plans"][0]["excludedGroups"] = json!(["devs"]);
    admin.call("PUT", "/apis", &api, 400)?;

    admin.put("/groups", &group("Team X", "OWNER"))?;
    api["groups"] = json!(["Team X"]);
    admin.put("/apis", &api)?;
    bob.get("/apis/shop")?;
    let mut mixed = group("Team X", "OWNER");
    mixed["members"] = json!([mixed["members"][0], {"sourceId": "ann"}]);
    admin.call("PUT", "/groups", &mixed, 400)?;
    admin.put("/groups", &group("Renamed", "USER"))?;
    bob.expect("DELETE", "/apis/shop", 403)?;

    // The name that the API has listed no longer resolves.
    api["groups"] = json!([]);
    admin.put("/apis", &api)?;
    bob.expect("GET", "/apis/shop", 404)?;

    bob.put("/applications", &application())?;
    let request = json!({"hrid": "till-shop", "applicationHrid": "till", "planHrid": "silver"});
    for (excluded, status) in [
        (json!(["devs"]), 403),
        (json!(["Renamed"]), 403),
        (json!([]), 200),
    ] {
        api["plans"][0]["excludedGroups"] = excluded;
        admin.put("/apis", &api)?;
        bob.call("PUT", "/apis/shop/subscriptions", &request, status)?;
    }
    Ok(())
}
