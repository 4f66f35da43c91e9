//! A manifest has the findings of its stored API, whatever its type.

use serde_json::{Value, json};

use super::inputs::{findings, manifest, rules};
use crate::users::caller::{Caller, start};

fn careless(kind: &str, connector: &str, header: &str) -> String {
    let mut configuration = json!({"target": "https://127.0.0.1:9"});
    if kind == "llm-proxy" {
        configuration["models"] = json!([{"name": "m"}]);
    }
    let spec = json!({
        "type": kind, "apiVersion": "1", "description": "Orders",
        "listeners": [{"type": "http", "paths": [{"path": format!("/{kind}")}], "entrypoints": [{"type": connector}]}],
        "endpointGroups": [{
            "name": "g", "type": connector,
            "sharedConfiguration": {"ssl": {"hostnameVerifier": false}, "headers": [{"name": header, "value": "hunter2"}]},
            "endpoints": [{"name": "e", "type": connector, "inheritConfiguration": true, "configuration": configuration}],
        }],
        "plans": [{"name": "Open", "status": "published", "security": {"type": "key-less"}}],
    });
    manifest("Api", kind, &spec)
}

#[test]
fn files_and_stored_apis_of_all_types_have_the_same_findings() -> anyhow::Result<()> {
    let system = start()?;
    let admin = Caller::admin(&system)?;
    let run = |line: &str| {
        admin
            .command(&format!("score {line} --format json"))?
            .output()
            .map_err(anyhow::Error::from)
    };
    let mut all = String::new();
    for (kind, connector, header) in [
        ("proxy", "http-proxy", "Authorization"),
        ("proxy", "http-proxy", "X-Api-Key"),
        ("llm-proxy", "llm-proxy", "Authorization"),
        ("mcp-proxy", "mcp-proxy", "Authorization"),
    ] {
        let text = careless(kind, connector, header);
        admin.apply(&text, "")?;
        let expected = [
            "keyless-plan-limit",
            "no-clear-text-secret",
            "verify-host-name",
        ];
        assert_eq!(rules(&admin, kind)?, expected, "{kind}");
        let file = system.write("api.yaml", &text)?;
        let codes = |found: Vec<Value>| {
            found
                .iter()
                .map(|one| one["code"].clone())
                .collect::<Vec<_>>()
        };
        assert_eq!(
            codes(serde_json::from_slice(&run(&file)?.stdout)?),
            codes(findings(&admin, kind)?)
        );
        for line in [file, format!("--api {kind}")] {
            assert_eq!(
                run(&line)?.status.code(),
                Some(1),
                "{kind} {header}: {line}"
            );
        }
        all += &text;
    }
    let output = run(&system.write("all.yaml", &all)?)?;
    let found: Vec<Value> = serde_json::from_slice(&output.stdout)?;
    assert_eq!((output.status.code(), found.len()), (Some(1), 12));
    assert_eq!(
        found[11]["path"],
        json!(["spec", "plans", "0", "security", "type"])
    );
    assert_eq!(found[11]["range"]["start"]["line"], 19);
    Ok(())
}

#[test]
fn the_minimum_score_counts_all_findings_of_an_mcp_api() -> anyhow::Result<()> {
    let system = start()?;
    let admin = Caller::admin(&system)?;
    admin.ok("environment update DEFAULT --minimum-score 100")?;
    admin.apply(&careless("mcp-proxy", "mcp-proxy", "Authorization"), "")?;
    let output = admin.command("deploy mcp-proxy")?.output()?;
    let is_named = String::from_utf8_lossy(&output.stderr).contains("has a score of");
    assert!(!output.status.success() && is_named, "{output:?}");
    Ok(())
}
