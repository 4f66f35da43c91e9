//! The edge and the bridge. Both serve the topic `NAME` at `/NAME`.

use std::{net::SocketAddr, path::Path, process::Command};

use anyhow::Context as _;
use serde_json::{Value, json};
use tidegate_testkit::System;

use crate::{
    peer::{Peer, WorkerProcess},
    programs,
};

pub(super) const TOPICS: [&str; 3] = ["feed", "inbox", "quiet"];

/// A running gateway; stopped when dropped.
pub(super) struct Gateway {
    pub(super) name: &'static str,
    pub(super) address: SocketAddr,
    pub(super) pid: u32,
    _processes: Box<dyn Send>,
}

impl Gateway {
    /// Starts an edge with one worker, which also serves a mock endpoint without messages at `/mock`.
    pub(super) fn edge(servers: &str) -> anyhow::Result<Self> {
        let system = start_system()?;
        for topic in TOPICS {
            system.deploy(
                "api.json",
                &definition(topic, "kafka", &json!({"bootstrapServers": servers})).to_string(),
            )?;
        }
        system.deploy(
            "api.json",
            &definition("mock", "mock", &json!({"messageInterval": 3_600_000})).to_string(),
        )?;
        Ok(Self {
            name: "Tidegate",
            address: system.edge(0)?,
            pid: system.pid("edge-1")?,
            _processes: Box::new(system),
        })
    }

    /// Starts `benches/vertx/Bridge.java` on the libraries that `tools/setup-peers.sh` installs.
    pub(super) fn bridge(servers: &str) -> anyhow::Result<Self> {
        let configure = |address: SocketAddr, _root: &str| {
            format!("{} {} {servers}", address.ip(), address.port())
        };
        let peer = Peer::start("settings", WorkerProcess::Itself, configure, |file| {
            let mut command = Command::new("java");
            command.current_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join(".."));
            command.args([
                "-Xmx1g",
                "-cp",
                "target/peers/vertx/*",
                "benches/vertx/Bridge.java",
                file,
            ]);
            command
        })?;
        Ok(Self {
            name: "Vert.x",
            address: peer.address(),
            pid: peer.pid()?,
            _processes: Box::new(peer),
        })
    }
}

/// Starts a system whose edge has one worker.
pub(super) fn start_system() -> anyhow::Result<System> {
    let program = programs::folder()?.join("tidegate");
    let variables = [("TIDEGATE_WORKERS", "1"), ("TIDEGATE_ACCESS_LOG", "off")];
    System::start_with(
        program.to_str().context("the path is UTF-8")?,
        &["--no-sample"],
        &variables,
    )
}

fn definition(topic: &str, kind: &str, configuration: &Value) -> Value {
    let listener = json!({"type": "http", "paths": [{"path": format!("/{topic}")}], "entrypoints": [{"type": "sse"}, {"type": "http-post"}]});
    let plan = json!({"name": "Free", "security": {"type": "key-less"}, "status": "published"});
    message_api(topic, kind, configuration, &listener, &plan)
}

pub(super) fn message_api(
    topic: &str,
    kind: &str,
    configuration: &Value,
    listener: &Value,
    plan: &Value,
) -> Value {
    let side = json!({"enabled": true, "topics": [topic], "autoOffsetReset": "earliest"});
    json!({
        "apiVersion": "tidegate/v1", "kind": "Api", "metadata": {"name": topic},
        "spec": {
            "type": "message", "apiVersion": "1.0",
            "listeners": [listener],
            "endpointGroups": [{
                "name": "default", "type": kind, "sharedConfiguration": {"consumer": side, "producer": side},
                "endpoints": [{"name": "broker", "type": kind, "inheritConfiguration": true, "configuration": configuration}],
            }],
            "plans": [plan],
        },
    })
}
