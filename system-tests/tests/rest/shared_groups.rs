//! Shared policy groups.

use serde_json::{Value, json};
use tidegate_testkit::System;

use super::{client::Rest, operations::text, teams::user};
use crate::definitions::TIDEGATE;

const ALL: &str = "/shared-policy-groups";

fn steps(value: &str) -> Value {
    json!([{"policy": "transform-headers", "configuration": {"addHeaders": [{"name": "X-Version", "value": value}]}}])
}

#[test]
fn a_group_is_created_changed_deployed_and_deleted() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--edges", "0", "--no-sample"])?;
    let rest = Rest::admin(&system)?;
    let new = json!({"name": "Headers", "description": "For audits", "apiType": "PROXY", "phase": "REQUEST", "steps": steps("first")});
    let create = || {
        rest.json("POST", ALL, &["Idempotency-Key: one"], &new)?
            .json(201)
    };
    let group = create()?;
    assert_eq!(create()?, group);
    assert_eq!(group["lifecycleState"], "UNDEPLOYED");
    assert_eq!(rest.post(ALL, &new)?.status, 400);

    let one = format!("{ALL}/{}", text(&group["id"]));
    let act = |action: &str| rest.post(&format!("{one}/{action}"), &json!({}))?.json(202);
    assert_eq!(act("_deploy")?["lifecycleState"], "DEPLOYED");
    let change = json!({"steps": steps("second")});
    assert_eq!(
        rest.json("PUT", &one, &["If-Match: \"old\""], &change)?
            .status,
        412
    );
    assert_eq!(
        rest.json("PUT", &one, &[], &json!({"step": []}))?.status,
        400
    );
    rest.json("PUT", &one, &[], &group)?.json(200)?;
    let changed = rest.json("PUT", &one, &[], &change)?.json(200)?;
    assert_eq!(changed["lifecycleState"], "PENDING");
    assert_eq!(changed["phase"], "REQUEST");
    assert_eq!(
        rest.get(&format!("{ALL}?q=AUDIT"))?.json(200)?["data"],
        json!([changed])
    );
    assert_eq!(act("_deploy")?["version"], 2);
    let history = rest.get(&format!("{one}/histories"))?.json(200)?;
    assert_eq!(history["data"][1]["steps"], group["steps"]);
    let plugins = rest.get(&format!("{ALL}/policy-plugins"))?.json(200)?;
    assert_eq!(plugins[0]["policyId"], group["crossId"]);

    // Steps may hold the keys of backends.
    let consumer = user(&system, "ada")?;
    system.ok(&["member", "add", "ada", "--in-environment", "--role", "USER"])?;
    let listed = consumer.get(ALL)?.json(200)?;
    assert_eq!(listed["data"][0]["name"], "Headers");
    assert!(listed["data"][0]["steps"].is_null());

    assert_eq!(act("_undeploy")?["lifecycleState"], "UNDEPLOYED");
    assert_eq!(rest.json("DELETE", &one, &[], &json!({}))?.status, 204);
    assert_eq!(rest.get(&one)?.status, 404);
    Ok(())
}
