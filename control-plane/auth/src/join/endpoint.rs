//! Verifies join tokens, records new members and issues their credentials.

use std::{error::Error, sync::Arc, time::Duration};

use bytes::Bytes;
use tidegate_consensus::Consensus;
use tidegate_identity::{Grant, Peer, PeerKind, Request as CertificateRequest, is_edge_name};
use tidegate_proto::join::v1::{
    Credentials, JoinNodeRequest, JoinRequest, NodeCredentials, RenewRequest,
};
use tidegate_state::{IdentityRecord, Op, Reply, Txn, op::Join, query};
use tidegate_telemetry::clock::now_ms;
use time::OffsetDateTime;
use tokio::time::Instant;

use super::{
    JoinError,
    renewal::{self, Refused},
};
use crate::{
    AuthError, Authenticator, Role, Token,
    keys::{ClusterFile, PropertyKeys},
    tls::Tls,
};

/// Time one joining may take: a newcomer tries again elsewhere.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Lets newcomers in and renews their certificates.
#[derive(Debug)]
pub struct JoinEndpoint {
    pub consensus: Consensus,
    pub authenticator: Authenticator,
    pub tls: Tls,
    pub cluster: Arc<ClusterFile>,
    pub property_keys: PropertyKeys,
}

/// A renewed certificate.
#[derive(Debug)]
pub struct Renewal {
    /// The edge that renewed.
    pub identity: IdentityRecord,
    pub credentials: Credentials,
}

impl JoinEndpoint {
    /// Admits an edge and issues its first certificate.
    ///
    /// # Errors
    /// Fails if the request or the token is invalid, or if the edge cannot be recorded.
    pub async fn join(&self, request: JoinRequest) -> Result<Credentials, JoinError> {
        let asked = read(&request.request)?;
        if !is_edge_name(asked.name()) {
            let expected = "1 to 128 letters, digits, '.', '_' or '-' as name of the edge";
            return Err(JoinError::InvalidRequest(expected.to_owned()));
        }
        let token_id = self.token(&request.token, Role::Edge).await?;
        let name = asked.name().to_owned();
        self.let_in(&token_id, &name, &asked).await?;
        let id = format!("{}/{name}", PeerKind::Edge.as_str());
        let identity = query::identity(&self.consensus.state(), &id)?;
        let identity = identity.ok_or_else(|| JoinError::UnknownEdge(name.clone()))?;
        // Somebody may have revoked it since.
        renewal::check(&identity.value, &asked)?;
        tracing::info!(edge = name, token_id, "edge joined");
        self.credentials(&identity.value, &asked)
    }

    /// Issues a new certificate to an edge that has joined.
    ///
    /// # Errors
    /// Fails if the edge is unknown or revoked, or if its certificate is foreign or expired too long ago.
    pub async fn renew(&self, request: RenewRequest) -> Result<Renewal, JoinError> {
        let asked = read(&request.request)?;
        let identity = self.identify(&request.chain, &asked).await?;
        let credentials = self.credentials(&identity, &asked)?;
        tracing::debug!(edge = asked.name(), "certificate renewed");
        Ok(Renewal {
            identity,
            credentials,
        })
    }

    /// Admits a node and returns its id and the cluster's secrets.
    ///
    /// # Errors
    /// Fails if the request or the token is invalid, or if the node cannot be recorded.
    pub async fn join_node(&self, request: JoinNodeRequest) -> Result<NodeCredentials, JoinError> {
        let asked = read(&request.request)?;
        let token_id = self.token(&request.token, Role::Node).await?;
        let node_id = self.let_in(&token_id, "", &asked).await?;
        let authorities = query::authorities(&self.consensus.state())?;
        let secrets = self.cluster.for_newcomer(&authorities);
        let secrets = secrets.map_err(|error| JoinError::Internal(error.to_string()))?;
        tracing::info!(node_id, token_id, "a node has joined and can be added");
        Ok(NodeCredentials {
            node_id,
            cluster_id: self.tls.cluster().to_owned(),
            secrets: secrets.into_bytes().into(),
        })
    }

    /// Checks a token and gives its id.
    async fn token(&self, text: &str, role: Role) -> Result<String, JoinError> {
        let refused = |error: AuthError| {
            tracing::warn!(%error, "a newcomer was refused");
            JoinError::Auth(error)
        };
        let token = Token::parse(text).ok_or_else(|| refused(AuthError::Invalid))?;
        let check = || self.authenticator.check(&token, now_ms());
        let mut identity = check();
        if matches!(identity, Err(AuthError::Invalid)) {
            // It may have been made on another node a moment ago.
            self.consensus.read_index(TIMEOUT).await?;
            identity = check();
        }
        let identity = identity.map_err(refused)?;
        if identity.role != role {
            return Err(refused(AuthError::Role(identity.role)));
        }
        Ok(identity.token_id)
    }

    /// Finds out who asks for a new certificate.
    async fn identify(
        &self,
        chain: &[Bytes],
        asked: &CertificateRequest,
    ) -> Result<IdentityRecord, JoinError> {
        let identify = || renewal::identify(&self.tls, &self.authenticator, chain, asked);
        let mut identity = identify();
        if matches!(identity, Err(Refused::Auth(AuthError::IdentityUnknown))) {
            // It may have joined through another node a moment ago. Else it must hear that it has to join again.
            self.consensus.read_index(TIMEOUT).await?;
            identity = identify();
        }
        identity.map_err(|refused| {
            tracing::warn!(edge = asked.name(), %refused, "certificate not renewed");
            JoinError::Renewal(refused)
        })
    }

    /// Writes that a newcomer has joined; gives the log index.
    async fn let_in(
        &self,
        token_id: &str,
        name: &str,
        asked: &CertificateRequest,
    ) -> Result<u64, JoinError> {
        let key_hash = asked.key_hash();
        let key = blake3::Hash::from_bytes(key_hash).to_hex();
        let txn = Txn {
            // Who becomes a node may ask again, perhaps another node, and gets the same number. An edge has its name for that,
            // and may have been forgotten since it asked first.
            idempotency_key: match name {
                "" => format!("join/{token_id}/{name}/{key}"),
                _ => String::new(),
            },
            actor: format!("token {token_id}"),
            time_ms: now_ms(),
            ops: vec![Op::from(Join {
                token_id: token_id.to_owned(),
                name: name.to_owned(),
                key_hash: Bytes::copy_from_slice(&key_hash),
            })],
            ..Txn::default()
        };
        let revision = match self.consensus.propose(txn, TIMEOUT).await? {
            Reply::Done { revision, .. } => revision,
            Reply::Rejected {
                code,
                message,
                path,
            } => {
                tracing::warn!(name, token_id, code, message, "a newcomer was refused");
                return Err(JoinError::Rejected {
                    code,
                    message,
                    path,
                });
            }
            Reply::Conflict { .. } => return Err(JoinError::Conflict),
        };
        // The leader may be ahead of this node.
        let deadline = Instant::now() + TIMEOUT;
        self.consensus.applied(revision, deadline).await?;
        Ok(revision)
    }

    fn credentials(
        &self,
        identity: &IdentityRecord,
        asked: &CertificateRequest,
    ) -> Result<Credentials, JoinError> {
        let edge = Peer {
            cluster: self.tls.cluster().to_owned(),
            kind: PeerKind::Edge,
            name: asked.name().to_owned(),
        };
        let internal = |error: &dyn Error| JoinError::Internal(error.to_string());
        let material = self.tls.current();
        let grant = Grant {
            tags: &identity.tags,
            relays: identity.relays,
        };
        let own = material.issuer.edge(
            &edge,
            asked,
            grant,
            OffsetDateTime::now_utc(),
            self.tls.life(),
        );
        let own = own.map_err(|error| internal(&error))?;
        let environment = query::environment(&self.consensus.state(), &identity.environment)?;
        let property_key = self.property_keys.secret(&identity.environment);
        let property_key = property_key.map_err(|error| internal(&error))?;
        let chain = std::iter::once(&own).chain(&material.bridges);
        Ok(Credentials {
            chain: chain
                .map(|certificate| Bytes::copy_from_slice(certificate))
                .collect(),
            authorities: material.authorities.clone(),
            control: self
                .consensus
                .status()
                .members
                .iter()
                .map(|member| format!("https://{}", member.grpc_address))
                .collect(),
            // An environment that is gone has no edges to serve.
            api_key_pepper: environment.map_or_else(Bytes::new, |found| found.value.api_key_pepper),
            property_key: Bytes::copy_from_slice(&property_key),
        })
    }
}

fn read(der: &[u8]) -> Result<CertificateRequest, JoinError> {
    CertificateRequest::read(der).map_err(|error| JoinError::InvalidRequest(error.to_string()))
}
