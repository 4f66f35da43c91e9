//! Operator API client that uses any node and retries a call until its outcome is known.

use std::{
    collections::BTreeMap,
    net::SocketAddr,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use anyhow::Context as _;
use tokio::time::{Instant, sleep, timeout};
use tonic::{
    Code, Request, Response, Status,
    metadata::{Ascii, MetadataValue},
    service::{Interceptor, interceptor::InterceptedService},
    transport::{Certificate, Channel, ClientTlsConfig, Endpoint},
};

/// Timeout of one attempt.
const ATTEMPT_TIMEOUT: Duration = Duration::from_secs(3);
/// Time after which the outcome of a call counts as unknown.
const RETRY_TIMEOUT: Duration = Duration::from_secs(20);
/// Delay before trying another node.
const RETRY_DELAY: Duration = Duration::from_millis(100);

/// A connection to one node.
pub(crate) type Node = InterceptedService<Channel, Bearer>;

/// Adds the bearer token to every call.
#[derive(Debug, Clone)]
pub(crate) struct Bearer(MetadataValue<Ascii>);

impl Interceptor for Bearer {
    fn call(&mut self, mut request: Request<()>) -> Result<Request<()>, Status> {
        let metadata = request.metadata_mut();
        metadata.insert("authorization", self.0.clone());
        request.set_timeout(ATTEMPT_TIMEOUT);
        Ok(request)
    }
}

/// The nodes that clients currently use, shared between clones.
#[derive(Debug, Clone, Default)]
pub(crate) struct Nodes(Arc<Mutex<Vec<SocketAddr>>>);

impl Nodes {
    pub(crate) fn set(&self, nodes: Vec<SocketAddr>) {
        *self.0.lock().unwrap_or_else(PoisonError::into_inner) = nodes;
    }

    pub(crate) fn all(&self) -> Vec<SocketAddr> {
        let nodes = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        nodes.clone()
    }
}

/// Client configuration: CA, token and node addresses.
#[derive(Debug, Clone)]
pub(crate) struct Access {
    tls: ClientTlsConfig,
    bearer: Bearer,
    pub(crate) nodes: Nodes,
}

impl Access {
    pub(crate) fn new(ca_pem: &str, token: &str, nodes: Nodes) -> anyhow::Result<Self> {
        let token = format!("Bearer {}", token.trim());
        Ok(Self {
            tls: ClientTlsConfig::new().ca_certificate(Certificate::from_pem(ca_pem)),
            bearer: Bearer(
                token
                    .parse()
                    .context("the token is not a valid header value")?,
            ),
            nodes,
        })
    }

    /// Creates a client with its own connections.
    pub(crate) fn client(&self) -> Client {
        Client {
            access: self.clone(),
            channels: BTreeMap::new(),
        }
    }
}

/// A client, bound to the runtime on which it is first used.
#[derive(Debug)]
pub(crate) struct Client {
    access: Access,
    channels: BTreeMap<SocketAddr, Channel>,
}

impl Client {
    /// Returns the connection to a node, opening it lazily.
    pub(crate) fn connection(&mut self, node: SocketAddr) -> Result<Node, Status> {
        let channel = match self.channels.get(&node) {
            Some(channel) => channel.clone(),
            None => {
                let channel = self.open(node).map_err(|error| {
                    Status::invalid_argument(format!("cannot connect to {node}: {error}"))
                })?;
                self.channels.insert(node, channel.clone());
                channel
            }
        };
        Ok(InterceptedService::new(channel, self.access.bearer.clone()))
    }

    fn open(&self, node: SocketAddr) -> Result<Channel, tonic::transport::Error> {
        let endpoint = Endpoint::from_shared(format!("https://{node}"))?
            .tls_config(self.access.tls.clone())?
            .connect_timeout(ATTEMPT_TIMEOUT)
            .tcp_nodelay(true)
            .http2_keep_alive_interval(ATTEMPT_TIMEOUT)
            .keep_alive_timeout(ATTEMPT_TIMEOUT);
        Ok(endpoint.connect_lazy())
    }

    /// Calls a random node once.
    pub(crate) async fn call_any<T>(
        &mut self,
        call: impl AsyncFn(Node) -> Result<Response<T>, Status>,
    ) -> Result<T, Status> {
        let nodes = self.access.nodes.all();
        let node = nodes[rand::random_range(0..nodes.len())];
        self.call_node(node, call).await
    }

    /// Calls the given node once.
    pub(crate) async fn call_node<T>(
        &mut self,
        node: SocketAddr,
        call: impl AsyncFn(Node) -> Result<Response<T>, Status>,
    ) -> Result<T, Status> {
        let response = timeout(ATTEMPT_TIMEOUT, call(self.connection(node)?)).await;
        let response = response.map_err(|_elapsed| Status::deadline_exceeded("no response"))??;
        Ok(response.into_inner())
    }

    /// Retries on random nodes until the outcome is known. The call must carry an idempotency key.
    ///
    /// The outcome is still unknown if [`is_indeterminate`] holds for the returned error.
    pub(crate) async fn call_with_retry<T>(
        &mut self,
        call: impl AsyncFn(Node) -> Result<Response<T>, Status>,
    ) -> Result<T, Status> {
        let end = Instant::now() + RETRY_TIMEOUT;
        loop {
            match self.call_any(&call).await {
                Err(status) if is_indeterminate(&status) && Instant::now() < end => {
                    sleep(RETRY_DELAY).await
                }
                response => return response,
            }
        }
    }
}

/// Returns true for errors that leave it unknown whether the call took effect.
pub(crate) fn is_indeterminate(status: &Status) -> bool {
    matches!(
        status.code(),
        Code::Unavailable
            | Code::DeadlineExceeded
            | Code::Cancelled
            | Code::Unknown
            | Code::Internal
            // A full disk rejects this attempt, but an earlier one may still be in flight.
            | Code::ResourceExhausted
    )
}
