//! The minimum score of an environment.

use serde_json::json;
use tidegate_testkit::System;

use super::inputs::{HTTPS_ONLY, OPENAPI, clean, manifest, page, score};
use crate::{definitions::TIDEGATE, users::caller::Caller};

const TOO_LOW: &str = "has a score of 95 %, and environment \"DEFAULT\" deploys only from 96 %";

#[test]
fn no_node_deploys_an_api_below_the_minimum_score() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--nodes", "3", "--edges", "0", "--no-sample"])?;
    let admin = Caller::admin(&system)?;
    let ruleset = manifest("Ruleset", "tls", &json!({"payload": HTTPS_ONLY}));
    let failing = |name: &str| clean(name) + &page(name, name, OPENAPI);
    admin.apply(&(failing("Shop") + &ruleset), "--deploy")?;
    admin.ok("environment update DEFAULT --minimum-score 96")?;

    for node in 0..3 {
        admin.on(node).fails("deploy Shop", TOO_LOW)?;
        assert_eq!(score(&admin.on(node), "Shop")?, 95);
    }
    // The page of the same request counts, and nothing is stored.
    for options in ["--deploy", "--deploy --dry-run"] {
        admin.fails(
            &format!("{} {options}", admin.apply_line(&failing("New"))?),
            TOO_LOW,
        )?;
    }
    admin.fails("get api New", "does not exist")?;
    admin.apply(&failing("New"), "")?;
    admin.fails("start New", TOO_LOW)?;
    admin.apply(
        &(clean("New") + &page("New", "New", &OPENAPI.replace("http:", "https:"))),
        "--deploy",
    )?;
    let stricter = system.write("stricter.yaml", &HTTPS_ONLY.replace("^https:", "^wss:"))?;
    assert_eq!(
        admin.json(&format!("ruleset try tls {stricter}"))?["blocked"],
        1
    );

    admin.ok("rollback Shop --to 1")?;
    admin.ok("stop Shop")?;
    admin.ok("environment update DEFAULT --minimum-score 95")?;
    admin.ok("deploy Shop")?;
    Ok(())
}

#[test]
fn a_change_of_access_passes_below_the_minimum_unless_it_lowers_the_score() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--edges", "0", "--no-sample"])?;
    let admin = Caller::admin(&system)?;
    let shop = |allowed: &[&str], users: &[&str], secret: &str| {
        let users: Vec<_> = users
            .iter()
            .map(|name| json!({"username": name, "password": "secret"}))
            .collect();
        let key = json!({"signature": "HMAC_HS256", "publicKeyResolver": "GIVEN_KEY", "resolverParameter": secret.repeat(32)});
        let spec = json!({
            "type": "proxy", "apiVersion": "1",
            "listeners": [{"type": "http", "paths": [{"path": "/shop"}], "entrypoints": [{"type": "http-proxy"}]}],
            "endpointGroups": [{
                "name": "g", "type": "http-proxy",
                "endpoints": [{"name": "e", "type": "http-proxy", "configuration": {"target": "http://127.0.0.1:9"}}],
            }],
            "resources": [{"name": "users", "type": "auth-provider-inline-resource", "configuration": {"users": users}}],
            "flows": [{"request": [{"policy": "ip-filtering", "configuration": {"whitelistIps": allowed}}]}],
            "plans": [{"name": "Tokens", "status": "published", "security": {"type": "jwt", "configuration": key}}],
        });
        manifest("Api", "Shop", &spec)
    };
    let rules = "rules:
  private-only:
    severity: error
    given: $..whitelistIps[*]
    then: {function: pattern, functionOptions: {match: '^10[.]'}}
";
    let ruleset = json!({"payload": rules, "format": "gravitee-proxy"});
    let running = shop(&["10.0.0.1", "10.0.0.2"], &["bob", "eve"], "a");
    admin.apply(
        &(running + &manifest("Ruleset", "private", &ruleset)),
        "--deploy",
    )?;
    admin.ok("environment update DEFAULT --minimum-score 100")?;
    admin.fails("deploy Shop", "deploys only from 100 %")?;

    for next in [
        shop(&["10.0.0.1"], &["bob", "eve"], "a"),
        shop(&["10.0.0.1"], &["bob"], "a"),
        shop(&["10.0.0.1"], &["bob"], "b"),
    ] {
        admin.apply(&next, "--deploy --allow-breaking")?;
    }
    let opened = admin.apply_line(&shop(&["0.0.0.0/0"], &["bob"], "b"))?;
    admin.fails(
        &format!("{opened} --deploy --allow-breaking"),
        "deploys only from 100 %",
    )
}
