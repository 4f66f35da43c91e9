//! A control plane of real processes, with an admin client.

use std::{fs, net::SocketAddr, time::Duration};

use anyhow::Context as _;
use serde_json::Value;
use tidegate_proto::admin::v1::{
    ApplyRequest, ApplyResult, ClusterStatus, GetStatusRequest, SourceDocument,
    api_service_client::ApiServiceClient, cluster_service_client::ClusterServiceClient,
};
use tidegate_testkit::System;
use tonic::{
    Request, Status,
    metadata::{Ascii, MetadataValue},
    transport::{Certificate, Channel, ClientTlsConfig, Endpoint},
};

use crate::programs;

/// Maximum size of an API service message.
const MESSAGE_BYTES_MAX: usize = 32 << 20;
/// Call timeout. It is generous because latency is what is measured.
const TIMEOUT: Duration = Duration::from_secs(120);

/// A cluster run by `tidegate dev`.
#[derive(Debug)]
pub(crate) struct Cluster {
    pub(crate) system: System,
    nodes: usize,
    authorities: String,
    token: MetadataValue<Ascii>,
}

impl Cluster {
    /// Starts `nodes` voters with extra `tidegate dev` arguments, using the binaries next to this
    /// one.
    pub(crate) fn start(nodes: usize, arguments: &[&str]) -> anyhow::Result<Self> {
        Self::start_with(nodes, arguments, &[])
    }

    /// Like [`Cluster::start`], with environment variables for the nodes.
    pub(crate) fn start_with(
        nodes: usize,
        arguments: &[&str],
        variables: &[(&str, &str)],
    ) -> anyhow::Result<Self> {
        let program = programs::folder()?.join("tidegate");
        let program = program.to_str().context("the path is UTF-8")?;
        let count = nodes.to_string();
        let system = System::start_with(
            program,
            &[&["--nodes", &count], arguments].concat(),
            variables,
        )?;
        let endpoints: Value = serde_json::from_str(&fs::read_to_string(system.endpoints_file())?)?;
        let read = |name: &str| {
            let path = endpoints[name]
                .as_str()
                .context("endpoints.json names it")?;
            fs::read_to_string(path).with_context(|| format!("cannot read {path}"))
        };
        let token = format!("Bearer {}", read("admin_token_file")?.trim());
        let authorities = read("ca_file")?;
        Ok(Self {
            system,
            nodes,
            authorities,
            token: token.parse()?,
        })
    }

    /// Processes of all nodes.
    pub(crate) fn pids(&self) -> anyhow::Result<Vec<u32>> {
        let pid = |number| self.system.pid(&format!("control-{number}"));
        (1..=self.nodes).map(pid).collect()
    }

    /// Returns a node's admin address. Nodes are numbered from 1.
    pub(crate) fn address(&self, node: usize) -> anyhow::Result<SocketAddr> {
        let index = node.checked_sub(1).context("nodes count from 1")?;
        self.system.address("control", index, "grpc")
    }

    /// Returns the admin addresses, leader first.
    pub(crate) async fn addresses(&self) -> anyhow::Result<Vec<SocketAddr>> {
        let leader = self.status(&self.connect(1).await?).await?.leader_id;
        let leader = usize::try_from(leader)?;
        let others = (1..=self.nodes).filter(|node| *node != leader);
        let nodes = std::iter::once(leader).chain(others);
        nodes.map(|node| self.address(node)).collect()
    }

    /// Returns the cluster status as one node sees it.
    pub(crate) async fn status(&self, channel: &Channel) -> Result<ClusterStatus, Status> {
        let mut client = ClusterServiceClient::new(channel.clone());
        let status = client.get_status(self.authorised(GetStatusRequest {}));
        Ok(status.await?.into_inner())
    }

    /// Connects to one node; nodes count from 1.
    pub(crate) async fn connect(&self, node: usize) -> anyhow::Result<Channel> {
        self.connect_to(self.address(node)?).await
    }

    /// Connects to the node at an address.
    pub(crate) async fn connect_to(&self, address: SocketAddr) -> anyhow::Result<Channel> {
        connect(address, &self.authorities).await
    }

    /// Applies definitions and deploys them.
    pub(crate) async fn deploy(
        &self,
        channel: &Channel,
        definitions: Vec<Vec<u8>>,
    ) -> Result<Vec<ApplyResult>, Status> {
        let documents = definitions.into_iter().map(|definition| SourceDocument {
            name: "bench.json".to_owned(),
            content: definition.into(),
        });
        let request = ApplyRequest {
            documents: documents.collect(),
            deploy: true,
            ..ApplyRequest::default()
        };
        let mut client = ApiServiceClient::new(channel.clone())
            .max_encoding_message_size(MESSAGE_BYTES_MAX)
            .max_decoding_message_size(MESSAGE_BYTES_MAX);
        let applied = client.apply(self.authorised(request)).await?;
        Ok(applied.into_inner().results)
    }

    /// Builds a request with the admin token.
    pub(crate) fn authorised<T>(&self, message: T) -> Request<T> {
        authorised(message, &self.token)
    }

    /// Creates a token of a user, and returns its secret.
    pub(crate) fn user_token(&self, user: &str) -> anyhow::Result<String> {
        #[derive(serde::Deserialize)]
        struct Created {
            secret: String,
        }

        let created = self
            .system
            .json(&["token", "create", "bench", "--user", user])?;
        Ok(serde_json::from_value::<Created>(created)?.secret)
    }

    /// Returns the admin token.
    pub(crate) fn token(&self) -> MetadataValue<Ascii> {
        self.token.clone()
    }
}

/// Builds a request with a token.
pub(crate) fn authorised<T>(message: T, token: &MetadataValue<Ascii>) -> Request<T> {
    let mut request = Request::new(message);
    request.set_timeout(TIMEOUT);
    let metadata = request.metadata_mut();
    metadata.insert("authorization", token.clone());
    request
}

/// Connects over TLS, trusting the given CAs.
pub(crate) async fn connect(address: SocketAddr, authorities: &str) -> anyhow::Result<Channel> {
    let tls = ClientTlsConfig::new().ca_certificate(Certificate::from_pem(authorities));
    let endpoint = Endpoint::from_shared(format!("https://{address}"))?;
    let endpoint = endpoint.tls_config(tls)?.tcp_nodelay(true);
    let connected = endpoint.connect().await;
    connected.with_context(|| format!("cannot connect to {address}"))
}
