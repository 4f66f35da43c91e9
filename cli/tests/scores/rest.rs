//! Gravitee's routes.

use serde_json::json;

use super::inputs::{HTTPS_ONLY, OPENAPI};
use crate::{rest::client::Rest, users::caller::start};

#[test]
fn an_imported_api_is_scored_with_uploaded_rulesets() -> anyhow::Result<()> {
    let system = start()?;
    let rest = Rest::admin(&system)?;
    assert_eq!(
        rest.get("/scoring/overview")?.json(200)?,
        json!({"id": "DEFAULT", "pending": 0})
    );
    let import = json!({"payload": OPENAPI, "withDocumentation": true});
    let api = rest.post("/apis/_import/swagger", &import)?.json(201)?;
    let large = format!("{}#{}", OPENAPI.replace("hop", "pare"), "x".repeat(4 << 20));
    let spare = rest
        .post(
            "/apis/_import/swagger",
            &json!({"payload": large, "withDocumentation": true}),
        )?
        .json(201)?;
    assert!(
        api.get("notice").is_none() && spare["notice"].to_string().contains("not kept"),
        "{spare}"
    );

    let ruleset = json!({"name": "TLS", "description": "Servers", "format": "OPENAPI", "payload": HTTPS_ONLY});
    let created = rest.post("/scoring/rulesets", &ruleset)?.json(201)?;
    assert_eq!(
        rest.post("/scoring/rulesets", &ruleset)?.code(409)?,
        "NAME_TAKEN"
    );
    let path = format!(
        "/scoring/rulesets/{}",
        created["id"].as_str().unwrap_or_default()
    );
    rest.json("PUT", &path, &[], &json!({"name": "Transport"}))?
        .json(200)?;
    let listed = &rest.get("/scoring/rulesets")?.json(200)?["data"][0];
    assert_eq!(
        [&listed["name"], &listed["format"], &listed["payload"]],
        ["Transport", "OPENAPI", HTTPS_ONLY]
    );

    assert_eq!(
        rest.post("/apis/Shop/scoring/_evaluate", &json!({}))?
            .json(202)?["status"],
        "SUCCESS"
    );
    let report = rest.get("/apis/Shop/scoring")?.json(200)?;
    // The definition has no plan: 0.95. The page has one error: 0.90.
    assert_eq!(
        report["summary"],
        json!({"score": 0.92, "all": 2, "errors": 1, "warnings": 1, "infos": 0, "hints": 0})
    );
    let [definition, page] = [0, 1].map(|index| &report["assets"][index]);
    assert_eq!(
        [&definition["type"], &page["type"]],
        ["GRAVITEE_DEFINITION", "SWAGGER"]
    );
    let finding = &page["diagnostics"][0];
    assert_eq!(
        [&finding["severity"], &finding["rule"], &finding["path"]],
        ["ERROR", "https-only", "servers.0.url"]
    );
    let apis = rest.get("/scoring/apis?page=2&perPage=1")?.json(200)?;
    assert_eq!(
        (&apis["data"][0]["id"], &apis["data"][0]["score"]),
        (&api["id"], &json!(0.92))
    );
    let overview = rest.get("/scoring/overview")?.json(200)?;
    assert_eq!(
        (&overview["score"], &overview["warnings"]),
        (&json!(0.94), &json!(2))
    );

    let function = json!({"name": "owner.js", "payload": "export default () => []"});
    rest.post("/scoring/functions", &function)?.json(201)?;
    assert_eq!(
        rest.get("/scoring/functions")?.json(200)?["data"][0]["payload"],
        function["payload"]
    );
    for path in [path.as_str(), "/scoring/functions/owner.js"] {
        assert_eq!(rest.json("DELETE", path, &[], &json!({}))?.status, 204);
        assert_eq!(
            rest.json("DELETE", path, &[], &json!({}))?.code(404)?,
            "NOT_FOUND"
        );
    }
    Ok(())
}
