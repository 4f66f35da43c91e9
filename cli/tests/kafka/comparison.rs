//! Runs clients directly and through the gateway, and compares what they observe.

use std::thread;

use super::clients::{Client, Way, write_steadily};
use super::gateway::Gateway;
use super::guest::Speaker;
use anyhow::ensure;
use nix::sys::signal::Signal;
use serde_json::{Value, json};
use tidegate_testkit::kafka::{Kafka, Listener, NativeApi};

/// Node ids as they grow in real clusters: neither small nor in a row.
pub(super) const IDS: [u32; 3] = [3, 7, 1001];

/// Every client does its work twice, on the cluster itself and through the gateway, and has to see the same. Gives what it saw.
pub(super) fn compare(
    clients: &[Client],
    direct: &Way,
    through: &Way,
) -> anyhow::Result<Vec<Value>> {
    let seen = thread::scope(|scope| {
        let one = |client: Client| {
            scope.spawn(move || {
                let direct = client.see(direct, &format!("direct-{client:?}-"))?;
                let through = client.see(through, &format!("gateway-{client:?}-"))?;
                anyhow::Ok((client, direct, through))
            })
        };
        let running: Vec<_> = clients.iter().copied().map(one).collect();
        let ended = running.into_iter().map(thread::ScopedJoinHandle::join);
        ended
            .map(|ended| ended.map_err(|_panic| anyhow::anyhow!("a client panicked"))?)
            .collect::<anyhow::Result<Vec<_>>>()
    })?;
    let differences: Vec<String> = seen
        .iter()
        .flat_map(|(client, direct, through)| differences(*client, direct, through))
        .collect();
    ensure!(differences.is_empty(), "{}", differences.join("\n"));
    Ok(seen.into_iter().map(|(_, direct, _)| direct).collect())
}

pub(super) fn differences(client: Client, direct: &Value, through: &Value) -> Vec<String> {
    let steps = direct.as_object().into_iter().flatten();
    steps
        .filter(|(step, seen)| through.get(step) != Some(seen))
        .map(|(step, seen)| format!("{client:?}, {step}: {seen} became {}", through[step]))
        .collect()
}

/// A login at the cluster that may do everything.
pub(super) fn as_admin() -> Value {
    let mechanism =
        json!({"type": "SCRAM-SHA-512", "username": "admin", "password": "admin-secret"});
    json!({"protocol": "SASL_PLAINTEXT", "sasl": {"mechanism": mechanism}})
}

pub(super) fn login(mechanism: &str, user: &str, password: &str) -> Option<[String; 3]> {
    Some([mechanism, user, password].map(str::to_owned))
}

#[test]
fn clients_see_through_the_gateway_what_they_see_of_the_cluster() -> anyhow::Result<()> {
    let kafka = Kafka::start(&IDS)?;
    let gateway = Gateway::start()?;
    let servers = kafka.bootstrap(Listener::Plaintext);
    gateway.deploy(&NativeApi::open("orders", servers.clone()))?;
    let direct = Way::plain(servers);
    for seen in compare(&Client::ALL, &direct, &gateway.plain(9092))? {
        let text = seen.to_string();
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
    let kafka = Kafka::start(&[1])?;
    let gateway = Gateway::start()?;
    let tenancy = json!({"tenant": "{#principal}"});
    gateway.deploy(&NativeApi {
        security: as_admin(),
        plan: "api-key",
        interact: vec![("kafka-tenancy", tenancy)],
        ..NativeApi::open("shared", kafka.bootstrap(Listener::Sasl))
    })?;
    for team in ["red", "blue"] {
        gateway.subscribe("shared", team)?;
    }
    // The same names at the same time: whatever one team saw of the other would be a difference.
    let direct = Way::plain(kafka.bootstrap(Listener::Plaintext));
    for client in [Client::Librdkafka, Client::Java] {
        thread::scope(|scope| {
            let teams = [("red", "PLAIN"), ("blue", "SCRAM-SHA-256")].map(|(team, mechanism)| {
                let way = Way {
                    login: login(mechanism, team, &super::gateway::password(team)),
                    ..gateway.plain(9092)
                };
                scope.spawn(move || client.see(&way, &format!("same-{client:?}-")))
            });
            let alone = client.see(&direct, &format!("alone-{client:?}-"))?;
            for team in teams {
                let seen = team
                    .join()
                    .map_err(|_panic| anyhow::anyhow!("a client panicked"))??;
                let differences = differences(client, &alone, &seen);
                ensure!(differences.is_empty(), "{}", differences.join("\n"));
            }
            anyhow::Ok(())
        })?;
    }
    Ok(())
}

#[test]
fn rules_of_the_gateway_deny_what_the_same_rules_of_the_cluster_deny() -> anyhow::Result<()> {
    let kafka = Kafka::start(&[1])?;
    let topics = ["Create", "Write", "Read", "Delete"];
    let operations = topics.map(|operation| format!("--operation={operation}"));
    let mut rule = vec![
        "--allow-principal=User:alice",
        "--resource-pattern-type=prefixed",
        "--topic=direct-",
    ];
    rule.extend(operations.iter().map(String::as_str));
    kafka.rule(&rule)?;
    kafka.rule(&[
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
        security: as_admin(),
        interact: vec![("kafka-acl", rules)],
        ..NativeApi::open("guarded", kafka.bootstrap(Listener::Sasl))
    })?;
    let alice = Way {
        login: login("SCRAM-SHA-256", "alice", "alice-secret"),
        ..Way::plain(kafka.bootstrap(Listener::Sasl))
    };
    let clients = [Client::Librdkafka, Client::Java];
    for seen in compare(&clients, &alice, &gateway.plain(9092))? {
        ensure!(seen.to_string().contains("failed: "), "nothing was denied");
    }
    Ok(())
}

#[test]
fn messages_arrive_once_while_brokers_die_and_sessions_at_them_expire() -> anyhow::Result<()> {
    let mut kafka = Kafka::start_with(&IDS, "connections.max.reauth.ms=5000\n")?;
    let gateway = Gateway::start()?;
    gateway.deploy(&NativeApi {
        security: as_admin(),
        ..NativeApi::open("steady", kafka.bootstrap(Listener::Sasl))
    })?;
    let mut client = Speaker::new(write_steadily(&gateway.plain(9092), "gateway-")?)?;
    client.says()?;
    for signal in [Signal::SIGKILL, Signal::SIGTERM] {
        for id in IDS {
            kafka.stop(id, signal)?;
            kafka.resume(id)?;
            client.goes_on()?;
        }
    }
    assert_eq!(client.end()?, "complete");
    Ok(())
}
