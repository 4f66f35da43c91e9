//! Imported AsyncAPI documents publish to and consume from Kafka.

use serde_json::{Value, json};
use tidegate_testkit::{
    System, http,
    kafka::{Kafka, Listener},
};

use super::publish::publish;
use crate::{definitions::TIDEGATE, message_apis::kafka::Cluster, rest::client::Rest};

/// An application that receives orders.
fn receiver(broker: &str) -> String {
    format!(
        "asyncapi: 3.0.0
info: {{title: Till, version: 1.10}}
servers:
  browser: {{host: '127.0.0.1:9', protocol: ws}}
  broker: {{host: '{{at}}', protocol: kafka, variables: {{at: {{default: '{broker}'}}}}}}
channels:
  orders:
    address: imported.{{region}}.orders
    messages: {{order: {{payload: {{$ref: '#/components/schemas/Order'}}}}}}
  audit: {{address: imported.audit}}
  replies: {{address: null}}
operations:
  take: {{action: receive, channel: {{$ref: '#/channels/orders'}}}}
  tell: {{action: send, channel: {{$ref: '#/channels/audit'}}}}
components:
  schemas:
    Order: {{type: object, properties: {{total: {{type: integer}}, next: {{$ref: '#/components/schemas/Order'}}}}}}
"
    )
}

/// One that sends them.
const SENDER: &str = "asyncapi: 2.6.0
info: {title: Feed, version: '1'}
channels:
  imported.eu.orders: {subscribe: {}}
";

#[test]
#[ignore = "starts several Kafka clients: make peers"]
fn channels_become_paths_to_their_topics() -> anyhow::Result<()> {
    let topic = Cluster::shared("imported.eu.orders", 1)?;
    let broker = Kafka::shared()?.bootstrap(Listener::Plaintext);
    let system = System::start(&TIDEGATE, &["--no-sample"])?;
    let edge = system.edge(0)?;
    let file = system.write("till.yaml", &receiver(&broker))?;
    let created = system.json(&["import", &file, "--with-validation"])?;
    assert!(
        created[0].to_string().contains("channels.replies"),
        "{created}"
    );
    assert_eq!(created[1]["name"], "Till 1.10 AsyncAPI");
    publish(&system, "Till", |_| {})?;

    let order = r#"{"total": 7, "next": {"total": 8}}"#;
    for (path, body, status) in [
        (
            "/till/imported/eu/orders",
            r#"{"next": {"total": "x"}}"#,
            400,
        ),
        ("/till/imported/eu.orders,x/orders", order, 400),
        // The application sends there, so clients only subscribe.
        ("/till/imported.audit", order, 404),
        ("/till/other", order, 404),
        ("/till/imported/eu/orders", order, 202),
    ] {
        let response = http::request(edge, "POST", path, &[], body.as_bytes())?;
        assert_eq!(response.status, status, "{path}: {}", response.text());
    }
    assert_eq!(http::get(edge, "/till/imported/eu/orders")?.status, 404);
    assert_eq!(topic.consume("imported-check", 1)?[0].1, order);

    let rest = Rest::admin(&system)?;
    let problem = rest.post("/apis/_import/swagger", &json!({"payload": SENDER}))?;
    assert_eq!(problem.json(400)?["details"][0]["location"], "servers");
    let import = json!({"payload": SENDER, "target": format!("kafka://{broker}")});
    rest.post("/apis/_import/swagger", &import)?.json(201)?;
    publish(&system, "Feed", |api: &mut Value| {
        api["endpointGroups"][0]["sharedConfiguration"]["consumer"]["autoOffsetReset"] =
            json!("earliest");
        api["listeners"][0]["entrypoints"][1]["configuration"] =
            json!({"messagesLimitDurationMs": 60_000});
    })?;
    let client = [("X-Gravitee-Client-Identifier", "imported-feed")];
    let page = http::get_with(edge, "/feed/imported.eu.orders?limit=1", &client)?.json()?;
    assert_eq!(page["items"][0]["content"], order, "{page}");
    Ok(())
}
