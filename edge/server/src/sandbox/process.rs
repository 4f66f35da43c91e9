//! Reads cases from standard input, and writes their results to standard output.

use std::{io, sync::Arc, thread};

use tidegate_edge_core::{
    node::{NodeInfo, ServerIds},
    outbound::{OutboundSettings, ServiceSettings},
};
use tidegate_edge_transport::upstream::{ProxyOptions, ProxyProtocol};
use tidegate_model::TagSelector;
use tidegate_net::AddressRule;
use tidegate_wire::sandbox::{MESSAGE_BYTES_MAX, Message as _, Run, RunResult, Setup};

use super::{
    assets::Assets, case::Sandbox, credential::client_certificate, error::CaseError,
    network::NETWORK,
};
use crate::script_process::{ChildProcesses, frame};

/// Runs cases until the command closes standard input.
pub(crate) fn serve() -> anyhow::Result<()> {
    tidegate_net::install_mock_network(&NETWORK);
    let read = || frame::read(&mut io::stdin().lock(), MESSAGE_BYTES_MAX as u64);
    let sandbox = sandbox(&Setup::decode(read()?.as_slice())?)?;
    loop {
        let run = match read() {
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => return Ok(()),
            message => Run::decode(message?.as_slice())?,
        };
        // A worker's timers and buffers belong to its thread, and must not outlive its runtime.
        let joined = thread::scope(|scope| scope.spawn(|| sandbox.run(&run)).join());
        let mut result = RunResult::default();
        match joined.unwrap_or(Err(CaseError::Panic)) {
            Ok(outcome) => result.outcome = outcome,
            Err(error) => result.error = Some(error.to_string()),
        }
        frame::write(&mut io::stdout().lock(), &result.encode_to_vec())?;
    }
}

fn sandbox(setup: &Setup) -> anyhow::Result<Sandbox> {
    // It is never called, but definitions that use the system's proxy need one.
    let system_proxy = Some(ProxyOptions {
        protocol: ProxyProtocol::Http,
        host: "proxy.invalid".to_owned(),
        port: 3128,
        user: None,
        addresses: AddressRule::Any,
    });
    Ok(Sandbox {
        assets: Assets::read(&setup.assets)?,
        certificate: client_certificate()?,
        // With the default selector and without a tenant, an edge serves all plans, flows and endpoints.
        node: NodeInfo {
            id: "test".to_owned(),
            tags: TagSelector::default(),
            tenant: None,
            region: None,
            version: tidegate_version::VERSION.to_owned(),
            system_proxy: system_proxy.clone(),
            token_rule: Default::default(),
            servers: ServerIds::default(),
            keys: Default::default(),
        },
        services: ServiceSettings {
            outbound: OutboundSettings {
                system_proxy,
                ..OutboundSettings::default()
            },
            script_processes: Some(Arc::new(ChildProcesses::default())),
            ..ServiceSettings::default()
        },
    })
}
