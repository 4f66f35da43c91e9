//! Joining and renewing, as calls to one node.

use std::{fmt::Write as _, time::Duration};

use tidegate_proto::join::v1::{
    Credentials, JoinRequest, RenewRequest, join_service_client::JoinServiceClient,
};
use tonic::{Code, Status, transport::Endpoint};

use super::state::{Membership, Secrets};
use crate::config::{CONTROL_MAX, is_control_url};

/// Time one node has to connect, and again to answer.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Why there is no new certificate.
#[derive(Debug, thiserror::Error)]
pub(super) enum CallError {
    /// Another node, or a later attempt, may do.
    #[error("cannot connect")]
    Transport(#[from] tonic::transport::Error),
    /// The same.
    #[error("the node does not answer")]
    Silent,
    /// The same.
    #[error("the node does not answer: {0}")]
    Unavailable(Box<Status>),
    /// Every node would say it.
    #[error("refused: {}", .0.message())]
    Refused(Box<Status>),
    #[error(transparent)]
    Request(#[from] rcgen::Error),
    #[error("this edge has neither a certificate nor a token")]
    NothingToShow,
}

impl From<Status> for CallError {
    fn from(status: Status) -> Self {
        match status.code() {
            Code::Unauthenticated
            | Code::PermissionDenied
            | Code::FailedPrecondition
            | Code::AlreadyExists
            | Code::NotFound
            | Code::InvalidArgument => Self::Refused(Box::new(status)),
            _ => Self::Unavailable(Box::new(status)),
        }
    }
}

/// How an edge proves that it may have a certificate.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Proof {
    /// By the certificate it has, and its key.
    Certificate,
    /// By the token of its bundle.
    Token,
}

impl Membership {
    /// Asks the node at `url` for a certificate. Nothing changes before [`Membership::take`].
    pub(super) async fn ask(&self, url: &str, proof: Proof) -> Result<Credentials, CallError> {
        let endpoint = Endpoint::from_shared(url.to_owned())?
            .tls_config(self.trusting())?
            .timeout(TIMEOUT);
        // The endpoint's own timeout for this ends with TCP, which the kernel of a node that hangs still answers.
        let channel = tokio::time::timeout(TIMEOUT, endpoint.connect()).await;
        let channel = channel.map_err(|_elapsed| CallError::Silent)??;
        let mut client = JoinServiceClient::new(channel);
        let request = tidegate_identity::request(&self.key, &self.kept.name)?.into();
        let answer = match proof {
            Proof::Certificate => {
                let chain = self.kept.chain_der();
                let chain = chain.iter().map(|der| der.to_vec().into()).collect();
                client.renew(RenewRequest { chain, request }).await
            }
            Proof::Token => {
                let token = self.token.clone().ok_or(CallError::NothingToShow)?;
                client.join(JoinRequest { token, request }).await
            }
        };
        Ok(answer?.into_inner())
    }

    /// Goes on with new credentials, and keeps them.
    pub(super) fn take(&mut self, credentials: &Credentials) -> Result<(), super::StoreError> {
        self.secrets = Some(Secrets {
            pepper: credentials.api_key_pepper.clone(),
            property_key: credentials.property_key.clone(),
        });
        let mut chain = String::new();
        for der in &credentials.chain {
            // Writing to a String cannot fail.
            let _ = write!(chain, "{}", pem(der));
        }
        self.kept.chain = chain;
        let learnt = credentials.control.iter();
        let learnt = learnt.filter(|url| is_control_url(url)).take(CONTROL_MAX);
        self.kept.learnt = learnt.cloned().collect();
        credentials
            .authorities
            .clone_into(&mut self.kept.authorities);
        self.store.write(&self.kept)
    }
}

/// One certificate as PEM (RFC 7468).
fn pem(der: &[u8]) -> String {
    tidegate_identity::certificate_pem(&der.into())
}
