//! Who owns an object, and which tool manages it.

use serde_json::{Value, json};
use tidegate_testkit::Upstream;

use super::{
    client::Automation,
    specifications::{api, application},
};
use crate::{rest::client::Rest, users::caller::start};

const MANIFESTS: &str = "apiVersion: tidegate/v2
kind: Api
metadata: {name: shop, id: shop}
spec: {path: /shop, target: 'http://shop.test', plans: [{name: Free, security: key-less}]}
---
apiVersion: tidegate/v1
kind: Application
metadata: {name: till, id: till}
spec: {}
";

#[test]
fn the_primary_owner_follows_the_specification_of_a_caller_who_may_transfer() -> anyhow::Result<()>
{
    let (system, upstream) = (start()?, Upstream::start("shop")?);
    let (admin, mut api) = (Automation::new(Rest::admin(&system)?)?, api(&upstream));
    let ann = Automation::publisher(&system, "ann")?;
    let bob = Automation::publisher(&system, "bob")?;
    admin.put("/groups", &json!({"hrid": "devs", "name": "Devs"}))?;
    let group = json!({"id": "devs", "type": "GROUP"});
    api["primaryOwner"] = group.clone();
    let stays_with = |api: &Value, owner: &str| {
        let warnings = ann.put("/apis", api)?["errors"].to_string();
        assert!(warnings.contains("primaryOwner: not applied"), "{warnings}");
        assert_eq!(ann.get("/apis/shop")?["primaryOwner"]["id"], owner);
        anyhow::Ok(())
    };
    stays_with(&api, "ann")?;

    api["primaryOwner"] = json!({"id": "Bob"});
    for _ in 0..2 {
        ann.put("/apis", &api)?;
        assert_eq!(bob.get("/apis/shop")?["primaryOwner"], api["primaryOwner"]);
    }
    api["primaryOwner"] = json!({"id": "ann"});
    stays_with(&api, "bob")?;

    api["primaryOwner"] = group;
    admin.put("/apis", &api)?;
    bob.expect("GET", "/apis/shop", 404)?;
    system.ok(&["member", "transfer", "ann", "--api=shop", "--yes"])?;
    assert_eq!(admin.get("/apis/shop")?["primaryOwner"]["id"], "ann");

    api["primaryOwner"] = json!({"id": "unknown"});
    let warnings = admin.put("/apis", &api)?["errors"].to_string();
    assert!(warnings.contains("primaryOwner: not applied"), "{warnings}");
    Ok(())
}

#[test]
fn an_older_operator_deletes_nothing_that_apply_manages() -> anyhow::Result<()> {
    let system = start()?;
    let file = system.write("shop.yaml", MANIFESTS)?;
    system.ok(&["apply", "-f", &file, "--managed-by", "pipeline"])?;
    let mut client = Automation::new(Rest::admin(&system)?)?;
    let shop =
        "/management/v2/organizations/DEFAULT/environments/DEFAULT/apis/shop?closePlans=true";
    let till = "/management/organizations/DEFAULT/environments/DEFAULT/applications/till";
    for (path, agent, is_operator) in [
        (shop, "User-Agent: Go-http-client/1.1", true),
        (till, "User-Agent: Go-http-client/1.1", true),
        (till, "User-Agent: cleanup/1.0", false),
    ] {
        let response = client.rest.send("DELETE", path, &[agent], None)?;
        assert_eq!(
            response.text.contains("MANAGED_ELSEWHERE"),
            is_operator,
            "{path}"
        );
    }
    assert_eq!(client.rest.get("/applications/till")?.status, 404);
    system.ok(&["apply", "-f", &file, "--managed-by", "pipeline"])?;
    for (agent, status) in [("terraform", 409), ("curl", 200), ("terraform", 200)] {
        client.agent = agent;
        client.call("PUT", "/applications", &application(), status)?;
    }
    Ok(())
}
