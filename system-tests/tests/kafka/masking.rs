//! The guide to masking, with Confluent's serializers and deserializers.

use serde_json::{Value, json};
use tidegate_testkit::kafka::{Kafka, Listener};

use super::{
    clients::{register_schemas, serialize_records},
    gateway::{Gateway, password},
    login_client::LineProcess,
};
use crate::manual::page::{block, substitute};

const PAGE: &str = "docs/guides/kafka-encryption.md";

fn shown(plan: &str) -> anyhow::Result<Value> {
    Ok(serde_json::from_str(&block(
        PAGE,
        &format!("`{plan}` reads:"),
        "json",
    )?)?)
}

#[test]
#[ignore = "installs Confluent's serializers; run by `make peers`"]
fn each_plan_reads_what_the_guide_shows_in_every_format() -> anyhow::Result<()> {
    let kafka = Kafka::shared()?;
    let gateway = Gateway::start()?;
    let mut registry = LineProcess::new(register_schemas()?)?;
    let url = format!("http://127.0.0.1:{}", registry.next_line()?);
    let api = block(PAGE, "## Mask fields", "yaml")?;
    let api = substitute(
        &api,
        "127.0.0.1:29092",
        &kafka.bootstrap(Listener::Plaintext),
    )?;
    let api = substitute(&api, "https://registry.internal:8081", &url)?;
    let api = substitute(&api, "topics: [payments]", "topics: ['masking*']")?;
    gateway.system.deploy("payments.yaml", &api)?;
    let (whole, masked) = (shown("Billing")?, shown("Analytics")?);
    let mut settings = json!({
        "prefix": format!("masking{}-", std::process::id()), "registry": url, "payment": whole,
        "servers": gateway.plain(9092).servers, "protocol": "SASL_PLAINTEXT", "mechanism": "PLAIN",
    });
    for plan in ["Billing", "Analytics"] {
        let key = format!("{plan}:{}", password(plan));
        gateway.system.ok(&["app", "create", plan])?;
        let subscribe = ["subscription", "create", "--api", "Payments"];
        let arguments = ["--plan", plan, "--app", plan, "--api-key", &key];
        gateway.system.ok(&[&subscribe[..], &arguments].concat())?;
        settings[plan] = json!({"sasl.username": plan, "sasl.password": password(plan)});
    }
    let expected = json!({
        "written": [],
        "billing": vec![json!([whole, "malformed"]); 7],
        "analytics": vec![json!([masked, "INVALID_RECORD"]); 7],
    });
    assert_eq!(serialize_records("masking.py", &settings)?, expected);
    Ok(())
}
