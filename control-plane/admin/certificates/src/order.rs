//! Orders and revokes a certificate, and follows its renewal information.

use std::{panic::AssertUnwindSafe, time::Duration};

use futures::FutureExt as _;
use tidegate_certificate::KeyPair;
use tidegate_control_acme::{
    Account, AcmeError, Network, Order, RecordChange, RevocationReason, change_record, generate_key,
};
use tidegate_control_admin_core::AdminError;
use tidegate_model::{
    ErrorCode,
    certificate::{Acme, Material, PEM_BYTES_MAX},
    notifier::EventType,
};
use tidegate_sealing::{OpenError, SealError, SealingKey, webhook::Credential};
use tidegate_state::StateReader;
use tidegate_telemetry::clock::now_ms;
use tokio::time::{Instant, timeout};

use crate::{
    job::Job,
    progress::{Issued, OpenOrder, StoredAccount, account_digest, order_digest},
    schedule::{DAY_MS, backoff_ms},
    secrets,
    stored::shared_account,
};

/// Twice the longest propagation delay.
const ORDER_TIMEOUT: Duration = Duration::from_secs(1800);
/// The wait for all edges. One that is stuck must not stop the renewals for all others.
const EDGES_WAIT: Duration = Duration::from_secs(30);
/// The wait for the edges of a node that does not respond, while they connect to another.
const RECONNECT_WAIT: Duration = Duration::from_secs(10);
const EDGES_POLL_INTERVAL: Duration = Duration::from_millis(250);
const MESSAGE_CHARS_MAX: usize = 1000;

#[derive(Debug, thiserror::Error)]
enum OrderError {
    /// A step was not stored, which says nothing about the order.
    #[error(transparent)]
    Store(#[from] AdminError),
    #[error(transparent)]
    Acme(#[from] AcmeError),
    #[error(transparent)]
    Seal(#[from] SealError),
    #[error("cannot decrypt a secret of the certificate: {0}")]
    Open(#[from] OpenError),
    #[error("no edge of the environment has received the challenge")]
    NoEdge,
    #[error("the order has timed out")]
    Timeout,
    #[error("the ACME client has panicked; the log of the leader has the cause")]
    Panic,
}

impl OrderError {
    /// Returns a text that is safe to store and to show, whatever the authority has sent.
    fn message(&self) -> String {
        self.to_string()
            .replace(char::is_control, " ")
            .chars()
            .take(MESSAGE_CHARS_MAX)
            .collect()
    }
}

/// What the calls for one certificate need.
struct Client {
    key: SealingKey,
    /// With open secrets.
    settings: Acme,
    network: Network,
}

impl Job<'_> {
    /// Takes the ACME step that is due, and stores its outcome.
    pub(crate) async fn advance(&mut self) -> Result<(), AdminError> {
        let Some(settings) = self.stored.spec.acme().cloned() else {
            return Ok(());
        };
        if self
            .stored
            .order_ms()
            .is_some_and(|time_ms| time_ms <= now_ms())
        {
            self.attempt(settings).await
        } else if self
            .stored
            .issued()
            .is_some_and(|issued| issued.check_ms <= now_ms())
        {
            self.check_renewal(settings).await
        } else {
            Ok(())
        }
    }

    /// Revokes a certificate in DER at its authority, and stores nothing.
    pub(crate) async fn revoke(
        &self,
        certificate: &[u8],
        reason: Option<RevocationReason>,
        time_max: Duration,
    ) -> Result<(), AdminError> {
        let (settings, account) = (self.stored.require_acme()?, self.stored.issuing_account()?);
        let calls = async {
            let client = self.client(settings.clone())?;
            let credentials = Credential::AcmeAccount.open(&client.key, &account.credentials)?;
            let account = Account::open(&client.network, &credentials).await?;
            Ok::<_, OrderError>(account.revoke(certificate, reason).await?)
        };
        let cause = match timeout(time_max, bounded(calls)).await {
            Ok(Ok(())) => return Ok(()),
            Ok(Err(error)) => error.message(),
            Err(_elapsed) => "the authority has not responded in time".to_owned(),
        };
        Err(AdminError::precondition(
            ErrorCode::RevocationFailed,
            format!("the revocation is not confirmed: {cause}"),
        ))
    }

    fn client(&self, settings: Acme) -> Result<Client, OrderError> {
        let key = self
            .context
            .keys
            .key(&self.stored.reference.environment)
            .map_err(AdminError::from)?;
        let settings = secrets::open(&key, self.stored.spec.api.as_ref(), settings)?;
        let network = Network::new(
            &self.context.networks,
            settings.trusted_certificates.as_deref(),
        )?;
        Ok(Client {
            key,
            settings,
            network,
        })
    }

    async fn attempt(&mut self, settings: Acme) -> Result<(), AdminError> {
        let client = match self.client(settings) {
            Ok(client) => client,
            Err(error) => return self.fail(error, Duration::ZERO).await,
        };
        let result = bounded(self.order(&client)).await;
        if let Err(error) = self.change_records(&client, RecordChange::Remove).await {
            tracing::warn!(certificate = self.stored.name, %error, "cannot remove the record of a challenge");
        }
        if let Err(error) = result {
            return self.fail(error, client.network.retry_after()).await;
        }
        let progress = &mut self.stored.progress;
        (progress.order, progress.failure, progress.notice_ms) = (None, None, 0);
        self.save(None).await?;
        tracing::info!(certificate = self.stored.name, "certificate issued");
        Ok(())
    }

    async fn order(&mut self, client: &Client) -> Result<(), OrderError> {
        let (mut order, sealed) = self.open_order(client).await?;
        if order.is_pending() {
            self.change_records(client, RecordChange::Add).await?;
            match &client.settings.dns {
                Some(dns) => self.wait(dns.propagation_delay).await?,
                None => self.wait_for_edges().await?,
            }
            order.validate().await?;
            // Authorities limit how often they issue the same certificate.
            self.require_current().await?;
        }
        let (spec, key) = (
            &self.stored.spec,
            Credential::CertificateKey.open(&client.key, &sealed)?,
        );
        let chain = order.finalize(&spec.hosts, &key).await?;
        let pair = KeyPair::parse(&chain, &key).ok().filter(|pair| {
            chain.len() <= PEM_BYTES_MAX
                && pair.validity.expires_ms > now_ms()
                && spec.hosts.iter().all(|host| pair.covers(host))
        });
        let pair = pair.ok_or_else(|| {
            AcmeError::InvalidOrder(
                "its certificate is not valid for the key and the hosts".to_owned(),
            )
        })?;
        self.stored.progress.issued =
            Some(Issued::new(order_digest(spec), pair.validity, now_ms()));
        self.stored.material = Some(Material::Stored {
            chain: pair.chain_pem(),
            key: sealed,
            validity: pair.validity,
        });
        Ok(())
    }

    /// Returns the stored order, or starts and stores one, with the sealed key of its certificate.
    async fn open_order(&mut self, client: &Client) -> Result<(Order, String), OrderError> {
        let account = self.account(client).await?;
        let stored = &mut self.stored;
        if let Some(open) = &stored.progress.order {
            return Ok((
                account.order(&open.url, &client.settings).await?,
                open.key.clone(),
            ));
        }
        let replaced = stored.issued().and(stored.chain()).map(|(chain, _)| chain);
        let mut order = account
            .new_order(&stored.spec.hosts, &client.settings, replaced)
            .await?;
        let key = Credential::CertificateKey.seal(&client.key, generate_key()?.expose())?;
        let challenges = order.challenges(&stored.spec.hosts).await?;
        stored.progress.order = Some(OpenOrder {
            url: order.url().to_owned(),
            key: key.clone(),
            challenges,
        });
        self.save(None).await?;
        Ok((order, key))
    }

    /// Returns the certificate's own account, else that of a certificate with the same settings, else a new one.
    async fn account(&mut self, client: &Client) -> Result<Account, OrderError> {
        let (digest, progress) = (account_digest(&self.stored.spec), &self.stored.progress);
        let account = match progress.account.clone().filter(|own| own.digest == digest) {
            Some(own) => own,
            None => {
                let (environment, wanted) =
                    (self.stored.reference.environment.clone(), digest.clone());
                let read =
                    move |state: &dyn StateReader| shared_account(state, &environment, &wanted);
                let account = match self.context.store.read_unbounded(read).await? {
                    Some(shared) if shared.created_ms > progress.lost_account_ms => shared,
                    _ => {
                        let credentials =
                            Account::register(&client.network, &client.settings).await?;
                        let credentials =
                            Credential::AcmeAccount.seal(&client.key, credentials.expose())?;
                        StoredAccount {
                            digest,
                            created_ms: now_ms(),
                            credentials,
                        }
                    }
                };
                let progress = &mut self.stored.progress;
                if let (Some(former), Some(issued)) = (
                    progress.account.replace(account.clone()),
                    &mut progress.issued,
                ) {
                    issued.account.get_or_insert(former);
                }
                self.save(None).await?;
                account
            }
        };
        Ok(Account::open(
            &client.network,
            &Credential::AcmeAccount.open(&client.key, &account.credentials)?,
        )
        .await?)
    }

    async fn change_records(&self, client: &Client, change: RecordChange) -> Result<(), AcmeError> {
        if let (Some(dns), Some(order)) = (&client.settings.dns, &self.stored.progress.order) {
            for challenge in &order.challenges {
                change_record(&client.network, &dns.provider, change, challenge).await?;
            }
        }
        Ok(())
    }

    /// Waits until the edges have the challenges, because the authority may reach any of them.
    async fn wait_for_edges(&self) -> Result<(), OrderError> {
        let (reference, started) = (self.stored.reference.clone(), Instant::now());
        let revision = self
            .context
            .store
            .read_unbounded(move |state| reference.challenges_revision(state))
            .await?;
        loop {
            let (mut edges, is_complete) = self.context.edges.list_checked().await;
            edges.retain(|(_, edge)| {
                edge.connected && edge.environment == self.stored.reference.environment
            });
            let ready = edges
                .iter()
                .filter(|(_, edge)| edge.active_revision >= revision)
                .count();
            let is_late = started.elapsed() > EDGES_WAIT;
            if ready > 0
                && (is_late
                    || (ready == edges.len()
                        && (is_complete || started.elapsed() > RECONNECT_WAIT)))
            {
                return Ok(());
            } else if is_late {
                return Err(OrderError::NoEdge);
            }
            self.wait(EDGES_POLL_INTERVAL).await?;
        }
    }

    /// Plans the next attempt. Users are notified from the second failure on, once a day.
    async fn fail(&mut self, error: OrderError, retry_after: Duration) -> Result<(), AdminError> {
        let (served, now_ms) = (self.stored.chain().map(|(_, validity)| validity), now_ms());
        let (progress, message) = (&mut self.stored.progress, error.message());
        match error {
            OrderError::Store(error) => return Err(error),
            OrderError::Acme(error) if error.ends_order() => {
                let had_order = progress.order.take().is_some();
                if let Some(lost) = progress
                    .account
                    .take_if(|_| !had_order && error.ends_account())
                {
                    progress.lost_account_ms = lost.created_ms;
                }
            }
            _ => {}
        }
        let failure = progress.failure.get_or_insert_default();
        failure.count = failure.count.saturating_add(1);
        failure.message = message;
        failure.retry_ms =
            now_ms + backoff_ms(failure.count, served, now_ms).max(retry_after.as_secs() * 1000);
        tracing::warn!(
            certificate = self.stored.name,
            cause = failure.message,
            "cannot order a certificate"
        );
        // An order that cannot even be read would otherwise be continued for ever.
        if failure.count.is_multiple_of(3) {
            progress.order = None;
        }
        let notifies = failure.count > 1 && failure.notified_ms + DAY_MS <= now_ms;
        if notifies {
            failure.notified_ms = now_ms;
        }
        self.save(notifies.then_some(EventType::CertificateOrderFailed))
            .await
    }

    async fn check_renewal(&mut self, settings: Acme) -> Result<(), AdminError> {
        let Some((chain, validity)) = self
            .stored
            .chain()
            .map(|(chain, validity)| (chain.to_owned(), validity))
        else {
            return Ok(());
        };
        let reading = async {
            let client = self.client(settings)?;
            Ok::<_, OrderError>(self.account(&client).await?.renewal_window(&chain).await?)
        };
        let window = bounded(reading).await.unwrap_or_else(|error| {
            tracing::warn!(certificate = self.stored.name, %error, "cannot read the renewal information; keeping the planned time");
            None
        });
        if let Some(issued) = &mut self.stored.progress.issued {
            issued.follow(window, validity, now_ms());
        }
        self.save(None).await
    }
}

/// Turns a timeout or a panic into an error. The library panics on some malformed directories.
async fn bounded<T>(calls: impl Future<Output = Result<T, OrderError>>) -> Result<T, OrderError> {
    match timeout(ORDER_TIMEOUT, AssertUnwindSafe(calls).catch_unwind()).await {
        Ok(result) => result.unwrap_or(Err(OrderError::Panic)),
        Err(_elapsed) => Err(OrderError::Timeout),
    }
}
