//! Keeps a connection to one of the nodes.

use std::{collections::VecDeque, path::PathBuf, sync::Arc, time::Duration};

use hyper::http::uri::Authority;
use tidegate_identity::{NODE_HOST, NodeVerifier};
use tokio::time::timeout;
use tonic::transport::{self, Channel, ClientTlsConfig, Endpoint};

use super::{
    client::{Client, Scope, read_file},
    error::ControlError,
};
use crate::{arguments::Arguments, error::root_cause};

const CONNECT_TIMEOUT: Duration = Duration::from_secs(3);
/// Pings find a lost node long before a call times out.
const PING_INTERVAL: Duration = Duration::from_secs(5);

/// Connects on demand, and fails over to the next node.
pub(crate) struct Connector {
    /// The first is the current one.
    servers: VecDeque<Authority>,
    ca_file: PathBuf,
    scope: Arc<Scope>,
    client: Option<Client>,
}

impl Connector {
    pub(crate) fn new(arguments: &Arguments) -> Self {
        Self {
            servers: arguments.server.iter().cloned().collect(),
            ca_file: arguments.ca_file.clone(),
            scope: Arc::new(Scope {
                token_file: arguments.token_file.clone(),
                environment: arguments.environment.clone().unwrap_or_default(),
                tag: arguments.tag.clone(),
            }),
            client: None,
        }
    }

    pub(crate) async fn client(&mut self) -> Result<Client, ControlError> {
        if let Some(client) = &self.client {
            return Ok(client.clone());
        }
        let ca = read_file(&self.ca_file)?;
        let mut causes = Vec::new();
        for server in self.servers.clone() {
            match timeout(CONNECT_TIMEOUT, Box::pin(connect(&server, &ca))).await {
                Ok(Ok(channel)) => {
                    let client = Client {
                        channel,
                        scope: Arc::clone(&self.scope),
                    };
                    return Ok(self.client.insert(client).clone());
                }
                Ok(Err(error)) => causes.push(format!("{server}: {}", root_cause(&error))),
                Err(_) => causes.push(format!("{server}: no response")),
            }
            self.servers.rotate_left(1);
        }
        Err(ControlError::Unavailable(causes.join("; ")))
    }

    /// Closes the connection, so that the next call goes to another node.
    pub(crate) fn fail_over(&mut self) {
        if self.client.take().is_some() {
            self.servers.rotate_left(1);
        }
    }
}

async fn connect(server: &Authority, ca: &str) -> Result<Channel, transport::Error> {
    let tls = ClientTlsConfig::new().domain_name(NODE_HOST);
    Endpoint::from_shared(format!("https://{server}"))?
        .tls_config_with_verifier(tls, NodeVerifier::new(ca))?
        .http2_keep_alive_interval(PING_INTERVAL)
        .keep_alive_timeout(PING_INTERVAL)
        .connect()
        .await
}
