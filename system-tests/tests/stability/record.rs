//! Records what a release stores. See `docs/reference/stability.md` for when and how to run it.

use std::{env, fs, process::Command, time::SystemTime};

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tidegate_testkit::{HANG_TIMEOUT, System, TEST_TIMEOUT, callback::Callback, eventually, http};

use super::{
    archive::{
        self, ANALYTICS_OUTPUTS, AUTOMATION_OUTPUTS, BACKUPS, CALLBACK, CREDENTIALS, IMAGE, KEYS,
        MANIFESTS, NOTIFIER_SECRET, OUTPUTS, Outputs, ROOTS,
    },
    level_6, level_8,
    programs::{EU_EDGE, Edge},
    record_level_6, record_level_7,
};
use crate::{media::files::png, rollouts::fixture::shop, users::caller::PASSWORD};

/// Policies respond by themselves, so that no address of an upstream is stored.
const DEFINITIONS: &str = include_str!("definitions.yaml");
const RESOURCES: &str = include_str!("resources.yaml");
/// The cluster stores its node's addresses, so they are outside the ranges from which other tests take ports.
const PLAN: &str = r#"{"cluster_id": "released", "edges": [], "upstream": "127.0.0.1:19750", "control": [
    {"grpc": "127.0.0.1:19751", "raft": "127.0.0.1:19752", "rest": "127.0.0.1:19753", "console": "127.0.0.1:19754"}]}"#;

/// Commands that read the replicated state. After ` / ` come the fields that change while a node runs.
const COMMANDS: &[&str] = &[
    "get apis / health",
    "get applications",
    "get dictionaries",
    "get shared-policy-groups",
    "export Orders --format gravitee",
    "export Stopped --format gravitee",
    "history Orders",
    "history dictionary Regions",
    "plan list --api Orders",
    "subscription list --api Orders",
    "subscription list --api Events / edge leaseEpoch etag updatedAt",
    "get environments",
    "get users",
    "get user-groups",
    "get role API_READER",
    "member list --of ada",
    "member list --api Orders",
    "get page guide",
    "get categories",
    "get portal",
    "get rulesets",
    "media list",
    "get notifiers",
    "get alerts",
    "alert list / detail",
    "alert history",
    "get dashboards",
    "history Shop",
    "rollout status Shop / regions edges",
    "get certificates / renewsAt",
    "member list --of bob",
    "member list --policy-group Banner",
    "member list --api Chat",
    "export Chat --format gravitee",
    "export Till --format gravitee",
    "subscription list --api Till",
    "rollout status Banner --kind shared-policy-group / regions edges",
    "export Guarded --format gravitee",
    "export Stock --format gravitee",
    "export Stream --format gravitee",
    "plan list --api Stock",
    "subscription list --api Guarded",
    "get gateways / state edges problem problems",
    "get routes / state edges problem problems",
    "history Stream",
    "rollout status Stream / regions edges",
    "get role ROUTER",
    "get apis --environment migrated / health",
    "get applications --environment migrated",
    "history Site",
    "history Limit --kind shared-policy-group",
    "plan list --api Site",
    "export Site --format gravitee",
];

#[test]
#[ignore = "writes the archive of a new release"]
fn record_a_release() -> anyhow::Result<()> {
    let program =
        env::var("RELEASE_PROGRAM").context("RELEASE_PROGRAM: the tidegate of the release")?;
    let name = env::var("RELEASE_NAME").context("RELEASE_NAME: its commit")?;
    let _lock = archive::lock()?;
    let folder = tempfile::tempdir()?;
    fs::write(folder.path().join("dev.json"), PLAN)?;
    let callback = Callback::listen(CALLBACK.parse()?, None, level_6::reply)?;
    let system = System::start_in(&program, folder.path(), &["--no-sample"])?;
    store_apis(&system)?;
    store_resources(&system)?;
    // The keys and sealed values above are of the first generation of secrets, and those below of the second.
    run(&system, "cluster rotate secrets")?;
    record_level_6::store(&system)?;
    let eu_edge = Edge::join(&program, &system, EU_EDGE, "eu")?;
    record_level_7::store(&system, &eu_edge)?;
    eu_edge.process.stop()?;
    level_8::store(&system)?;
    send_traffic(&system, &callback)?;
    cause_raft_snapshot(&system)?;
    // RocksDB turns its write-ahead log into tables when it opens, so the archive holds both.
    system.stop()?;
    let system = System::start_in(&program, folder.path(), &["--no-sample"])?;
    run(&system, "app create after-restart")?;
    level_8::store_allowance(&system)?;
    let [later, full] = BACKUPS.map(|name| folder.path().join(name).display().to_string());
    let backup = format!("cluster backup --to {later} --incremental-from {full}");
    write_outputs(&system)?;
    run(&system, &backup)?;
    system.stop()?;
    let mut tar = Command::new("tar");
    tar.current_dir(folder.path());
    // RocksDB's text logs name the paths of the recording machine, and an edge's `endpoints.json` its ports.
    tar.args(["--exclude=LOG*", "--exclude=endpoints.json"]);
    tar.args(["--owner=0", "--group=0", "-czf"]);
    tar.arg(archive::path(&name));
    tar.args([
        "control-1",
        "edge-1",
        EU_EDGE,
        "pki/ca.pem",
        "pki/cluster.key",
    ]);
    tar.args([
        "admin-token",
        "dev.json",
        CREDENTIALS,
        IMAGE,
        ROOTS,
        MANIFESTS,
    ]);
    ensure!(
        tar.args([OUTPUTS, ANALYTICS_OUTPUTS, AUTOMATION_OUTPUTS])
            .args(BACKUPS)
            .status()?
            .success()
    );
    Ok(())
}

pub(super) fn run(system: &System, command: &str) -> anyhow::Result<Value> {
    system.json(&command.split(' ').collect::<Vec<_>>())
}

fn store_apis(system: &System) -> anyhow::Result<()> {
    let run = |command: &str| run(system, command);
    let backup = system.data_dir().join(BACKUPS[1]);
    let subscribe = |app: &str, key: &str| -> anyhow::Result<String> {
        run(&format!("app create {app}"))?;
        let created = run(&format!(
            "subscription create --api Orders --plan Keyed --app {app} --api-key {key}"
        ))?;
        Ok(created["id"].as_str().context("an id")?.to_owned())
    };
    system.deploy("first.yaml", DEFINITIONS)?;
    system.deploy("second.yaml", &DEFINITIONS.replace("first {", "second {"))?;
    run("plan close Free --api Orders")?;
    run("deploy Orders --label closed --wait")?;
    run("stop Stopped")?;
    subscribe("shop", KEYS[0].0)?;
    subscribe("former", KEYS[1].0)?;
    let paused = subscribe("paused", KEYS[2].0)?;
    run(&format!("cluster backup --to {}", backup.display()))?;
    run(&format!("key revoke {}", KEYS[1].0))?;
    run(&format!("subscription pause {paused}"))?;
    subscribe("late", KEYS[3].0)?;
    Ok(())
}

/// Stores what feature level 5 added.
fn store_resources(system: &System) -> anyhow::Result<()> {
    let run = |command: &str| run(system, command);
    let hash = system.ok(&["media", "upload", &png(system, IMAGE, 100)?])?;
    let resources = RESOURCES
        .replace("IMAGE_HASH", &format!("'{}'", hash.trim()))
        .replace("CALLBACK", CALLBACK)
        .replace("NOTIFIER_SECRET", NOTIFIER_SECRET);
    system.deploy("resources.yaml", &resources)?;

    let mut create = system.command(&["user", "create", "ada", "--password-stdin"]);
    let password = fs::File::open(system.write("password", PASSWORD)?)?;
    ensure!(create.stdin(password).status()?.success());
    run("member add ada --group payments")?;
    run("member add ada --api Orders --role API_READER")?;
    let token = run("token create script --user ada")?;
    let webhook = run(&format!(
        "subscription create --api Events --plan Push --app shop --callback-url http://{CALLBACK}/webhook"
    ))?;
    let credentials = json!({"token": token["secret"], "signingSecret": webhook["signingSecret"]});
    system.write(CREDENTIALS, &credentials.to_string())?;

    // No edge is in the first wave, so the rollout pauses until a test resumes it.
    system.deploy("shop.yaml", &shop("", 200, "old"))?;
    let candidate = system.write("shop.yaml", &shop("", 200, "new"))?;
    run(&format!("apply -f {candidate}"))?;
    run("deploy Shop --waves region=canary --soak 1s")?;
    eventually("the rollout to pause", TEST_TIMEOUT, || {
        Ok(run("rollout status Shop")?["state"] == "paused")
    })
}

/// Fills the analytics files, and makes the alert fire.
fn send_traffic(system: &System, callback: &Callback) -> anyhow::Result<()> {
    for (key, status) in KEYS {
        let response = http::get_with(system.edge(0)?, "/orders", &[("X-Gravitee-Api-Key", key)])?;
        ensure!(response.status == status, "{key}: {}", response.status);
    }
    callback.wait_for("/webhook", 1)?;
    callback.wait_for("/notifier", 1)?;
    eventually("all requests to be stored", TEST_TIMEOUT, || {
        Ok(run(system, "stats Orders")?["total"]["requests"] == KEYS.len())
    })
}

/// Writes until a Raft snapshot has replaced the entries of everything that is stored.
fn cause_raft_snapshot(system: &System) -> anyhow::Result<()> {
    let revision = run(system, "cluster status")?["revision"].as_u64();
    eventually("the log to be purged", HANG_TIMEOUT, || {
        run(system, "app create temporary")?;
        run(system, "delete app temporary --yes")?;
        let log = fs::read_to_string(system.data_dir().join("logs/control-1.log"))?;
        let purged = log.rsplit("raft log purged through=").next();
        let purged = purged.and_then(|rest| rest.lines().next()?.parse().ok());
        Ok(purged >= revision)
    })
}

fn write_outputs(system: &System) -> anyhow::Result<()> {
    let now = humantime::format_rfc3339_millis(SystemTime::now()).to_string();
    let mut commands: Vec<_> = COMMANDS.iter().map(|&command| command.to_owned()).collect();
    commands.push(format!(
        "audit list --organization --limit 1000 --until {now}"
    ));
    let subscriptions = run(system, "subscription list --api Orders")?;
    for subscription in subscriptions.as_array().context("a list")? {
        let id = subscription["id"].as_str().context("an id")?;
        commands.push(format!("key list --subscription {id}"));
    }
    // Whole days, because the finer counts are deleted after one.
    let day = now.split('T').next().context("a date")?;
    let range = format!("--since {day}T00:00:00Z --until {day}T23:59:59Z");
    let analytics = [
        format!("stats Orders {range} / gaps silentEdges"),
        format!("logs --details Orders {range}"),
        format!("stats Chat --by model,region {range} / gaps silentEdges"),
        format!("logs --details Chat {range}"),
        format!("stats Stream {range} / gaps silentEdges"),
        format!("logs --details Stock {range}"),
    ];
    for (file, commands) in [(OUTPUTS, &commands[..]), (ANALYTICS_OUTPUTS, &analytics)] {
        let outputs = commands.iter().map(|command| output(system, command));
        let outputs: Outputs = outputs.collect::<anyhow::Result<_>>()?;
        system.write(file, &serde_json::to_string_pretty(&outputs)?)?;
    }
    Ok(())
}

/// Runs a line of [`COMMANDS`].
fn output(system: &System, line: &str) -> anyhow::Result<(Vec<String>, Value)> {
    let (command, changing) = line.split_once(" / ").unwrap_or((line, ""));
    let mut output = run(system, command)?;
    let items = match &mut output {
        Value::Array(items) => &mut items[..],
        one => std::slice::from_mut(one),
    };
    ensure!(!items.is_empty(), "{command} shows nothing");
    for item in items.iter_mut().filter_map(Value::as_object_mut) {
        item.retain(|name, _| !changing.split(' ').any(|field| field == name));
    }
    Ok((command.split(' ').map(str::to_owned).collect(), output))
}
