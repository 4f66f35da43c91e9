//! An edge with one worker, and an API for each case.

use std::{
    fs,
    net::{Ipv4Addr, SocketAddr},
    path::Path,
};

use serde_json::{Value, json};
use tempfile::TempDir;
use tidegate_testkit::kafka::{NativeApi, own_address};

use super::{
    cases::{Case, Cases, Phase},
    inputs::{Body, LARGE, Signer, TRAINING, TYPICAL},
};
use crate::{
    http::{Edge, EndpointGroup, HttpApi, Issuer, path_text, start_site},
    llm::set_provider,
    mixed::broker,
    peer::Peer,
};

/// The Kafka API of a case listens on this port plus ten times the index of the case. Its brokers have the next ports.
const FIRST_KAFKA_PORT: u16 = 19_100;

pub(super) struct Gateway {
    pub edge: Edge,
    pub upstream: Peer,
    pub cases: Vec<Case>,
    pub issuer: Issuer,
    pub signer: Signer,
    kafka_host: Ipv4Addr,
    _settings: TempDir,
}

impl Gateway {
    /// Starts the programs in the folder `programs`.
    pub(super) fn start(programs: &Path) -> anyhow::Result<Self> {
        let (issuer, signer, upstream) = (Issuer::new()?, Signer::new()?, start_site(&[])?);
        for size in [TYPICAL, LARGE, TRAINING] {
            fs::write(upstream.folder().join("files").join(size.page), size.html())?;
        }
        let (settings, kafka_host) = (tempfile::tempdir()?, own_address());
        let file = settings.path().join("edge.toml");
        fs::write(
            &file,
            format!(
                "[policy-settings]\n'policy.jws.kid.default' = {}",
                json!(signer.certificate.pem())
            ),
        )?;
        let variables = [("TIDEGATE_KAFKA_PLAIN", &*format!("{kafka_host}:9092"))];
        let edge = Edge::start_with(
            programs,
            false,
            &variables,
            &["--edge-config", path_text(&file)?],
        )?;

        let cases = Cases::read(upstream.address(), &issuer.public_key()?)?;
        edge.system.deploy("group.json", &cases.group.to_string())?;
        let documents = manifests(&cases, upstream.address(), broker::start()?)?;
        edge.system
            .deploy("apis.yaml", &documents.join("\n---\n"))?;
        Ok(Self {
            edge,
            upstream,
            cases: cases.cases,
            issuer,
            signer,
            kafka_host,
            _settings: settings,
        })
    }

    pub(super) fn kafka_address(&self, index: usize) -> anyhow::Result<SocketAddr> {
        Ok((self.kafka_host, kafka_port(index)?).into())
    }
}

/// Returns the name of the API of a case, which is also its path.
pub(super) fn name(index: usize) -> String {
    format!("case-{index}")
}

/// Returns the API of each case.
fn manifests(
    cases: &Cases,
    upstream: SocketAddr,
    broker: SocketAddr,
) -> anyhow::Result<Vec<String>> {
    let mut documents = Vec::new();
    for (index, case) in cases.cases.iter().enumerate() {
        let step = json!({"policy": case.policy, "configuration": case.configuration});
        let steps = [&case.before[..], &[step]].concat();
        let phase = format!("{:?}", case.phase).to_lowercase();
        let flows = json!([{"name": "case", phase: steps}]);
        let api = if case.is_kafka() {
            kafka_api(index, broker, flows)?
        } else {
            let mut api = http_api(index, upstream, case, &flows);
            api.resources = Some(cases.resources.clone());
            api.manifest()
        };
        documents.push(api.to_string());
    }
    Ok(documents)
}

fn kafka_port(index: usize) -> anyhow::Result<u16> {
    Ok(FIRST_KAFKA_PORT + 10 * u16::try_from(index)?)
}

fn kafka_api(index: usize, broker: SocketAddr, flows: Value) -> anyhow::Result<Value> {
    let name = name(index);
    let api = NativeApi {
        port: Some(kafka_port(index)?),
        ..NativeApi::open(&name, broker.to_string())
    };
    let mut manifest: Value = serde_json::from_str(&api.definition())?;
    manifest["spec"]["flows"] = flows;
    Ok(manifest)
}

fn http_api(index: usize, upstream: SocketAddr, case: &Case, flows: &Value) -> HttpApi {
    let mut api = HttpApi::proxy(&name(index), upstream, &json!({"type": "key-less"}), flows);
    match (&case.phase, case.body) {
        (Phase::Publish, _) => {
            api.kind = "message";
            api.listeners[0].entrypoints = json!([{"type": "http-post"}]);
            api.endpoint_groups = [EndpointGroup {
                name: "default",
                kind: "mock",
                shared_configuration: None,
                endpoints: json!([{"name": "mock", "type": "mock"}]),
            }];
        }
        (_, Body::Chat) => set_provider(&mut api),
        (_, Body::Mcp) => {
            let configuration = json!({"target": format!("{}/json", api.target)});
            api.retype("mcp-proxy", &configuration);
        }
        // The step needs a gRPC endpoint, although it passes these requests to the primary one.
        _ if case.policy == "grpc-web" => {
            let configuration = json!({"target": "grpc://127.0.0.1:1"});
            let spare = json!({"name": "grpc", "type": "http-proxy", "secondary": true, "configuration": configuration});
            if let Value::Array(endpoints) = &mut api.endpoint_groups[0].endpoints {
                endpoints.push(spare);
            }
        }
        _ => {}
    }
    api
}

#[cfg(test)]
mod tests {
    use tidegate_model::SourceDocument;

    use super::*;

    /// `make release` deploys them, and nothing else in CI does.
    #[test]
    fn the_api_of_every_case_is_valid() {
        let address = ([127, 0, 0, 1], 1).into();
        let key = Issuer::new().unwrap().public_key().unwrap();
        let cases = Cases::read(address, &key).unwrap();
        for text in manifests(&cases, address, address).unwrap() {
            let documents = tidegate_check::parse_source("case.json", text.as_bytes()).unwrap();
            let [SourceDocument::Api(api)] = &documents[..] else {
                panic!("not an API: {text}");
            };
            let violations = tidegate_check::check(&api.canonical, &[]).violations;
            assert!(violations.is_empty(), "{violations:?} in {text}");
        }
    }
}
