//! Runs clients directly and through the gateway, and compares what they observe.

use std::thread;

use super::clients::{Client, ClientSettings, write_steadily};
use super::gateway::Gateway;
use super::login_client::LineProcess;
use anyhow::ensure;
use nix::sys::signal::Signal;
use serde_json::{Value, json};
use tidegate_testkit::kafka::{Kafka, Listener, NativeApi};

/// Node IDs as in real clusters: neither small nor consecutive.
pub(super) const IDS: [u32; 3] = [3, 7, 1001];

/// Runs every client directly and through the gateway, and requires equal reports. Returns the
/// reports.
pub(super) fn compare(
    clients: &[Client],
    direct: &ClientSettings,
    through: &ClientSettings,
) -> anyhow::Result<Vec<Value>> {
    let reports = thread::scope(|scope| {
        let one = |client: Client| {
            scope.spawn(move || {
                let direct = client.run(direct, &format!("direct-{client:?}-"))?;
                let through = client.run(through, &format!("gateway-{client:?}-"))?;
                anyhow::Ok((client, direct, through))
            })
        };
        let running: Vec<_> = clients.iter().copied().map(one).collect();
        let ended = running.into_iter().map(thread::ScopedJoinHandle::join);
        ended
            .map(|ended| ended.map_err(|_panic| anyhow::anyhow!("a client panicked"))?)
            .collect::<anyhow::Result<Vec<_>>>()
    })?;
    let differences: Vec<String> = reports
        .iter()
        .flat_map(|(client, direct, through)| differences(*client, direct, through))
        .collect();
    ensure!(differences.is_empty(), "{}", differences.join("\n"));
    Ok(reports.into_iter().map(|(_, direct, _)| direct).collect())
}

pub(super) fn differences(client: Client, direct: &Value, through: &Value) -> Vec<String> {
    let steps = direct.as_object().into_iter().flatten();
    steps
        .filter(|(step, reports)| through.get(step) != Some(reports))
        .map(|(step, reports)| format!("{client:?}, {step}: {reports} became {}", through[step]))
        .collect()
}

/// Cluster credentials with full permissions.
pub(super) fn admin_login() -> Value {
    let mechanism =
        json!({"type": "SCRAM-SHA-512", "username": "admin", "password": "admin-secret"});
    json!({"protocol": "SASL_PLAINTEXT", "sasl": {"mechanism": mechanism}})
}

pub(super) fn login(mechanism: &str, user: &str, password: &str) -> Option<[String; 3]> {
    Some([mechanism, user, password].map(str::to_owned))
}

#[test]
#[ignore = "brokers and their clients take a minute: make peers"]
fn clients_behave_the_same_through_gateway() -> anyhow::Result<()> {
    let kafka = Kafka::start(&IDS)?;
    let gateway = Gateway::start()?;
    let servers = kafka.bootstrap(Listener::Plaintext);
    gateway.deploy(&NativeApi::open("orders", servers.clone()))?;
    let direct = ClientSettings::plain(servers);
    for reports in compare(&Client::ALL, &direct, &gateway.plain(9092))? {
        let text = reports.to_string();
        ensure!(
            !text.contains("failed: "),
            "without the gateway, too: {text}"
        );
    }
    let secured = gateway.secured("orders", &IDS)?;
    compare(&[Client::Librdkafka, Client::Java], &direct, &secured)?;
    Ok(())
}

#[test]
fn tenants_share_a_cluster_and_see_only_what_is_theirs() -> anyhow::Result<()> {
    share_a_cluster(Client::Librdkafka)
}

#[test]
#[ignore = "repeats a test with other clients: make peers"]
fn tenants_share_a_cluster_with_the_java_client() -> anyhow::Result<()> {
    share_a_cluster(Client::Java)
}

fn share_a_cluster(client: Client) -> anyhow::Result<()> {
    let kafka = Kafka::shared()?;
    let gateway = Gateway::start()?;
    let tenancy = json!({"tenant": "{#principal}"});
    gateway.deploy(&NativeApi {
        security: admin_login(),
        plan: "api-key",
        interact: vec![("kafka-tenancy", tenancy)],
        ..NativeApi::open("shared", kafka.bootstrap(Listener::Sasl))
    })?;
    for team in ["red", "blue"] {
        gateway.subscribe("shared", team)?;
    }
    // Both teams use the same names concurrently, so any leak shows as a difference.
    let direct = ClientSettings::plain(kafka.bootstrap(Listener::Plaintext));
    thread::scope(|scope| {
        let teams = [("red", "PLAIN"), ("blue", "SCRAM-SHA-256")].map(|(team, mechanism)| {
            let client_settings = ClientSettings {
                login: login(mechanism, team, &super::gateway::password(team)),
                ..gateway.plain(9092)
            };
            scope.spawn(move || client.run(&client_settings, &format!("same-{client:?}-")))
        });
        let alone = client.run(&direct, &format!("alone-{client:?}-"))?;
        for team in teams {
            let reports = team
                .join()
                .map_err(|_panic| anyhow::anyhow!("a client panicked"))??;
            let differences = differences(client, &alone, &reports);
            ensure!(differences.is_empty(), "{}", differences.join("\n"));
        }
        Ok(())
    })
}

#[test]
#[ignore = "brokers and their clients take a minute: make peers"]
fn gateway_acls_match_broker_acls() -> anyhow::Result<()> {
    let kafka = Kafka::start(&[1])?;
    let topics = ["Create", "Write", "Read", "Delete"];
    let operations = topics.map(|operation| format!("--operation={operation}"));
    let mut rule = vec![
        "--allow-principal=User:alice",
        "--resource-pattern-type=prefixed",
        "--topic=direct-",
    ];
    rule.extend(operations.iter().map(String::as_str));
    kafka.add_acl(&rule)?;
    kafka.add_acl(&[
        "--allow-principal=User:alice",
        "--resource-pattern-type=prefixed",
        "--group=direct-Librdkafka-reader",
        "--group=direct-Java-reader",
        "--operation=Read",
    ])?;

    let gateway = Gateway::start()?;
    let resource = |kind: &str, pattern: &str, operations: &[&str]| {
        let operations: Vec<String> = operations.iter().map(|one| one.to_uppercase()).collect();
        json!({"type": kind, "resourcePatternType": "PREFIXED", "resourcePattern": pattern, "operations": operations})
    };
    let rules = json!({"authorizations": [{"resources": [
        resource("TOPIC", "gateway-", &topics),
        resource("GROUP", "gateway-Librdkafka-reader", &["READ"]),
        resource("GROUP", "gateway-Java-reader", &["READ"]),
    ]}]});
    gateway.deploy(&NativeApi {
        security: admin_login(),
        interact: vec![("kafka-acl", rules)],
        ..NativeApi::open("guarded", kafka.bootstrap(Listener::Sasl))
    })?;
    let alice = ClientSettings {
        login: login("SCRAM-SHA-256", "alice", "alice-secret"),
        ..ClientSettings::plain(kafka.bootstrap(Listener::Sasl))
    };
    let clients = [Client::Librdkafka, Client::Java];
    for reports in compare(&clients, &alice, &gateway.plain(9092))? {
        ensure!(
            reports.to_string().contains("failed: "),
            "nothing was denied"
        );
    }
    Ok(())
}

#[test]
#[ignore = "brokers and their clients take a minute: make peers"]
fn delivers_once_despite_broker_failures_and_session_expiry() -> anyhow::Result<()> {
    produce_during(&[(IDS[0], Signal::SIGKILL), (IDS[1], Signal::SIGTERM)])
}

#[test]
#[ignore = "takes minutes: make chaos"]
fn soak_messages_arrive_once_while_every_broker_restarts() -> anyhow::Result<()> {
    let restarts = [Signal::SIGKILL, Signal::SIGTERM].map(|signal| IDS.map(|id| (id, signal)));
    produce_during(restarts.as_flattened())
}

/// Produces while brokers restart and SASL sessions expire, and checks that every record arrived
/// once and in order.
fn produce_during(restarts: &[(u32, Signal)]) -> anyhow::Result<()> {
    let mut kafka = Kafka::start_with(&IDS, "connections.max.reauth.ms=5000\n")?;
    let gateway = Gateway::start()?;
    gateway.deploy(&NativeApi {
        security: admin_login(),
        ..NativeApi::open("steady", kafka.bootstrap(Listener::Sasl))
    })?;
    let mut client = LineProcess::new(write_steadily(&gateway.plain(9092), "gateway-")?)?;
    client.next_line()?;
    for &(id, signal) in restarts {
        kafka.stop(id, signal)?;
        kafka.resume(id)?;
        client.await_new_line()?;
    }
    assert_eq!(client.finish()?, "complete");
    Ok(())
}
