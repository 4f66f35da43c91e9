//! Gravitee's routes.

use serde_json::json;

use super::inputs::{HTTPS_ONLY, OPENAPI, page};
use crate::{
    rest::client::Rest,
    users::caller::{Caller, start},
};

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
    assert_eq!(api.get("notice"), None);
    let spare = json!({"payload": OPENAPI.replace("hop", "pare")});
    rest.post("/apis/_import/swagger", &spare)?.json(201)?;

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
    assert_eq!(rest.json("DELETE", &path, &[], &json!({}))?.status, 204);
    assert_eq!(rest.get(&path)?.code(404)?, "NOT_FOUND");
    Ok(())
}

#[test]
fn functions_are_stored_replaced_and_deleted() -> anyhow::Result<()> {
    let system = start()?;
    let rest = Rest::admin(&system)?;
    for payload in ["export default () => []", "module.exports = () => []"] {
        rest.post(
            "/scoring/functions",
            &json!({"name": "owner.js", "payload": payload}),
        )?
        .json(201)?;
        assert_eq!(
            rest.get("/scoring/functions")?.json(200)?["data"][0]["payload"],
            payload
        );
    }
    let delete = || rest.json("DELETE", "/scoring/functions/owner.js", &[], &json!({}));
    assert_eq!((delete()?.status, delete()?.status), (204, 404));
    Ok(())
}

#[test]
fn an_import_has_a_notice_if_its_document_is_too_large_for_a_page() -> anyhow::Result<()> {
    let system = start()?;
    let payload = format!("{OPENAPI}#{}", "x".repeat(4 << 20));
    let import = json!({"payload": payload, "withDocumentation": true});
    let api = Rest::admin(&system)?
        .post("/apis/_import/swagger", &import)?
        .json(201)?;
    assert!(api["notice"].to_string().contains("not kept"), "{api}");
    Ok(())
}

#[test]
fn an_import_fails_if_another_api_has_the_name_of_its_page() -> anyhow::Result<()> {
    let system = start()?;
    let (rest, admin) = (Rest::admin(&system)?, Caller::admin(&system)?);
    let import = json!({"payload": OPENAPI.replace("hop", "pare"), "withDocumentation": null});
    rest.post("/apis/_import/swagger", &import)?.json(201)?;
    admin.apply(&page("Shop 1 OpenAPI", "Spare", OPENAPI), "")?;
    let import = json!({"payload": OPENAPI, "withDocumentation": true});
    let problem = rest.post("/apis/_import/swagger", &import)?.json(400)?;
    assert!(problem.to_string().contains("another API"), "{problem}");
    let import = json!({"payload": OPENAPI});
    rest.post("/apis/_import/swagger", &import)?.json(201)?;
    assert_eq!(rest.post("/apis/_import/swagger", &import)?.status, 409);
    Ok(())
}
