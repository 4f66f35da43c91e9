//! A whole system whose edge has the measured Kafka APIs.

use std::path::Path;

use anyhow::Context as _;
use serde_json::json;
use tidegate_testkit::{
    System,
    kafka::{Kafka, Listener, NativeApi, own_address},
};

use super::load::Target;

/// The edge under measurement.
#[derive(Debug)]
pub(crate) struct Edge {
    /// A pass-through API.
    pub(crate) plain: Target,
    /// An API with API keys, separate broker credentials, topic mapping, an ACL and a quota that is
    /// never reached.
    pub(crate) with_policies: Target,
    /// Stopped when dropped.
    _system: System,
}

impl Edge {
    pub(crate) fn start(programs: &Path, kafka: &Kafka) -> anyhow::Result<Self> {
        let address = own_address();
        let plain = format!("{address}:9092");
        let program = programs.join("tidegate");
        let program = program.to_str().context("the path is UTF-8")?;
        let environment = [
            ("TIDEGATE_KAFKA_PLAIN", plain.as_str()),
            ("TIDEGATE_ACCESS_LOG", "off"),
        ];
        let system = System::start_with(program, &["--no-sample"], &environment)?;
        let open = NativeApi::open("open", kafka.bootstrap(Listener::Plaintext));
        system.deploy("open.json", &open.definition())?;
        system.deploy("governed.json", &with_policies(kafka).definition())?;
        system.ok(&["app", "create", "bench"])?;
        let subscribe = [
            "subscription",
            "create",
            "--api",
            "governed",
            "--plan",
            "Clients",
        ];
        system.ok(&[
            &subscribe[..],
            &["--app", "bench", "--api-key", "bench:a-long-password"],
        ]
        .concat())?;

        let pid = Some(system.pid("edge-1")?);
        Ok(Self {
            plain: Target {
                pid,
                ..Target::new("Tidegate, pass-through", plain)
            },
            with_policies: Target {
                pid,
                login: Some(("bench".to_owned(), "a-long-password".to_owned())),
                ..Target::new(
                    "Tidegate, SASL on both sides, names, access list, quota",
                    format!("{address}:19092"),
                )
            },
            _system: system,
        })
    }
}

fn with_policies(kafka: &Kafka) -> NativeApi<'static> {
    let all =
        |kind: &str| json!({"type": kind, "resourcePatternType": "ANY", "operations": ["ALL"]});
    let login = json!({"type": "SCRAM-SHA-256", "username": "admin", "password": "admin-secret"});
    let quota = json!({"limit": {"value": 100_000, "unit": "MEGABYTES"}});
    NativeApi {
        port: Some(19092),
        security: json!({"protocol": "SASL_PLAINTEXT", "sasl": {"mechanism": login}}),
        plan: "api-key",
        interact: vec![
            (
                "kafka-acl",
                json!({"authorizations": [{"resources": [all("TOPIC"), all("GROUP"), all("CLUSTER")]}]}),
            ),
            (
                "kafka-topic-mapping",
                json!({"mappings": [{"client": "bench-*", "broker": "mapped-*"}]}),
            ),
        ],
        publish: vec![("kafka-quota", quota.clone())],
        subscribe: vec![("kafka-quota", quota)],
        ..NativeApi::open("governed", kafka.bootstrap(Listener::Sasl))
    }
}
