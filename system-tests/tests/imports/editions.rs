//! Exports and imports in the edition `tidegate/v2`.

use serde_json::json;
use tidegate_testkit::{System, TEST_TIMEOUT, eventually, http, released::latest_programs};

use super::grpc;
use crate::{definitions::TIDEGATE, rest::client::Rest};

const SHOP: &str = r#"
apiVersion: tidegate/v1
kind: Api
metadata: {name: shop}
spec:
  type: proxy
  state: started
  failovr: {enabled: true}
  properties: [{key: token, value: s3cret, encryptable: true}]
  listeners: [{type: http, paths: [{path: /shop}], entrypoints: [{type: http-proxy}]}]
  endpointGroups: [{name: g, type: http-proxy, endpoints: [{name: e, type: http-proxy, configuration: {target: "http://UPSTREAM"}}]}]
  plans: [{name: Keyed, status: published, security: {type: api-key}}]
  flows:
    - request:
        - {policy: quota, configuration: {mode: local, quota: {limit: 2, periodTime: 12, periodTimeUnit: MONTHS}}}
        - {policy: transform-headers, configuration: {addHeaders: [{name: X-Token, value: "{#api.properties['token']}"}]}}
"#;
const GUARDED: &str = r#"
apiVersion: tidegate/v2
kind: Api
metadata: {name: guarded}
spec:
  path: /guarded
  target: http://guarded.test
  plans: [{name: Open, security: key-less}]
  request:
    - {policy: policy-interrupt, condition: "{#request.headers['X-Role'][0] != 'staff'}", configuration: {statusCode: 403}}
"#;
const PETS: &str = "openapi: 3.0.3\ninfo: {title: Pets, version: '1'}\nservers: [{url: 'http://pets.test'}]\npaths: {}\n";
const KEY: &str = "my-own-key-123";

#[test]
fn a_converted_api_keeps_its_subscriptions_secrets_and_counters() -> anyhow::Result<()> {
    let system = System::start(&TIDEGATE, &["--no-sample"])?;
    let shop = SHOP.replace("UPSTREAM", &system.upstream()?.to_string());
    system.deploy("shop.yaml", &shop)?;
    system.ok(&["app", "create", "web"])?;
    let subscribe =
        format!("subscription create --api shop --plan Keyed --app web --api-key {KEY}");
    system.ok(&subscribe.split(' ').collect::<Vec<_>>())?;
    // An edge that has this deployment has the earlier subscription too.
    system.deploy("shop.yaml", &shop.replace("X-Token", "X-Secret"))?;
    let edge = system.edge(0)?;
    let call = || http::get_with(edge, "/shop", &[("X-Gravitee-Api-Key", KEY)]);
    assert_eq!(call()?.status, 200);

    let export = system.run(&["export", "shop", "--format", "v2"])?;
    assert!(
        export.code == 0 && export.stderr.contains("failovr left out"),
        "{export:?}"
    );
    assert!(
        export.stdout.starts_with("apiVersion: tidegate/v2") && !export.stdout.contains("s3cret")
    );
    system.deploy("converted.yaml", &export.stdout)?;
    assert!(String::from_utf8(call()?.body)?.contains("s3cret"));
    assert_eq!(call()?.status, 429);

    assert_commands_use_v2(&system)?;
    assert_calls_import_in_v2(&system)?;

    let folder = system.data_dir().join("converted").display().to_string();
    system.ok(&["export", "--all", &folder])?;
    let file = std::fs::read_to_string(format!("{folder}/apis/shop.yaml"))?;
    assert!(file.starts_with("apiVersion: tidegate/v2"), "{file}");
    system.ok(&["apply", "-f", &folder])?;
    system.ok(&["diff", "-f", &folder, "--exit-code"])?;

    let unknown = shop.replace("policy: quota", "policy: home-made");
    assert_rejected_api_stays_usable(&system, &unknown)
}

/// Returns the fields of an API as they are stored, with the defaults that were written into them.
fn stored(system: &System, name: &str) -> anyhow::Result<String> {
    system.ok(&["export", name, "--format", "tidegate"])
}

fn edit(system: &System, arguments: &[&str], script: &str) -> anyhow::Result<()> {
    let mut command = system.command(&[&["edit"][..], arguments].concat());
    let edited = command
        .env("VISUAL", format!("sed -i '{script}'"))
        .output()?;
    assert!(edited.status.success(), "{edited:?}");
    Ok(())
}

fn assert_commands_use_v2(system: &System) -> anyhow::Result<()> {
    let pets = system.write("pets.yaml", PETS)?;
    system.ok(&["import", &pets])?;
    let without_servers = system.write("newer.yaml", &PETS.replace("servers:", "x-servers:"))?;
    let update = ["import", &without_servers, "--update", "Pets"];
    system.ok(&[&update[..], &["--edition", "v2"]].concat())?;
    assert!(stored(system, "Pets")?.contains("maxConcurrentConnections: 1024"));

    let failover = r"s/^spec:$/&\n  failover: {enabled: true}/";
    edit(system, &["Pets"], failover)?;
    assert!(stored(system, "Pets")?.contains("idempotentOnly: true"));
    edit(system, &["Pets", "--edition", "v2"], "s/pets.test/a.test/")?;
    let export = system.ok(&["export", "Pets"])?;
    assert!(
        export.starts_with("apiVersion: tidegate/v2") && export.contains("a.test"),
        "{export}"
    );
    Ok(())
}

fn assert_rejected_api_stays_usable(system: &System, manifest: &str) -> anyhow::Result<()> {
    system.ok(&["apply", "-f", &system.write("unknown.yaml", manifest)?])?;
    edit(system, &["shop"], "s/X-Token/X-Edited/")?;
    let export = system.run(&["export", "shop"])?;
    assert!(
        export.code == 0 && export.stderr.contains("written as tidegate/v1"),
        "{export:?}"
    );
    for part in ["failovr", "home-made", "X-Edited"] {
        assert!(export.stdout.contains(part), "{part}: {export:?}");
    }
    system.ok(&["apply", "-f", &system.write("again.yaml", &export.stdout)?])?;

    let export = system.run(&["export", "shop", "--format", "v2"])?;
    assert!(
        export.code == 1
            && export.stdout.contains("home-made")
            && export.stderr.contains("home-made"),
        "{export:?}"
    );
    Ok(())
}

fn assert_calls_import_in_v2(system: &System) -> anyhow::Result<()> {
    let (rest, cats) = (Rest::admin(system)?, PETS.replace("Pets", "Cats"));
    rest.post(
        "/apis/_import/swagger",
        &json!({"payload": cats, "edition": "v2"}),
    )?
    .json(400)?;
    rest.post("/apis/_import/description", &json!({"payload": cats}))?
        .json(201)?;
    grpc::import_v2(system, &PETS.replace("Pets", "Dogs"))?;
    for name in ["Cats", "Dogs"] {
        let export = stored(system, name)?;
        assert!(
            export.contains("maxConcurrentConnections: 1024"),
            "{export}"
        );
    }
    Ok(())
}

#[test]
#[ignore = "builds the latest release; run by make chaos"]
fn a_released_node_runs_what_an_upgraded_one_stored_before_the_level_was_raised()
-> anyhow::Result<()> {
    let released = latest_programs()?.join("tidegate").display().to_string();
    let folder = tempfile::tempdir()?;
    let start = |program: &str| System::start_in(program, folder.path(), &["--no-sample"]);
    start(&released)?.stop()?;

    let upgraded = start(&TIDEGATE)?;
    upgraded.deploy("guarded.yaml", GUARDED)?;
    upgraded.stop()?;

    let downgraded = start(&released)?;
    // The condition fails to evaluate, and `tidegate/v1` would skip its step.
    eventually("the stored API to be served", TEST_TIMEOUT, || {
        Ok(http::get(downgraded.edge(0)?, "/guarded")?.status == 500)
    })?;
    downgraded.deploy("guarded.yaml", GUARDED)?;
    Ok(())
}
