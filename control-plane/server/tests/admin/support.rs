//! Starts the real binary on free ports and calls it as a client does: TLS, token, gRPC.

use std::{
    io::{BufRead as _, BufReader},
    path::{Path, PathBuf},
    process::{Child, Command, Stdio},
};

use anyhow::{Context as _, Result};
use serde_json::Value;
use tidegate_proto::admin::v1::{
    ApplyRequest, SourceDocument, api_service_client::ApiServiceClient,
    application_service_client::ApplicationServiceClient,
    cluster_service_client::ClusterServiceClient, debug_service_client::DebugServiceClient,
    edge_service_client::EdgeServiceClient, gateway_service_client::GatewayServiceClient,
    member_service_client::MemberServiceClient, quota_service_client::QuotaServiceClient,
    subscription_service_client::SubscriptionServiceClient,
    token_service_client::TokenServiceClient, user_service_client::UserServiceClient,
    watch_service_client::WatchServiceClient,
};
use tidegate_testkit::TEST_TIMEOUT;
use tonic::{
    Request, Status,
    metadata::{Ascii, MetadataValue},
    service::{Interceptor, interceptor::InterceptedService},
    transport::{Certificate, Channel, ClientTlsConfig, Endpoint},
};

/// A channel whose calls carry a token.
pub(crate) type Authorised = InterceptedService<Channel, Bearer>;

/// Adds a bearer token to every call.
#[derive(Clone)]
pub(crate) struct Bearer(Option<MetadataValue<Ascii>>);

impl Interceptor for Bearer {
    fn call(&mut self, mut request: Request<()>) -> Result<Request<()>, Status> {
        if let Some(token) = &self.0 {
            request
                .metadata_mut()
                .insert("authorization", token.clone());
        }
        Ok(request)
    }
}

/// A running control-plane node; killed when dropped.
pub(crate) struct Node {
    child: Child,
    data_dir: PathBuf,
    grpc: String,
}

impl Node {
    /// Starts a standalone node and waits until it serves.
    pub(crate) fn start(data_dir: &Path) -> Result<Self> {
        Self::start_with(data_dir, &[])
    }

    /// Like `start`, with additional settings.
    pub(crate) fn start_with(data_dir: &Path, settings: &[&str]) -> Result<Self> {
        Self::start_on("127.0.0.1:0", data_dir, settings)
    }

    /// Like `start_with`, on the given listen address.
    pub(crate) fn start_on(listen: &str, data_dir: &Path, settings: &[&str]) -> Result<Self> {
        let mut child = Command::new(env!("CARGO_BIN_EXE_tidegate-control"))
            .args(["--bootstrap", "--timing", "dev", "--parent-bound"])
            .args(["--grpc", listen, "--raft", listen])
            .args(["--rest", "127.0.0.1:0"])
            .arg("--data-dir")
            .arg(data_dir)
            .args(settings)
            .stdout(Stdio::piped())
            .spawn()?;
        let stdout = child.stdout.take().context("no standard output")?;
        let mut line = String::new();
        BufReader::new(stdout).read_line(&mut line)?;
        let ready: Value = serde_json::from_str(&line)
            .with_context(|| format!("the node did not become ready: {line:?}"))?;
        let grpc = ready["grpc"]
            .as_str()
            .context("no gRPC address")?
            .replace("0.0.0.0", "127.0.0.1");
        Ok(Self {
            child,
            data_dir: data_dir.to_owned(),
            grpc,
        })
    }

    /// Stops the node gracefully and returns whether it exited successfully.
    pub(crate) fn stop(mut self) -> Result<bool> {
        let pid = nix::unistd::Pid::from_raw(i32::try_from(self.child.id())?);
        nix::sys::signal::kill(pid, nix::sys::signal::Signal::SIGTERM)?;
        Ok(self.child.wait()?.success())
    }

    /// Kills the node.
    pub(crate) fn kill(mut self) -> Result<()> {
        self.child.kill()?;
        self.child.wait()?;
        Ok(())
    }

    /// Returns the admin token written at bootstrap.
    pub(crate) fn admin_token(&self) -> Result<String> {
        Ok(std::fs::read_to_string(self.data_dir.join("admin-token"))?
            .trim()
            .to_owned())
    }

    /// Address of the gRPC port.
    pub(crate) fn grpc(&self) -> &str {
        &self.grpc
    }

    /// Opens a connection without credentials.
    pub(crate) async fn channel(&self) -> Result<Channel> {
        let ca = std::fs::read(self.data_dir.join("ca.pem"))?;
        let tls = ClientTlsConfig::new().ca_certificate(Certificate::from_pem(ca));
        let endpoint = Endpoint::from_shared(format!("https://{}", self.grpc))?;
        Ok(endpoint
            .tls_config(tls)?
            .connect_timeout(TEST_TIMEOUT)
            .connect()
            .await?)
    }

    /// All clients, calling with `token`.
    pub(crate) async fn clients(&self, token: Option<&str>) -> Result<Clients> {
        let token = token
            .map(|token| format!("Bearer {token}").parse())
            .transpose()?;
        let channel = InterceptedService::new(self.channel().await?, Bearer(token));
        Ok(Clients {
            apis: ApiServiceClient::new(channel.clone()),
            applications: ApplicationServiceClient::new(channel.clone()),
            subscriptions: SubscriptionServiceClient::new(channel.clone()),
            tokens: TokenServiceClient::new(channel.clone()),
            cluster: ClusterServiceClient::new(channel.clone()),
            debug: DebugServiceClient::new(channel.clone()),
            edges: EdgeServiceClient::new(channel.clone()),
            gateways: GatewayServiceClient::new(channel.clone()),
            members: MemberServiceClient::new(channel.clone()),
            quotas: QuotaServiceClient::new(channel.clone()),
            users: UserServiceClient::new(channel.clone()),
            watch: WatchServiceClient::new(channel),
        })
    }

    /// All clients, calling as the administrator.
    pub(crate) async fn admin(&self) -> Result<Clients> {
        self.clients(Some(&self.admin_token()?)).await
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// One client per service.
pub(crate) struct Clients {
    pub(crate) apis: ApiServiceClient<Authorised>,
    pub(crate) applications: ApplicationServiceClient<Authorised>,
    pub(crate) subscriptions: SubscriptionServiceClient<Authorised>,
    pub(crate) tokens: TokenServiceClient<Authorised>,
    pub(crate) cluster: ClusterServiceClient<Authorised>,
    pub(crate) debug: DebugServiceClient<Authorised>,
    pub(crate) edges: EdgeServiceClient<Authorised>,
    pub(crate) gateways: GatewayServiceClient<Authorised>,
    pub(crate) members: MemberServiceClient<Authorised>,
    pub(crate) quotas: QuotaServiceClient<Authorised>,
    pub(crate) users: UserServiceClient<Authorised>,
    pub(crate) watch: WatchServiceClient<Authorised>,
}

/// A small definition in the runtime spelling.
pub(crate) fn definition(id: &str, name: &str, path: &str) -> Value {
    serde_json::json!({
        "id": id,
        "name": name,
        "apiVersion": "1.0",
        "definitionVersion": "4.0.0",
        "type": "proxy",
        "listeners": [{
            "type": "http",
            "paths": [{"path": path}],
            "entrypoints": [{"type": "http-proxy"}],
        }],
        "endpointGroups": [{
            "name": "default",
            "type": "http-proxy",
            "endpoints": [{
                "name": "one",
                "type": "http-proxy",
                "configuration": {"target": "http://127.0.0.1:9000"},
            }],
        }],
        "plans": [
            {
                "id": format!("{id}-free"), "name": "Free", "status": "published",
                "security": {"type": "key-less"},
            },
            {
                "id": format!("{id}-gold"), "name": "Gold", "status": "published",
                "security": {"type": "api-key"},
            },
        ],
        "flows": [],
    })
}

/// A request that applies documents.
pub(crate) fn apply(documents: &[&Value], deploy: bool) -> ApplyRequest {
    let documents = documents
        .iter()
        .enumerate()
        .map(|(index, document)| SourceDocument {
            name: format!("api-{index}.json"),
            content: document.to_string().into_bytes().into(),
        });
    ApplyRequest {
        documents: documents.collect(),
        deploy,
        ..ApplyRequest::default()
    }
}
