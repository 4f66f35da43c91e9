//! Operations of the REST API, called with curl.

use crate::definitions::TIDEGATE;
use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tidegate_testkit::{System, TEST_TIMEOUT, Upstream, eventually, http};

use super::client::{BASE, Rest};

/// A Gravitee console export of an API that responds with a greeting in a header.
fn export(name: &str, path: &str, upstream: std::net::SocketAddr) -> Value {
    json!({
        "api": {
            "id": format!("{name}-id"), "name": name, "apiVersion": "1.0", "definitionVersion": "V4",
            "type": "PROXY", "state": "STARTED", "lifecycleState": "PUBLISHED", "visibility": "PRIVATE",
            "createdAt": "2024-01-02T03:04:05Z", "primaryOwner": {"displayName": "Ada"},
            "listeners": [{"type": "HTTP", "paths": [{"path": path}], "entrypoints": [{"type": "http-proxy", "qos": "AUTO"}]}],
            "endpointGroups": [{"name": "default", "type": "http-proxy", "loadBalancer": {"type": "ROUND_ROBIN"}, "endpoints": [
                {"name": "first", "type": "http-proxy", "configuration": {"target": format!("http://{upstream}")}}]}],
            "flows": [flow("first")],
            "madeUpMember": {"kept": true},
        },
        "members": [], "metadata": [], "pages": [{"id": "page", "name": "Home", "type": "MARKDOWN", "content": "# Hi"}],
        "plans": [{"id": format!("{name}-free"), "name": "Free", "definitionVersion": "V4", "mode": "STANDARD",
            "security": {"type": "KEY_LESS", "configuration": {}}, "status": "PUBLISHED", "validation": "AUTO"}],
    })
}

fn flow(greeting: &str) -> Value {
    json!({
        "name": "greet", "enabled": true,
        "selectors": [{"type": "HTTP", "path": "/", "pathOperator": "STARTS_WITH"}],
        "response": [{"policy": "transform-headers", "configuration": {
            "addHeaders": [{"name": "X-Version", "value": greeting}]}}],
    })
}

/// Waits until an edge serves this version, or no longer serves the API.
fn await_version(system: &System, path: &str, version: Option<&str>) -> anyhow::Result<()> {
    eventually(&format!("version {version:?}"), TEST_TIMEOUT, || {
        let response = http::get(system.edge(0)?, path)?;
        Ok(
            response.header("x-version") == version
                && (response.status == 200) == version.is_some(),
        )
    })
}

#[test]
fn an_export_is_imported_changed_deployed_and_rolled_back() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--no-sample"])?;
    let rest = Rest::admin(&system)?;
    let upstream = Upstream::start("shop")?;
    let document = export("Shop", "/shop", upstream.address());

    let api = rest
        .post("/apis/_import/definition", &document)?
        .json(201)?;
    assert_eq!(
        (&api["id"], &api["state"]),
        (&json!("Shop-id"), &json!("STOPPED"))
    );
    assert_eq!(api["deploymentState"], "NEED_REDEPLOY");
    assert_eq!(api["madeUpMember"]["kept"], true);
    assert_eq!(system.json(&["get", "api", "Shop"])?["state"], "STOPPED");
    let again = rest.post("/apis/_import/definition", &document)?;
    assert_eq!(again.code(409)?, "API_EXISTS");
    let first = rest.deploy("Shop-id", "one")?;
    assert_eq!(rest.post("/apis/Shop-id/_start", &json!({}))?.status, 204);
    await_version(&system, "/shop", Some("first"))?;

    let mut changed = rest.get("/apis/Shop-id")?.json(200)?;
    changed["flows"] = json!([flow("second")]);
    let updated = rest
        .json("PUT", "/apis/Shop-id", &[], &changed)?
        .json(200)?;
    assert_eq!(updated["deploymentState"], "NEED_REDEPLOY");
    rest.deploy("Shop-id", "two")?;
    await_version(&system, "/shop", Some("second"))?;
    let history = system.json(&["history", "Shop"])?;
    let labels = (&history[0]["label"], &history[1]["label"]);
    assert_eq!(labels, (&json!("two"), &json!("one")));
    let events = rest.get("/apis/Shop-id/events?types=PUBLISH_API&perPage=1&page=2")?;
    let events = events.json(200)?;
    assert_eq!(events["pagination"]["totalCount"], 2);
    assert_eq!(events["data"][0]["id"], first["id"]);
    assert_eq!(events["data"][0]["properties"]["DEPLOYMENT_LABEL"], "one");

    // A rollback restores the draft only; edges change with the next deployment.
    let event = json!({"eventId": first["id"]});
    assert_eq!(rest.post("/apis/Shop-id/_rollback", &event)?.status, 204);
    let restored = rest.get("/apis/Shop-id")?.json(200)?;
    assert_eq!(restored["flows"], json!([flow("first")]));
    let response = http::get(system.edge(0)?, "/shop")?;
    assert_eq!(response.header("x-version"), Some("second"));
    rest.deploy("Shop-id", "three")?;
    await_version(&system, "/shop", Some("first"))?;

    let path = format!("{BASE}/apis/Shop-id");
    assert_eq!(
        rest.send("DELETE", &path, &[], None)?.code(409)?,
        "API_STARTED"
    );
    assert_eq!(rest.post("/apis/Shop-id/_stop", &json!({}))?.status, 204);
    await_version(&system, "/shop", None)?;
    let path = format!("{path}?closePlans=true");
    assert_eq!(rest.send("DELETE", &path, &[], None)?.status, 204);
    assert_eq!(rest.get("/apis/Shop-id")?.code(404)?, "NOT_FOUND");
    Ok(())
}

#[test]
fn a_copy_and_an_openapi_document_become_apis_that_edges_serve() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--no-sample"])?;
    let rest = Rest::admin(&system)?;
    let upstream = Upstream::start("shop")?;
    let start = |api: &Value| -> anyhow::Result<()> {
        let started = rest.post(&format!("/apis/{}/_start", text(&api["id"])), &json!({}))?;
        ensure!(started.status == 204, "{started:?}");
        Ok(())
    };

    let mut original = export("Shop", "/shop", upstream.address());
    let version = json!({"key": "version", "value": "first", "encryptable": true});
    original["api"]["properties"] = json!([version]);
    original["api"]["flows"] = json!([flow("{#api.properties['version']}")]);
    rest.post("/apis/_import/definition", &original)?
        .json(201)?;
    let nowhere = rest.post("/apis/Shop-id/_duplicate", &json!({"version": "2.0"}))?;
    assert_eq!(nowhere.json(400)?["details"][0]["location"], "contextPath");
    let options = json!({"version": "2.0", "contextPath": "/copy", "filteredFields": ["PAGES"]});
    let copy = rest.post("/apis/Shop-id/_duplicate", &options)?.json(200)?;
    assert_eq!(
        (&copy["name"], &copy["state"]),
        (&json!("Shop 2.0"), &json!("STOPPED"))
    );
    // The copy includes the plan, and can read the encrypted property.
    start(&copy)?;
    await_version(&system, "/copy", Some("first"))?;

    let mut document = json!({
        "openapi": "3.1.0", "info": {"title": "Pets", "version": "1"},
        "paths": {"/cats": {"get": {"responses": {"200": {"description": "All"}}}}},
    });
    let import = |document: &Value| {
        let options = json!({"payload": document.to_string(), "withOASValidationPolicy": true});
        rest.post("/apis/_import/swagger", &options)
    };
    let rejected = import(&document)?.json(400)?;
    assert_eq!(rejected["details"][0]["location"], "servers");
    document["servers"] = json!([{"url": format!("http://{}", upstream.address())}]);
    let pets = import(&document)?.json(201)?;
    assert_eq!(pets["state"], "STOPPED");
    let plan = json!({"name": "Free", "security": {"type": "KEY_LESS"}});
    rest.post("/apis/Pets/plans", &plan)?.json(201)?;
    rest.post("/apis/Pets/plans/Free/_publish", &json!({}))?
        .json(200)?;
    start(&pets)?;
    eventually("described paths alone", TEST_TIMEOUT, || {
        let status = |path| anyhow::Ok(http::get(system.edge(0)?, path)?.status);
        Ok((status("/pets/cats")?, status("/pets/dogs")?) == (200, 400))
    })
}

#[test]
fn put_round_trips_and_detects_conflicts() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &[])?;
    let rest = Rest::admin(&system)?;
    let shown = rest.get("/apis/Echo")?;
    let etag = format!("If-Match: {}", shown.header("etag").context("an etag")?);
    let mut api = shown.json(200)?;
    // Repeating the request changes nothing, and the plans remain.
    let same = rest.json("PUT", "/apis/Echo", &[&etag], &api)?.json(200)?;
    assert_eq!(
        (&same["deploymentState"], &same["state"]),
        (&json!("DEPLOYED"), &json!("STARTED"))
    );
    assert_eq!(same["updatedAt"], api["updatedAt"]);
    let plans = rest.get("/apis/Echo/plans")?.json(200)?;
    assert_eq!(plans["pagination"]["totalCount"], 2);

    api["description"] = json!("mine");
    rest.json("PUT", "/apis/Echo", &[&etag], &api)?.json(200)?;
    api["description"] = json!("late");
    let late = rest.json("PUT", "/apis/Echo", &[&etag], &api)?;
    assert_eq!(late.code(412)?, "ETAG_CONFLICT");
    let changes = &late.json(412)?["parameters"]["changes"];
    assert!(
        changes
            .as_str()
            .is_some_and(|text| text.contains("description")),
        "{changes}"
    );

    let exported = rest.get("/apis/Echo/_export/definition")?;
    let disposition = exported.header("content-disposition");
    assert!(disposition.is_some_and(|value| value.starts_with("attachment; filename=\"echo-")));
    assert_eq!(
        exported.json(200)?["plans"].as_array().map(Vec::len),
        Some(2)
    );
    let short = rest.get("/apis/Echo/_export/definition?excludeAdditionalData=plans,pages")?;
    assert!(short.json(200)?.get("plans").is_none());
    let manifest = rest.get("/apis/Echo/_export/crd")?;
    assert!(
        manifest.text.contains("kind: ApiV4Definition"),
        "{manifest:?}"
    );
    Ok(())
}

/// Creates an API with two API key plans, of which Gold needs manual validation, and an
/// application.
pub(super) fn start_keyed(rest: &Rest<'_>, upstream: &Upstream) -> anyhow::Result<()> {
    let definition = export("Keyed", "/keyed", upstream.address())["api"].clone();
    rest.post("/apis", &definition)?.json(201)?;
    for (name, validation) in [("Silver", "AUTO"), ("Gold", "MANUAL")] {
        let plan = json!({"name": name, "security": {"type": "API_KEY"}, "validation": validation});
        let plan = rest.post("/apis/Keyed/plans", &plan)?.json(201)?;
        assert_eq!(
            (&plan["status"], &plan["apiId"]),
            (&json!("STAGING"), &json!("Keyed-id"))
        );
        let publish = format!("/apis/Keyed/plans/{}/_publish", text(&plan["id"]));
        assert_eq!(
            rest.post(&publish, &json!({}))?.json(200)?["status"],
            "PUBLISHED"
        );
    }
    assert_eq!(rest.post("/apis/Keyed/_start", &json!({}))?.status, 204);
    let shop = json!({"name": "shop", "settings": {"app": {"clientId": "shop-client"}}});
    let shop = rest.post("/applications", &shop)?.json(201)?;
    assert_eq!(shop["settings"]["app"]["clientId"], "shop-client");
    Ok(())
}

pub(super) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

/// Waits until an edge responds to a key with this status.
pub(super) fn await_key(system: &System, key: &str, status: u16) -> anyhow::Result<()> {
    eventually(&format!("{status} for {key}"), TEST_TIMEOUT, || {
        let headers = [("X-Gravitee-Api-Key", key)];
        Ok(http::get_with(system.edge(0)?, "/keyed", &headers)?.status == status)
    })
}

#[test]
fn plans_are_edited_one_by_one() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--no-sample"])?;
    let rest = Rest::admin(&system)?;
    let upstream = Upstream::start("keyed")?;
    start_keyed(&rest, &upstream)?;

    // A plan's security cannot change, since key holders would be locked out.
    let other = json!({"name": "Silver", "security": {"type": "MTLS"}});
    let other = rest.json("PUT", "/apis/Keyed/plans/Silver", &[], &other)?;
    assert_eq!(other.json(400)?["details"][0]["location"], "security.type");
    let described = json!({"name": "Silver", "description": "For shops"});
    let described = rest
        .json("PUT", "/apis/Keyed/plans/Silver", &[], &described)?
        .json(200)?;
    assert_eq!(described["description"], "For shops");
    let kept = (&described["status"], &described["security"]["type"]);
    assert_eq!(kept, (&json!("PUBLISHED"), &json!("API_KEY")));

    let silver = format!("{BASE}/apis/Keyed/plans/Silver");
    assert_eq!(
        rest.send("DELETE", &silver, &[], None)?.code(409)?,
        "PLAN_STATE"
    );
    let closed = rest.post("/apis/Keyed/plans/Silver/_close", &json!({}))?;
    assert_eq!(closed.json(200)?["status"], "CLOSED");
    assert_eq!(rest.send("DELETE", &silver, &[], None)?.status, 204);
    let left =
        rest.get("/apis/Keyed/plans?statuses=STAGING,PUBLISHED,CLOSED&securities=API_KEY")?;
    assert_eq!(left.json(200)?["data"][0]["name"], "Gold");
    // Clients encode an empty list as an empty string, which must not filter anything out.
    let unfiltered = rest.get("/apis/Keyed/plans?statuses=&securities=")?;
    assert_eq!(unfiltered.json(200)?["data"][0]["name"], "Gold");
    let blank = rest.get("/apis/Keyed/plans?statuses=,")?.json(400)?;
    assert_eq!(blank["details"][0]["location"], "statuses[0]");
    let plans = system.json(&["get", "api", "Keyed"])?;
    assert_eq!(plans["plans"].as_array().map(Vec::len), Some(1), "{plans}");
    Ok(())
}

#[test]
fn keys_work_until_expired_or_revoked() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--no-sample"])?;
    let rest = Rest::admin(&system)?;
    let upstream = Upstream::start("keyed")?;
    start_keyed(&rest, &upstream)?;
    let wanted = json!({"applicationId": "shop", "planId": "Silver", "customApiKey": "my-own-key"});
    let made = rest.post("/apis/Keyed/subscriptions", &wanted)?.json(201)?;
    assert_eq!(
        (&made["status"], &made["apiKey"]["key"]),
        (&json!("ACCEPTED"), &json!("my-own-key"))
    );
    await_key(&system, "my-own-key", 200)?;

    let keys = format!("/apis/Keyed/subscriptions/{}/api-keys", text(&made["id"]));
    let renewed = rest
        .post(&format!("{keys}/_renew"), &json!({}))?
        .json(200)?;
    let new_key = text(&renewed["key"]);
    await_key(&system, new_key, 200)?;
    let listed = rest.get(&keys)?.json(200)?;
    assert_eq!(listed["pagination"]["totalCount"], 2);
    let is_secret = |key: &Value| key.get("key").is_none();
    assert!(
        listed["data"]
            .as_array()
            .is_some_and(|keys| keys.iter().all(is_secret))
    );

    let old = format!("{keys}/{}", text(&made["apiKey"]["id"]));
    let past = json!({"expireAt": "2020-01-01T00:00:00Z"});
    rest.json("PUT", &old, &[], &past)?.json(200)?;
    await_key(&system, "my-own-key", 401)?;
    await_key(&system, new_key, 200)?;
    let revoke = format!("{keys}/{}/_revoke", text(&renewed["id"]));
    assert_eq!(rest.post(&revoke, &json!({}))?.json(200)?["revoked"], true);
    await_key(&system, new_key, 401)
}

#[test]
fn subscription_lifecycle() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--no-sample"])?;
    let rest = Rest::admin(&system)?;
    let upstream = Upstream::start("keyed")?;
    start_keyed(&rest, &upstream)?;
    let subscribe = |plan: &str| {
        let wanted = json!({"applicationId": "shop", "planId": plan});
        rest.post("/apis/Keyed/subscriptions", &wanted)?.json(201)
    };
    let first = subscribe("Silver")?;
    let path = format!("/apis/Keyed/subscriptions/{}", text(&first["id"]));
    let key = text(&first["apiKey"]["key"]);
    let moved = rest.post(&format!("{path}/_transfer"), &json!({"planId": "Gold"}))?;
    assert_eq!(moved.json(200)?["plan"]["name"], "Gold");
    for (step, expected, code) in [("_pause", "PAUSED", 401), ("_resume", "ACCEPTED", 200)] {
        let stepped = rest
            .post(&format!("{path}/{step}"), &json!({}))?
            .json(200)?;
        assert_eq!(stepped["status"], expected);
        await_key(&system, key, code)?;
    }
    let closed = rest.post(&format!("{path}/_close"), &json!({}))?;
    assert_eq!(closed.json(200)?["status"], "CLOSED");

    // REST API callers may accept subscriptions, so theirs are accepted immediately.
    let second = subscribe("Gold")?;
    assert_eq!(second["status"], "ACCEPTED");
    await_key(&system, text(&second["apiKey"]["key"]), 200)?;
    let path = format!("/apis/Keyed/subscriptions/{}", text(&second["id"]));
    let closed = rest.post(&format!("{path}/_close"), &json!({}))?;
    assert_eq!(closed.json(200)?["status"], "CLOSED");
    let wish = "subscription create --api Keyed --plan Gold --app shop";
    let third = system.json(&wish.split(' ').collect::<Vec<_>>())?;
    assert_eq!(
        (&third["status"], third.get("apiKey")),
        (&json!("PENDING"), None)
    );
    let accept = format!("/apis/Keyed/subscriptions/{}/_accept", text(&third["id"]));
    let terms = json!({"customApiKey": "the-owners-choice", "endingAt": "2099-01-01T00:00:00Z"});
    let accepted = rest.post(&accept, &terms)?.json(200)?;
    assert_eq!(accepted["endingAt"], "2099-01-01T00:00:00Z");
    await_key(&system, "the-owners-choice", 200)?;
    let found = "/apis/Keyed/subscriptions?statuses=ACCEPTED&apiKey=the-owners-choice";
    assert_eq!(rest.get(found)?.json(200)?["data"][0]["id"], third["id"]);
    let others = rest
        .get("/apis/Keyed/subscriptions?apiKey=nobodys-key")?
        .json(200)?;
    assert_eq!(others["pagination"]["totalCount"], 0);
    let all = system.json(&["subscription", "list", "--api", "Keyed"])?;
    assert_eq!(all.as_array().map(Vec::len), Some(3));
    Ok(())
}

#[test]
fn a_caller_has_the_rights_of_its_token() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &[])?;
    let admin = Rest::admin(&system)?;
    let anonymous = Rest {
        system: &system,
        credentials: Vec::new(),
    };
    let rejected = anonymous.get("/apis")?;
    assert_eq!(rejected.code(401)?, "TOKEN_MISSING");
    assert!(
        rejected
            .header("www-authenticate")
            .is_some_and(|value| value.contains("Basic"))
    );
    assert_eq!(
        Rest::with_token(&system, "made-up")
            .get("/apis")?
            .code(401)?,
        "TOKEN_INVALID"
    );

    let token = system.json(&["token", "create", "reader", "--role", "viewer"])?;
    let token = token["secret"].as_str().context("a token")?;
    let viewer = Rest::with_token(&system, token);
    assert_eq!(viewer.get("/apis/Echo")?.json(200)?["name"], "Echo");
    assert_eq!(
        viewer.post("/apis/Echo/_stop", &json!({}))?.code(403)?,
        "ROLE_INSUFFICIENT"
    );
    // Tools that support only basic authentication send the token as the password.
    let password = ["--user".to_owned(), format!("reader:{token}")].to_vec();
    let basic = Rest {
        system: &system,
        credentials: password,
    };
    assert_eq!(basic.get("/apis/Echo")?.json(200)?["name"], "Echo");

    let document = anonymous
        .send("GET", "/openapi.json", &[], None)?
        .json(200)?;
    assert_eq!(document["openapi"], "3.1.0");
    let other = "/management/v2/organizations/DEFAULT/environments/DEFAULT/apis";
    assert_eq!(
        admin.send("GET", other, &[], None)?.json(200)?["pagination"]["totalCount"],
        2
    );
    let other = other.replace("organizations/DEFAULT", "organizations/OTHER");
    assert_eq!(
        admin.send("GET", &other, &[], None)?.code(404)?,
        "NOT_FOUND"
    );
    Ok(())
}

#[test]
#[expect(clippy::too_many_lines, reason = "one story")]
fn a_request_is_checked_bounded_and_done_once() -> anyhow::Result<()> {
    let allowed = ("TIDEGATE_REST_ORIGINS", "https://console.example.com");
    let system = System::start_with(&TIDEGATE, &["--no-sample"], &[allowed])?;
    let rest = Rest::admin(&system)?;

    let shop = json!({"name": "shop"});
    let once = ["Idempotency-Key: one"];
    let first = rest
        .json("POST", "/applications", &once, &shop)?
        .json(201)?;
    let again = rest
        .json("POST", "/applications", &once, &shop)?
        .json(201)?;
    assert_eq!(first, again);
    let reused = rest.json("POST", "/applications", &once, &json!({"name": "other"}))?;
    assert_eq!(reused.code(409)?, "IDEMPOTENCY_KEY_REUSED");
    assert_eq!(
        rest.get("/applications")?.json(200)?["pagination"]["totalCount"],
        1
    );

    let wrong = json!({"name": "", "apiVersion": "1", "type": "SOAP", "listeners": [], "endpointGroups": []});
    let problem = rest.post("/apis", &wrong)?.json(400)?;
    let places = problem["details"].as_array().cloned().unwrap_or_default();
    let places: Vec<&str> = places
        .iter()
        .filter_map(|one| one["location"].as_str())
        .collect();
    assert!(
        places.contains(&"name") && places.contains(&"type"),
        "{problem}"
    );
    assert_eq!(
        rest.get("/apis?page=0")?.json(400)?["details"][0]["location"],
        "page"
    );
    let conditional = rest.json("POST", "/applications", &["If-Match: \"1\""], &shop)?;
    assert_eq!(conditional.code(400)?, "INVALID");

    let form = rest.send(
        "POST",
        &format!("{BASE}/applications"),
        &[],
        Some(b"name=shop"),
    )?;
    assert_eq!(form.code(415)?, "MEDIA_TYPE");
    let large = vec![b' '; 5 * 1024 * 1024];
    let json_type = ["Content-Type: application/json"];
    let large = rest.send("POST", &format!("{BASE}/apis"), &json_type, Some(&large))?;
    assert_eq!(large.code(413)?, "TOO_LARGE");
    // A client that is still sending an unneeded body receives the response.
    let unwanted = vec![b'x'; 1024 * 1024];
    let patched = rest.send(
        "PATCH",
        &format!("{BASE}/applications"),
        &[],
        Some(&unwanted),
    )?;
    assert_eq!(patched.code(405)?, "METHOD_NOT_ALLOWED");
    assert!(
        patched
            .header("allow")
            .is_some_and(|allow| allow.contains("POST")),
        "{patched:?}"
    );
    let nothing = rest.send("POST", &format!("{BASE}/nothing"), &[], Some(&unwanted))?;
    assert_eq!(nothing.code(404)?, "PATH_UNKNOWN");

    let origin = |origin: &str| -> anyhow::Result<Option<String>> {
        let header = format!("Origin: {origin}");
        let response = rest.send("GET", &format!("{BASE}/apis"), &[&header], None)?;
        Ok(response
            .header("access-control-allow-origin")
            .map(str::to_owned))
    };
    assert_eq!(origin(allowed.1)?.as_deref(), Some(allowed.1));
    assert_eq!(origin("https://elsewhere.example.com")?, None);
    Ok(())
}

#[test]
fn queries_have_no_side_effects() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &[])?;
    let rest = Rest::admin(&system)?;
    let paths = |path: &str| json!({"paths": [{"path": path}]});
    assert_eq!(
        rest.post("/apis/_verify/paths", &paths("/new"))?
            .json(200)?,
        json!({"ok": true})
    );
    let taken = rest
        .post("/apis/_verify/paths", &paths("/echo/below"))?
        .json(200)?;
    assert_eq!(taken["ok"], false);
    assert!(
        taken["reason"]
            .as_str()
            .is_some_and(|reason| reason.contains("Echo")),
        "{taken}"
    );
    let own = json!({"apiId": "Echo", "paths": [{"path": "/echo"}]});
    assert_eq!(
        rest.post("/apis/_verify/paths", &own)?.json(200)?["ok"],
        true
    );
    let hosts = json!({"hosts": ["db.example.com"]});
    assert_eq!(
        rest.post("/apis/_verify/hosts", &hosts)?.json(200)?,
        json!({"ok": true})
    );
    assert_eq!(
        rest.post("/apis/Echo/deployments/_verify", &json!({}))?
            .json(200)?["ok"],
        true
    );
    let found = rest
        .post("/apis/_search?sortBy=-name", &json!({"query": "/ECHO"}))?
        .json(200)?;
    assert_eq!(
        (
            &found["pagination"]["totalCount"],
            &found["data"][0]["name"]
        ),
        (&json!(1), &json!("Echo"))
    );
    assert_eq!(
        system.json(&["get", "apis"])?.as_array().map(Vec::len),
        Some(2)
    );
    Ok(())
}
