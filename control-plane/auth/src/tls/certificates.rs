//! The current TLS configuration of this node, and the task that renews it.

use std::{path::PathBuf, sync::Arc, time::Duration};

use rustls::{
    ServerConfig,
    pki_types::{CertificateDer, UnixTime},
    server::{ClientHello, ResolvesServerCert},
    sign::CertifiedKey,
};
use tidegate_consensus::{AppliedBatch, Consensus, PeerTls};
use tidegate_identity::Certificate;
use tidegate_state::{ResourceKind, query};
use tidegate_telemetry::tasks::Tasks;
use time::OffsetDateTime;
use tokio::{
    sync::{
        broadcast::{Receiver, error::RecvError},
        watch,
    },
    time::{Instant, sleep_until},
};

use super::{
    error::TlsError,
    material::{Material, Place},
};
use crate::{
    keys::{ClusterFile, KeyHolder, newer},
    private_file,
};

/// Pause after new certificates could not be made.
const RETRY_AFTER: Duration = Duration::from_secs(5);
/// Longest time between two looks at the clock: a machine that sleeps, or whose clock is set, gives no sign of it.
const LOOK_EVERY: Duration = Duration::from_secs(10);

/// Life an authority should have left. Certificates are made anew every day, so this is said every day.
const AUTHORITY_DAYS_MIN: i64 = 30;

/// The certificates in force, for everything that listens or connects.
#[derive(Clone)]
pub struct Tls {
    shared: Arc<Shared>,
}

struct Shared {
    keys: Arc<dyn KeyHolder>,
    place: Place,
    /// What the state does not know yet.
    cluster: Arc<ClusterFile>,
    files: AuthorityFiles,
    current: watch::Sender<Arc<Material>>,
}

/// Where the authorities are written.
#[derive(Debug)]
pub struct AuthorityFiles {
    /// For this node at its next start.
    pub cluster_key: PathBuf,
    /// For operators.
    pub ca: PathBuf,
}

impl std::fmt::Debug for Tls {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Tls").finish_non_exhaustive()
    }
}

impl ResolvesServerCert for Tls {
    fn resolve(&self, _hello: ClientHello<'_>) -> Option<Arc<CertifiedKey>> {
        Some(Arc::clone(&self.current().shown))
    }
}

impl Tls {
    /// Issues the first certificates of this process, from the CAs known before the state is open.
    ///
    /// They may have expired with their CA. The state may have a newer one, and [`Tls::follow`] checks it before any
    /// peer sees them.
    ///
    /// # Errors
    /// Fails if no CA is known, or if it cannot issue the certificates.
    pub fn new(
        keys: Arc<dyn KeyHolder>,
        place: Place,
        cluster: Arc<ClusterFile>,
        files: AuthorityFiles,
    ) -> Result<Self, TlsError> {
        let make = |at| Material::make(&cluster.authorities, &*keys, &place, at);
        let made = match make(OffsetDateTime::now_utc()) {
            Err(TlsError::Ended(end)) => make(end - time::Duration::SECOND),
            made => made,
        }?;
        Ok(Self {
            shared: Arc::new(Shared {
                keys,
                place,
                cluster,
                files,
                current: watch::Sender::new(Arc::new(made)),
            }),
        })
    }

    /// Renews from the CAs in the state, and keeps doing so in the background.
    ///
    /// # Errors
    /// Fails if the CAs cannot be read, or cannot issue valid certificates.
    pub fn follow(&self, consensus: &Consensus, tasks: &Tasks) -> Result<(), TlsError> {
        let events = consensus.events();
        self.renew(consensus)?;
        let (tls, consensus) = (self.clone(), consensus.clone());
        tasks.spawn("certificates", async move {
            tls.keep(&consensus, events).await;
        });
        Ok(())
    }

    /// What is shown and trusted now.
    pub fn current(&self) -> Arc<Material> {
        Arc::clone(&self.shared.current.borrow())
    }

    /// What this node shows to others, and whom it trusts.
    pub fn client(&self) -> PeerTls {
        self.current().client.clone()
    }

    /// When the certificate of this node ends, milliseconds since the Unix epoch.
    pub fn ends_ms(&self) -> u64 {
        let ends = self.current().own.not_after.unix_timestamp();
        u64::try_from(ends).map_or(0, |seconds| seconds.saturating_mul(1000))
    }

    /// The server side of a port that asks nobody for a certificate. It shows the newest of this node.
    pub fn without_clients(&self) -> ServerConfig {
        ServerConfig::builder()
            .with_no_client_auth()
            .with_cert_resolver(Arc::new(self.clone()))
    }

    /// How long the certificates of edges and nodes live.
    pub fn life(&self) -> time::Duration {
        self.shared.place.life
    }

    /// Id of the cluster, which certificates name.
    pub fn cluster(&self) -> &str {
        &self.shared.place.cluster
    }

    /// Checks that an authority of this cluster issued a certificate, which was in force at `at`.
    pub(crate) fn check(
        &self,
        chain: &[CertificateDer<'_>],
        at: OffsetDateTime,
    ) -> Result<(), rustls::Error> {
        let (own, bridges) = chain
            .split_first()
            .ok_or(rustls::Error::NoCertificatesPresented)?;
        let at = u64::try_from(at.unix_timestamp()).unwrap_or_default();
        let at = UnixTime::since_unix_epoch(Duration::from_secs(at));
        let material = self.current();
        material.verifier.verify_client_cert(own, bridges, at)?;
        Ok(())
    }

    /// True if a certificate that TLS has accepted belongs to this cluster.
    pub(super) fn is_ours(&self, certificate: &Certificate) -> bool {
        certificate.peer.cluster == self.shared.place.cluster
    }

    /// Makes new certificates with the newest authority of the state.
    fn renew(&self, consensus: &Consensus) -> Result<(), TlsError> {
        let Shared {
            keys,
            place,
            cluster,
            files,
            ..
        } = &*self.shared;
        let known = query::authorities(&consensus.state())?;
        let authorities = newer(known, &cluster.authorities);
        let made = Material::make(&authorities, &**keys, place, OffsetDateTime::now_utc())?;
        let days_left = (made.issuer.not_after() - OffsetDateTime::now_utc()).whole_days();
        if days_left < AUTHORITY_DAYS_MIN {
            tracing::error!(
                alarm = "AUTHORITY_ENDS",
                days_left,
                "no certificates after that: tidegate cluster rotate ca"
            );
        }
        let known = private_file::read(&files.ca)?;
        // A full disk must not keep certificates from being renewed.
        if known.as_deref() != Some(made.authorities.as_bytes()) {
            private_file::write(&files.ca, made.authorities.as_bytes())?;
        }
        if let Err(error) = cluster.renew(&files.cluster_key, &authorities) {
            let error = &error as &dyn std::error::Error;
            tracing::warn!(
                error,
                "the key file of the cluster lacks the newest authority"
            );
        }
        consensus.renew_tls(&made.client);
        self.shared.current.send_replace(Arc::new(made));
        Ok(())
    }

    async fn keep(&self, consensus: &Consensus, mut events: Receiver<Arc<AppliedBatch>>) {
        let mut retry = None;
        loop {
            let own = self.current().own.clone();
            let left = own.renewal() - OffsetDateTime::now_utc();
            let left = Duration::try_from(left).unwrap_or(Duration::ZERO);
            let due = retry.unwrap_or_else(|| Instant::now() + left.min(LOOK_EVERY));
            let is_needed = tokio::select! {
                batch = events.recv() => match batch {
                    Ok(batch) => {
                        let mut kinds = batch.events.iter().map(|event| event.kind);
                        batch.reset || kinds.any(|kind| kind == ResourceKind::Authority)
                    }
                    Err(RecvError::Lagged(_)) => true,
                    Err(RecvError::Closed) => return,
                },
                () = sleep_until(due) => retry.is_some() || own.is_due(OffsetDateTime::now_utc()),
            };
            if !is_needed {
                continue;
            }
            let renewed = self.renew(consensus);
            retry = None;
            if let Err(error) = renewed {
                retry = Some(Instant::now() + RETRY_AFTER);
                let error = &error as &dyn std::error::Error;
                tracing::error!(alarm = "CERTIFICATE", error, "no new certificates");
            }
        }
    }
}

#[cfg(test)]
pub(super) mod tests {
    use bytes::Bytes;
    use tidegate_identity::first_authority;
    use tidegate_state::AuthorityRecord;

    use super::*;
    use crate::keys::{KeyError, SealedKeys};

    /// Of a cluster whose authority began at `born`, and lives for ten years.
    pub(crate) fn tls_since(born: OffsetDateTime) -> Tls {
        let cluster = ClusterFile::make(|keys| {
            let kept = keys.make_authority()?;
            let key = keys.authority(&kept)?;
            let life = 10 * time::Duration::days(365);
            let certificate = first_authority(&key, "c", born, life);
            Ok(AuthorityRecord {
                number: 1,
                certificate: Bytes::copy_from_slice(&certificate.map_err(KeyError::from)?),
                key: kept,
                ..AuthorityRecord::default()
            })
        });
        let cluster = Arc::new(cluster.unwrap());
        let keys = Arc::new(SealedKeys::new(&*cluster.key).unwrap());
        let place = Place {
            cluster: "c".to_owned(),
            node_id: 1,
            hosts: Vec::new(),
            life: time::Duration::days(1),
        };
        let files = AuthorityFiles {
            cluster_key: PathBuf::new(),
            ca: PathBuf::new(),
        };
        Tls::new(keys, place, cluster, files).unwrap()
    }

    #[test]
    fn a_node_starts_although_the_authority_in_its_file_has_ended() {
        let born = OffsetDateTime::now_utc() - 11 * time::Duration::days(365);
        assert!(tls_since(born).ends_ms() < tidegate_telemetry::clock::now_ms());
    }
}
