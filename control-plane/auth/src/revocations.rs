//! Tells open streams that somebody was revoked, as soon as this node has applied it.

use std::{sync::Arc, time::Duration};

use tidegate_consensus::{AppliedBatch, Consensus};
use tidegate_state::ResourceKind;
use tidegate_telemetry::tasks::Tasks;
use time::OffsetDateTime;
use tokio::{
    sync::{
        broadcast::{Receiver, error::RecvError},
        watch,
    },
    time::{Instant, sleep_until},
};
use tonic::Status;

use crate::{AuthError, Authenticator, EdgeIdentity, tls::Tls};

/// Watches over the right of edges to keep their streams.
#[derive(Debug, Clone)]
pub struct EdgeAccess {
    authenticator: Authenticator,
    tls: Tls,
    /// Changes when an identity was revoked; whose, is in the state.
    revocations: watch::Receiver<u64>,
}

impl EdgeAccess {
    /// Follows the log in a task of `tasks`.
    pub fn follow(
        consensus: &Consensus,
        authenticator: Authenticator,
        tls: Tls,
        tasks: &Tasks,
    ) -> Self {
        let (sender, revocations) = watch::channel(0);
        tasks.spawn("revocations", follow(consensus.events(), sender));
        Self {
            authenticator,
            tls,
            revocations,
        }
    }

    /// Authenticates an edge by the certificate that it presented to a relay. The relay has verified that the edge
    /// holds the key; this node verifies the issuer.
    ///
    /// # Errors
    /// Fails if the certificate is invalid, or if the edge is unknown or revoked.
    pub fn relayed(&self, certificate: &[u8]) -> Result<EdgeIdentity, AuthError> {
        let certificate = certificate.into();
        let checked = self.tls.check(
            std::slice::from_ref(&certificate),
            OffsetDateTime::now_utc(),
        );
        checked.map_err(|error| {
            tracing::warn!(%error, "a relay has shown a certificate that is not good");
            AuthError::CertificateInvalid
        })?;
        self.authenticator.shown(&certificate)
    }

    /// Resolves when the edge may not go on: it was revoked, or its certificate has ended. An edge has a new certificate
    /// long before, and comes back with it.
    pub async fn ended(&self, identity: &EdgeIdentity) -> Status {
        let mut revocations = self.revocations.clone();
        let left = identity.not_after - OffsetDateTime::now_utc();
        let end = Instant::now() + Duration::try_from(left).unwrap_or_default();
        loop {
            // Looked at first: it may have happened since the edge was let through.
            match self.authenticator.is_revoked(identity) {
                Ok(false) => {}
                Ok(true) => return AuthError::Revoked.status(),
                Err(error) => return error.status(),
            }
            tokio::select! {
                changed = revocations.changed() => if changed.is_err() {
                    return Status::unavailable("the node stops");
                },
                () = sleep_until(end) => return Status::unauthenticated("the certificate has ended"),
            }
        }
    }
}

async fn follow(mut events: Receiver<Arc<AppliedBatch>>, revocations: watch::Sender<u64>) {
    loop {
        let is_news = match events.recv().await {
            Ok(batch) => {
                let mut events = batch.events.iter();
                batch.reset
                    || events.any(|event| event.kind == ResourceKind::Identity && event.deleted)
            }
            Err(RecvError::Lagged(_)) => true,
            Err(RecvError::Closed) => return,
        };
        if is_news {
            revocations.send_modify(|count| *count += 1);
        }
    }
}
