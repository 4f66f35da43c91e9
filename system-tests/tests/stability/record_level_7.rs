//! The part of a recording that stores what feature level 7 added.

use std::{
    fs,
    io::Write as _,
    net::{SocketAddr, TcpStream},
    process::Command,
};

use anyhow::Context as _;
use serde_json::{Value, json};
use tidegate_testkit::{System, TEST_TIMEOUT, eventually};

use super::{
    archive::{CALLBACK, GATEWAY_HOST, MANIFESTS, ROOTS},
    broker::{Broker, produce_request},
    level_6::{HOSTS, TERRAFORM, automate},
    level_7::{
        DELETED_API, HTTP_PORT, HTTPS_PORT, PARIS_ID, PARIS_SERVER, STOCK_KEY, SUBSCRIPTIONS,
        check_edition_defaults, check_routes, migrate, run_tests, stall_subscription,
    },
    programs::{Edge, KAFKA_PORT},
    record::run,
};

const GUARDED: &str = include_str!("level_7/guarded.yaml");
const TEST: &str = include_str!("level_7/guarded.test.yaml");
const CONSUMERS: &str = include_str!("level_7/consumers.yaml");
const ROUTES: &str = include_str!("level_7/routes.yaml");
const LATER_ROUTE: &str = include_str!("level_7/later_route.yaml");
const KAFKA: &str = include_str!("level_7/kafka.yaml");
const RESOURCES: &str = include_str!("level_7/resources.yaml");
/// The Kafka cluster that the tenant `eu` leaves.
const DUBLIN_SERVER: &str = "127.0.97.5:9755";

/// `edge` is of the region `eu`.
pub(super) fn store(system: &System, edge: &Edge) -> anyhow::Result<()> {
    store_manifests(system)?;
    store_routes(system)?;
    store_kafka_switch(system)?;
    store_unlisted_key(system)?;
    system.deploy("level_7.yaml", RESOURCES)?;
    let (model, _report) = migrate(system)?;
    let deleted = &model.apis[DELETED_API].id;
    run(
        system,
        &format!("delete api {deleted} --close-plans --yes --environment migrated"),
    )?;

    // An edge that has this deployment has all earlier writes too.
    run(system, "deploy Guarded --label last --wait")?;
    check_edition_defaults(edge.address("http")?)?;
    check_routes(system.data_dir())?;
    eventually("the requests of routes to be stored", TEST_TIMEOUT, || {
        Ok(run(system, "stats Stock")?["total"]["requests"] == 3)
    })
}

fn store_manifests(system: &System) -> anyhow::Result<()> {
    let folder = system.data_dir().join(MANIFESTS);
    fs::create_dir(&folder)?;
    fs::write(
        folder.join("guarded.yaml"),
        GUARDED.replace("CALLBACK", CALLBACK),
    )?;
    fs::write(folder.join("guarded.test.yaml"), TEST)?;
    run_tests(system)?;
    let (folder, consumers) = (folder.display(), system.write("consumers.yaml", CONSUMERS)?);
    let apply = format!(
        "apply -f {folder} -f {consumers} --managed-by shop --deploy --wait --allow-breaking"
    );
    run(system, &apply).map(drop)
}

fn store_routes(system: &System) -> anyhow::Result<()> {
    // It is valid until the year 4096.
    let mut parameters = rcgen::CertificateParams::new([HOSTS[0].to_owned()])?;
    // The roots must have different subjects.
    parameters
        .distinguished_name
        .push(rcgen::DnType::CommonName, "gateway");
    let key = rcgen::KeyPair::generate()?;
    let certificate = parameters.self_signed(&key)?.pem();
    let roots = fs::read_to_string(system.data_dir().join(ROOTS))?;
    system.write(ROOTS, &(roots + &certificate))?;

    let backend: SocketAddr = CALLBACK.parse()?;
    let backend = json!({"host": backend.ip(), "port": backend.port()});
    let routes = ROUTES
        .replace("HTTP_PORT", &HTTP_PORT.to_string())
        .replace("HTTPS_PORT", &HTTPS_PORT.to_string())
        .replace("BACKEND", &backend.to_string())
        .replace("CERTIFICATE_PEM", &json!(certificate).to_string())
        .replace("KEY_PEM", &json!(key.serialize_pem()).to_string());
    system.deploy("routes.yaml", &routes)?;
    let later_route = system.write("later_route.yaml", LATER_ROUTE)?;
    run(system, &format!("apply -f {later_route}"))?;
    run(system, "delete route eu.deleted --yes")?;
    run(
        system,
        &format!(
            "subscription create --api Stock --plan Partners --app shop --api-key {STOCK_KEY}"
        ),
    )?;

    let (api, _routes) = routes.split_once("\n---").context("several documents")?;
    let api = api.replace("[shop, docs]", "[shop]");
    let file = system.write("stock.yaml", &api)?;
    run(
        system,
        &format!("apply -f {file} --allow-breaking --deploy"),
    )?;

    system.write("stock.yaml", &api.replace("published", "closed"))?;
    run(system, &format!("apply -f {file} --allow-breaking")).map(drop)
}

/// Switches the tenant `eu` in the first wave of a rollout, which then awaits approval.
fn store_kafka_switch(system: &System) -> anyhow::Result<()> {
    let api = |name, server| KAFKA.replace("EU_NAME", name).replace("EU_SERVER", server);
    let await_cluster = |id: &str| {
        eventually(&format!("the edge to use {id}"), TEST_TIMEOUT, || {
            let status = system.run(&["status", "Stream", "-ojson"])?.json()?;
            let mut clusters = status[0]["clusters"].as_array().into_iter().flatten();
            Ok(clusters.any(|cluster| cluster["clusterId"] == id))
        })
    };
    let _dublin = Broker::listen(DUBLIN_SERVER, "cluster-of-dublin")?;
    let _paris = Broker::listen(PARIS_SERVER, PARIS_ID)?;
    system.deploy("kafka.yaml", &api("dublin", DUBLIN_SERVER))?;
    await_cluster("cluster-of-dublin")?;

    let mut client = TcpStream::connect((GATEWAY_HOST, KAFKA_PORT))?;
    client.write_all(&produce_request()?)?;
    eventually("the produce request to be stored", TEST_TIMEOUT, || {
        Ok(run(system, "stats Stream")?["total"]["produceRequests"] == 1)
    })?;
    drop(client);

    let candidate = system.write("kafka.yaml", &api("paris", PARIS_SERVER))?;
    run(system, &format!("apply -f {candidate} --allow-breaking"))?;
    run(
        system,
        "deploy Stream --waves region=eu --soak 1s --approval",
    )?;
    await_cluster(PARIS_ID)?;
    eventually("the rollout to pause", TEST_TIMEOUT, || {
        Ok(run(system, "rollout status Stream")?["state"] == "paused")
    })?;
    // No command shows the IDs that the leader collects.
    eventually("the node to store the cluster ID", TEST_TIMEOUT, || {
        let mut grep = Command::new("grep");
        grep.args(["-rq", PARIS_ID, "control-1"]);
        Ok(grep.current_dir(system.data_dir()).status()?.success())
    })
}

/// Renews a declared key, which gives it an expiry, and removes it from its specification.
fn store_unlisted_key(system: &System) -> anyhow::Result<()> {
    let put = |collection, specification: Value| {
        automate(system, TERRAFORM, collection, Some(&specification))?.json(200)
    };
    let settings = json!({"app": {"clientId": "stall"}});
    put(
        "/applications",
        json!({"hrid": "stall", "name": "Stall", "description": "", "settings": settings}),
    )?;
    let stored = put(SUBSCRIPTIONS, stall_subscription(true))?;
    let id = stored["id"].as_str().context("an ID")?;
    run(system, &format!("key renew --subscription {id}"))?;
    put(SUBSCRIPTIONS, stall_subscription(false)).map(drop)
}
