//! Version 1's routes for applications, as a script that onboards consumers calls them.

use serde_json::{Value, json};
use tidegate_testkit::{System, Upstream};

use super::{
    client::{Rest, RestResponse},
    operations::{await_key, start_keyed, text},
    teams::user,
};
use crate::{definitions::TIDEGATE, media::files::V1};

/// `line` is a method, and a path below `/applications`. A null body is not sent.
fn send(rest: &Rest<'_>, line: &str, body: &Value) -> anyhow::Result<RestResponse> {
    let (method, path) = line.split_once(' ').unwrap_or((line, ""));
    let body = (!body.is_null()).then(|| body.to_string().into_bytes());
    rest.send(
        method,
        &format!("{V1}/applications{path}"),
        &["Content-Type: application/json"],
        body.as_deref(),
    )
}

fn call(rest: &Rest<'_>, line: &str) -> anyhow::Result<RestResponse> {
    send(rest, line, &Value::Null)
}

#[test]
fn an_application_gets_members_a_subscription_and_keys() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--no-sample"])?;
    let (admin, ada) = (Rest::admin(&system)?, user(&system, "ada")?);
    let upstream = Upstream::start("keyed")?;
    start_keyed(&admin, &upstream)?;
    let group = "{apiVersion: tidegate/v1, kind: Group, metadata: {name: sales}, spec: {}}";
    system.ok(&["apply", "-f", &system.write("group.yaml", group)?])?;

    let new = json!({"name": "till", "groups": ["sales"], "settings": {"app": {"client_id": "till-client"}}});
    assert_eq!(send(&admin, "POST", &json!({}))?.status, 400);
    let till = send(&admin, "POST", &new)?.json(201)?;
    assert_eq!(till["settings"], new["settings"]);
    assert_eq!(call(&admin, "GET /?group=sales")?.json(200)?, json!([till]));
    for query in ["size=1&page=2", "size=1&order=-name"] {
        let page = call(&admin, &format!("GET /_paged?{query}"))?.json(200)?;
        assert_eq!(page["data"], json!([till]));
        assert_eq!(page["page"]["total_pages"], 2);
    }
    assert_eq!(call(&ada, "GET")?.json(200)?, json!([]));

    let member = json!({"id": "ada", "role": "OWNER"});
    send(&admin, "POST /till/members", &member)?.json(201)?;
    assert_eq!(
        call(&ada, "GET /till/members")?.json(200)?[0]["role"],
        "OWNER"
    );
    assert_eq!(call(&admin, "DELETE /till/members?user=ada")?.status, 200);
    assert_eq!(call(&ada, "GET /till")?.status, 404);
    assert_eq!(
        send(&admin, "POST /till/members/transfer_ownership", &member)?.status,
        200
    );
    let updated = send(&ada, "PUT /till", &json!({"groups": []}))?.json(200)?;
    assert_eq!(
        json!([
            updated["owner"]["id"],
            updated["groups"],
            updated["settings"]
        ]),
        json!(["ada", [], new["settings"]])
    );

    subscribe(&admin, &ada)?;
    assert_eq!(call(&ada, "DELETE /till")?.status, 204);
    Ok(())
}

fn subscribe(admin: &Rest<'_>, ada: &Rest<'_>) -> anyhow::Result<()> {
    let plan = admin.get("/apis/Keyed/plans/Silver")?.json(200)?;
    let plan = text(&plan["id"]);
    let create = format!("POST /till/subscriptions?plan={plan}");
    // The API is private.
    assert_eq!(call(ada, &create)?.status, 404);
    admin
        .post(
            "/apis/Keyed/members",
            &json!({"userId": "ada", "roleName": "USER"}),
        )?
        .json(201)?;
    assert_eq!(call(ada, &create.replace("till", "shop"))?.status, 404);
    let created = call(ada, &create)?.json(201)?;
    await_key(ada.system, text(&created["keys"][0]), 200)?;
    assert_eq!(
        call(ada, "GET /till/subscriptions?expand=keys")?.status,
        400
    );
    let page = call(ada, "GET /till/subscriptions/?expand=security")?.json(200)?;
    assert_eq!(page["data"][0]["security"], "API_KEY");
    assert_eq!(page["data"][0]["plan"], plan);
    assert_eq!(page["metadata"][plan]["name"], "Silver");

    let one = format!("subscriptions/{}", text(&created["id"]));
    assert_eq!(call(admin, &format!("DELETE /shop/{one}"))?.status, 404);
    let key = call(ada, &format!("POST /till/{one}/apikeys/_renew"))?.json(201)?;
    await_key(ada.system, text(&key["key"]), 200)?;
    let revoke = format!("DELETE /till/{one}/apikeys/{}", text(&key["id"]));
    assert_eq!(call(ada, &revoke)?.status, 204);
    await_key(ada.system, text(&key["key"]), 401)?;
    let keys = call(ada, &format!("GET /till/{one}/apikeys"))?.json(200)?;
    assert_eq!(keys[0]["revoked"], true);

    call(ada, &format!("DELETE /till/{one}"))?.json(200)?;
    for (query, count) in [("", 0), ("?status=PAUSED,CLOSED", 1)] {
        let page = call(ada, &format!("GET /till/subscriptions{query}"))?.json(200)?;
        assert_eq!(page["page"]["total_elements"], count, "{query}");
    }
    Ok(())
}
