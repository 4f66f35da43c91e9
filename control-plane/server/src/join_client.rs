//! The other side: how this node gets into a cluster, once, by the token of its join bundle.
//!
//! What nodes share comes over TLS, from a node that the authorities in the bundle vouch for; nobody else sees the token.
//! Then this node can talk to the others, and has a part in nothing before `tidegate cluster add`.

use std::{fs, path::PathBuf, time::Duration};

use rcgen::KeyPair;
use tidegate_control_auth::{
    keys::{ClusterFile, ClusterFileError},
    private_file::{self, FileError},
};
use tidegate_identity::{JoinBundle, NODE_HOST};
use tidegate_proto::join::v1::{
    JoinNodeRequest, NodeCredentials, join_service_client::JoinServiceClient,
};
use tidegate_telemetry::service_manager;
use tonic::{
    Code, Status,
    transport::{Certificate, ClientTlsConfig, Endpoint},
};

use crate::{
    bootstrap::{self, BootstrapError},
    config::{Config, ConfigError},
    node::{NodeError, NodeFile},
};

/// The key this node joins with. It is gone when the node has joined: from then on nodes certify themselves.
const KEY_FILE: &str = "join.key";
/// Time one node has to connect, and again to answer.
const TIMEOUT: Duration = Duration::from_secs(10);
/// Pause after nobody answered.
const PAUSE: Duration = Duration::from_secs(2);

/// Why this node does not get into its cluster.
#[derive(Debug, thiserror::Error)]
pub(crate) enum EnterError {
    #[error(transparent)]
    Config(#[from] ConfigError),
    #[error(transparent)]
    File(#[from] FileError),
    #[error(transparent)]
    Node(#[from] NodeError),
    #[error(transparent)]
    ClusterFile(#[from] ClusterFileError),
    #[error(transparent)]
    Bootstrap(#[from] BootstrapError),
    #[error("cannot make a key, or {KEY_FILE} is damaged")]
    Key(#[from] rcgen::Error),
    #[error("the cluster refuses this node: {0}")]
    Refused(String),
    #[error("{} holds the secrets of another cluster; take it away, or name another file (--cluster-key)", .0.display())]
    OtherCluster(PathBuf),
    #[error("a node of the cluster gave an answer that this release does not understand")]
    Answer,
}

/// Joins the cluster of the join bundle, unless the data directory belongs to a node already.
///
/// Waits as long as nobody answers; a refusal is final.
pub(crate) async fn enter(config: &mut Config) -> Result<(), EnterError> {
    let joins = config.placement.node_id == 0;
    let Some(source) = config.placement.join.as_ref().filter(|_| joins) else {
        return Ok(());
    };
    let bundle = source.read()?;
    let key_file = config.data_dir.join(KEY_FILE);
    let key = key(&key_file)?;
    let request = JoinNodeRequest {
        token: bundle.token.clone(),
        request: tidegate_identity::request(&key, "node")?.into(),
    };
    let given = loop {
        if let Some(given) = ask_all(&bundle, &request).await? {
            break given;
        }
        service_manager::ready("waiting for a node of the cluster to answer");
        tokio::time::sleep(PAUSE).await;
    };
    keep(config, &given)?;
    config.placement.node_id = given.node_id;
    if let Err(error) = fs::remove_file(key_file) {
        tracing::debug!(%error, "the key for joining is left, and of no use");
    }
    let NodeCredentials {
        node_id,
        cluster_id,
        ..
    } = given;
    tracing::info!(node_id, cluster_id, "joined");
    Ok(())
}

/// The key of a try before this one, or a new one: the same key gets the same number.
fn key(path: &std::path::Path) -> Result<KeyPair, EnterError> {
    if let Some(pem) = private_file::read(path)? {
        return Ok(KeyPair::from_pem(&String::from_utf8_lossy(&pem))?);
    }
    let key = KeyPair::generate()?;
    private_file::write(path, key.serialize_pem().as_bytes())?;
    Ok(key)
}

/// Asks the nodes of the bundle in turn; `None` if none of them answers.
async fn ask_all(
    bundle: &JoinBundle,
    request: &JoinNodeRequest,
) -> Result<Option<NodeCredentials>, EnterError> {
    for url in &bundle.control {
        match ask(bundle, url, request).await {
            Ok(given) => return Ok(Some(given)),
            Err(status) if is_final(&status) => {
                return Err(EnterError::Refused(status.message().to_owned()));
            }
            Err(status) => tracing::warn!(url, %status, "not joined yet"),
        }
    }
    Ok(None)
}

/// The token goes to a node that shows a certificate of the cluster, and to nobody else.
async fn ask(
    bundle: &JoinBundle,
    url: &str,
    request: &JoinNodeRequest,
) -> Result<NodeCredentials, Status> {
    let tls = ClientTlsConfig::new()
        .ca_certificate(Certificate::from_pem(&bundle.authorities))
        .domain_name(NODE_HOST);
    let connecting = async {
        let endpoint = Endpoint::from_shared(url.to_owned())?.tls_config(tls)?;
        endpoint.timeout(TIMEOUT).connect().await
    };
    // The endpoint's own timeout ends with TCP, which the kernel of a node that hangs still answers.
    let channel = tokio::time::timeout(TIMEOUT, connecting)
        .await
        .map_err(|_elapsed| Status::deadline_exceeded("the node does not answer"))?
        .map_err(|error| Status::from_error(error.into()))?;
    let mut client = JoinServiceClient::new(channel);
    Ok(client.join_node(request.clone()).await?.into_inner())
}

/// True if every node would say the same.
fn is_final(status: &Status) -> bool {
    matches!(
        status.code(),
        Code::Unauthenticated
            | Code::PermissionDenied
            | Code::FailedPrecondition
            | Code::NotFound
            | Code::InvalidArgument
            | Code::Unimplemented
    )
}

/// Writes what this node needs from now on.
fn keep(config: &Config, given: &NodeCredentials) -> Result<(), EnterError> {
    let secrets = ClusterFile::decode(&given.secrets).filter(|_| given.node_id != 0);
    let secrets = secrets.ok_or(EnterError::Answer)?;
    let path = &config.keys.cluster_key;
    let before = ClusterFile::read(path)?;
    if before.is_some_and(|before| before.key.public_key() != secrets.key.public_key()) {
        return Err(EnterError::OtherCluster(path.clone()));
    }
    secrets.write(path)?;
    bootstrap::keep_cluster_id(&config.data_dir, &given.cluster_id)?;
    // Last: a directory that belongs to a node has everything.
    NodeFile::open(&config.data_dir, given.node_id)?;
    Ok(())
}
