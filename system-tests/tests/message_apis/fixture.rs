//! Definitions of message APIs, and their clients.

use std::net::{SocketAddr, TcpStream};

use anyhow::{Context as _, bail, ensure};
use serde_json::{Value, json};
use tidegate_testkit::{
    Broker, System, TEST_TIMEOUT, eventually,
    http::{self, Connection, Response},
    sse::EventStream,
};
use tokio_tungstenite::tungstenite::{Message, WebSocket, protocol::Role};

use crate::{
    definitions::TIDEGATE,
    secrets::fixture::{deploy, step},
};

pub(super) const CLIENT: &str = "X-Gravitee-Client-Identifier";

/// A keyless API with the ID and the path `name`, and all entrypoints.
#[derive(Clone)]
pub(super) struct Api(pub(super) Value);

impl Api {
    pub(super) fn new(name: &str, kind: &str, own: &Value, shared: &Value) -> Self {
        let entrypoints = json!([
            {"type": "http-get", "configuration": {"headersInPayload": true, "metadataInPayload": true, "messagesLimitDurationMs": 60_000}},
            {"type": "sse", "configuration": {"headersAsComment": true, "metadataAsComment": true, "heartbeatIntervalInMs": 2000}},
            {"type": "websocket"},
            {"type": "http-post", "configuration": {"requestHeadersToMessage": true}},
        ]);
        let endpoint = json!({"name": "first", "type": kind, "inheritConfiguration": true, "configuration": own});
        Self(json!({
            "apiVersion": "tidegate/v1", "kind": "Api", "metadata": {"name": name, "id": name},
            "spec": {
                "type": "message", "apiVersion": "1.0",
                "listeners": [{"type": "http", "paths": [{"path": format!("/{name}")}], "entrypoints": entrypoints}],
                "endpointGroups": [{"name": "default", "type": kind, "sharedConfiguration": shared, "endpoints": [endpoint]}],
                "plans": [{"id": format!("{name}-free"), "name": "Free", "security": {"type": "key-less"}, "status": "published"}],
            },
        }))
    }

    /// Generates `count` messages without a pause.
    pub(super) fn mock(name: &str, content: &str, count: u32) -> Self {
        let own = json!({
            "messageContent": content, "messageCount": count, "messageInterval": 0,
            "headers": [{"name": "Tenant", "value": "acme"}],
        });
        Self::new(name, "mock", &own, &json!({}))
    }

    /// Has no message within a test.
    pub(super) fn idle(name: &str) -> Self {
        Self::new(
            name,
            "mock",
            &json!({"messageInterval": 3_600_000}),
            &json!({}),
        )
    }

    /// Sets the QoS of `http-get` and `sse`.
    pub(super) fn qos(self, qos: &str) -> Self {
        self.set("/listeners/0/entrypoints/0/qos", qos)
            .set("/listeners/0/entrypoints/1/qos", qos)
    }

    /// Sets a field of the spec, and creates the objects on its path.
    pub(super) fn set(mut self, path: &str, value: impl Into<Value>) -> Self {
        let field = path
            .split('/')
            .skip(1)
            .fold(&mut self.0["spec"], |at, name| {
                match name.parse::<usize>() {
                    Ok(index) => &mut at[index],
                    Err(_) => &mut at[name],
                }
            });
        *field = value.into();
        self
    }

    /// Sets a field of the shared configuration.
    pub(super) fn shared(self, path: &str, value: impl Into<Value>) -> Self {
        self.set(
            &format!("/endpointGroups/0/sharedConfiguration{path}"),
            value,
        )
    }

    /// Sets one flow with steps in one phase.
    pub(super) fn steps(self, phase: &str, steps: &[Value]) -> Self {
        self.set("/flows", json!([{"name": "all", phase: steps}]))
    }
}

/// The login to a [`Broker`], with TLS settings if `tls`.
pub(super) fn security(broker: &Broker, tls: bool) -> Value {
    let mut security = json!({"auth": {"username": Broker::USER, "password": Broker::PASSWORD}});
    if tls {
        security["ssl"] = json!({"trustStore": {"type": "PEM", "path": broker.authority()}});
    }
    security
}

/// A system with one edge.
pub(super) struct Edge {
    pub(super) system: System,
    pub(super) address: SocketAddr,
}

impl Edge {
    pub(super) fn start(apis: &[Api]) -> anyhow::Result<Self> {
        Self::of(System::start(&TIDEGATE, &["--no-sample"])?, apis)
    }

    pub(super) fn of(system: System, apis: &[Api]) -> anyhow::Result<Self> {
        apis.iter().try_for_each(|api| deploy(&system, &api.0))?;
        Ok(Self {
            address: system.edge(0)?,
            system,
        })
    }

    pub(super) fn post(
        &self,
        target: &str,
        headers: &[(&str, &str)],
        body: &str,
    ) -> anyhow::Result<Response> {
        http::request(self.address, "POST", target, headers, body.as_bytes())
    }

    pub(super) fn publish(&self, target: &str, body: &str) -> anyhow::Result<()> {
        let response = self.post(target, &[], body)?;
        ensure!(
            response.status == 202,
            "{target}: {} {}",
            response.status,
            response.text()
        );
        Ok(())
    }

    pub(super) fn page(&self, target: &str, client: &str) -> anyhow::Result<Value> {
        let response = http::get_with(self.address, target, &[(CLIENT, client)])?;
        ensure!(
            response.status == 200,
            "{target}: {} {}",
            response.status,
            response.text()
        );
        response.json()
    }

    pub(super) fn subscribe(&self, target: &str, client: &str) -> anyhow::Result<EventStream> {
        EventStream::open(self.address, target, &[(CLIENT, client)])
            .with_context(|| target.to_owned())
    }

    /// Returns once the edge has seen that the API's only client has left.
    pub(super) fn subscribe_and_leave(&self, target: &str, client: &str) -> anyhow::Result<()> {
        let mut stream = self.subscribe(target, client)?;
        stream.block()?;
        drop(stream);
        eventually("the client to leave", TEST_TIMEOUT, || {
            Ok(self.metric("tidegate_edge_message_subscribers", &[&target[1..]])? == 0)
        })
    }

    pub(super) fn websocket(
        &self,
        target: &str,
        headers: &[(&str, &str)],
    ) -> anyhow::Result<WebSocket<TcpStream>> {
        // The example of RFC 6455.
        let handshake = [
            ("Connection", "Upgrade"),
            ("Upgrade", "websocket"),
            ("Sec-WebSocket-Version", "13"),
            ("Sec-WebSocket-Key", "dGhlIHNhbXBsZSBub25jZQ=="),
        ];
        let mut connection = Connection::open(self.address)?;
        connection.send_get(self.address, target, &[&handshake, headers].concat())?;
        let (status, headers) = connection.head()?;
        ensure!(status == 101, "status {status}");
        ensure!(headers.contains(&(
            "sec-websocket-accept".into(),
            "s3pPLMBiTxaQ9kYGzzhZRbK+xOo=".into()
        )));
        let (socket, read) = connection.upgrade();
        Ok(WebSocket::from_partially_read(
            socket,
            read,
            Role::Client,
            None,
        ))
    }

    /// Returns the sum of the series of a metric that have all these labels.
    pub(super) fn metric(&self, name: &str, labels: &[&str]) -> anyhow::Result<u64> {
        let metrics = http::get(self.system.address("edges", 0, "technical")?, "/metrics")?.text();
        let series = metrics
            .lines()
            .filter_map(|line| line.strip_prefix(name)?.strip_prefix('{')?.split_once("} "));
        let series = series.filter(|(has, _)| {
            labels
                .iter()
                .all(|label| has.contains(&format!("\"{label}\"")))
        });
        series.map(|(_, value)| Ok(value.parse::<u64>()?)).sum()
    }
}

/// Returns the contents of the items of a page.
pub(super) fn contents(page: &Value) -> Vec<&str> {
    let items = page["items"].as_array().into_iter().flatten();
    items.filter_map(|item| item["content"].as_str()).collect()
}

pub(super) fn close_code(socket: &mut WebSocket<TcpStream>) -> anyhow::Result<u16> {
    match socket.read()? {
        Message::Close(Some(frame)) => Ok(frame.code.into()),
        other => bail!("expected a close frame: {other:?}"),
    }
}

pub(super) fn numbers(range: std::ops::Range<usize>) -> Vec<String> {
    range.map(|number| number.to_string()).collect()
}

/// Checks that more messages than a broker's window reach two clients in order, with a header, and over a WebSocket.
pub(super) fn assert_round_trip(edge: &Edge, target: &str) -> anyhow::Result<()> {
    let mut streams = [
        edge.subscribe(target, "one")?,
        edge.subscribe(target, "two")?,
    ];
    assert_eq!(
        edge.post(target, &[("Tenant", "acme")], "first")?.status,
        202
    );
    for stream in &mut streams {
        let event = stream.event()?;
        assert!(
            event.data == "first" && event.comments.contains(&"tenant: acme".to_owned()),
            "{event:?}"
        );
    }
    let mut socket = edge.websocket(target, &[(CLIENT, "three")])?;
    for number in numbers(0..100) {
        socket.send(Message::text(&number))?;
        assert_eq!(socket.read()?, Message::binary(number));
    }
    for stream in &mut streams {
        assert_eq!(stream.messages(100)?, numbers(0..100));
    }
    Ok(())
}

/// Checks that a client gets what was published while it was away.
pub(super) fn assert_keeps_messages(edge: &Edge, target: &str) -> anyhow::Result<()> {
    edge.subscribe_and_leave(target, "away")?;
    edge.publish(target, "kept")?;
    assert_eq!(
        contents(&edge.page(&format!("{target}?limit=1"), "away")?),
        ["kept"]
    );
    Ok(())
}

/// A step that fails unless a message is a whole number.
pub(super) fn numbers_only() -> Value {
    step(
        "json-validation",
        &json!({"schema": r#"{"type": "integer"}"#}),
    )
}

impl Edge {
    /// Returns how many messages have ended with all these labels.
    pub(super) fn settled(&self, labels: &[&str]) -> anyhow::Result<u64> {
        self.metric("tidegate_edge_messages_settled_total", labels)
    }

    pub(super) fn await_settled(&self, labels: &[&str], count: u64) -> anyhow::Result<()> {
        self.await_metric("tidegate_edge_messages_settled_total", labels, count)
    }

    /// Waits for a count. The edge counts a message after writing it, so its client can read it first.
    pub(super) fn await_metric(
        &self,
        name: &str,
        labels: &[&str],
        count: u64,
    ) -> anyhow::Result<()> {
        eventually(&format!("{count} of {labels:?}"), TEST_TIMEOUT, || {
            let found = self.metric(name, labels)?;
            ensure!(found == count, "there are {found}");
            Ok(true)
        })
    }
}
