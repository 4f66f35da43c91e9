//! TCP APIs on an edge of a real system: a client with TLS, an endpoint in clear text.

use std::{
    fs,
    io::{Read as _, Write as _},
    net::{Ipv4Addr, SocketAddr, TcpListener},
    thread,
};

use crate::{certificates::client::TlsClient, definitions::TIDEGATE, rollouts::fixture::roll_out};
use anyhow::Context as _;
use tidegate_testkit::{System, TEST_TIMEOUT, eventually};

/// The name in the certificates that `tidegate dev` makes.
const HOST: &str = "localhost";

/// Starts a server that echoes each line, prefixed with its name.
fn echo(name: &'static str) -> anyhow::Result<SocketAddr> {
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0))?;
    let address = listener.local_addr()?;
    thread::spawn(move || {
        for mut stream in listener.incoming().flatten() {
            thread::spawn(move || {
                let mut buffer = [0; 1024];
                while let Ok(length) = stream.read(&mut buffer) {
                    let text = String::from_utf8_lossy(&buffer[..length]).into_owned();
                    if length == 0
                        || stream
                            .write_all(format!("{name}: {text}").as_bytes())
                            .is_err()
                    {
                        return;
                    }
                }
            });
        }
    });
    Ok(address)
}

pub(crate) fn definition(address: SocketAddr) -> String {
    format!(
        "apiVersion: tidegate/v1
kind: Api
metadata:
  name: Echo
spec:
  type: proxy
  apiVersion: '1.0'
  listeners:
    - type: tcp
      hosts:
        - {HOST}
      servers:
        - mqtt
      entrypoints:
        - type: tcp-proxy
  endpointGroups:
    - name: default
      type: tcp-proxy
      services:
        healthCheck:
          type: tcp-health-check
          configuration:
            schedule: '* * * * * *'
      endpoints:
        - name: echo
          type: tcp-proxy
          configuration:
            target:
              host: {}
              port: {}
  plans:
    - name: Open
      security:
        type: key-less
      status: published
",
        address.ip(),
        address.port()
    )
}

/// Returns a system, and a function that connects to its TCP port.
fn start() -> anyhow::Result<(System, impl Fn() -> anyhow::Result<TlsClient>)> {
    let environment = [("TIDEGATE_TCP", "mqtt=127.0.0.1:0")];
    let system = System::start_with(&TIDEGATE, &["--no-sample"], &environment)?;
    let endpoints = fs::read_to_string(system.data_dir().join("edge-1/endpoints.json"))?;
    let endpoints: serde_json::Value = serde_json::from_str(&endpoints)?;
    let address = endpoints["tcp"]["mqtt"].as_str().context("it listens")?;
    let address: SocketAddr = address.parse()?;
    let root = fs::read_to_string(system.data_dir().join("pki/web-ca.pem"))?;
    Ok((system, move || TlsClient::connect(address, HOST, &root)))
}

#[test]
#[ignore = "waits for the waves of a rollout: make peers"]
fn a_rollout_of_a_tcp_api_is_rolled_back_if_its_endpoint_is_down() -> anyhow::Result<()> {
    let (system, client) = start()?;
    system.deploy("echo.yaml", &definition(echo("one")?))?;
    let connect = || {
        let _ = client().and_then(|mut new| new.round_trip("hello"));
        Ok(())
    };
    let down = definition((Ipv4Addr::LOCALHOST, 9).into());
    let status = roll_out(&system, ("Echo", &down), "1h", connect)?;
    assert!(
        status["state"] == "rolled-back" && status["reason"].to_string().contains("most with"),
        "{status:#}"
    );
    let status = roll_out(&system, ("Echo", &definition(echo("two")?)), "2s", connect)?;
    assert_eq!(status["state"], "completed", "{status:#}");
    assert_eq!(client()?.round_trip("hello")?, "two: hello");
    Ok(())
}

#[test]
fn a_tcp_api_is_deployed_changed_and_undeployed() -> anyhow::Result<()> {
    let (system, client) = start()?;

    system.deploy("echo.yaml", &definition(echo("one")?))?;
    assert_eq!(client()?.round_trip("hello")?, "one: hello");
    eventually("the endpoint is checked", TEST_TIMEOUT, || {
        let edge = system.json(&["edges", "describe", "edge-1"])?;
        let echo = &edge["endpoints"][0];
        Ok(echo["endpoint"] == "echo" && echo["status"] == "UP" && echo["since"].is_string())
    })?;
    let mut open = client()?;
    assert_eq!(open.round_trip("before")?, "one: before");

    system.deploy("echo.yaml", &definition(echo("two")?))?;
    eventually(
        "new connections reach the new endpoint",
        TEST_TIMEOUT,
        || Ok(client()?.round_trip("hello")? == "two: hello"),
    )?;
    assert_eq!(open.round_trip("after")?, "one: after", "an open one stays");

    system.ok(&["stop", "Echo"])?;
    eventually("clients are rejected", TEST_TIMEOUT, || {
        Ok(client()
            .and_then(|mut new| new.round_trip("hello"))
            .is_err())
    })?;
    let ended = open.0.read(&mut [0]);
    assert!(!matches!(ended, Ok(1..)), "the open one ends");
    Ok(())
}
