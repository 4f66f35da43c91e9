//! Sends the notifications of one notifier, in order and with retries.

use std::{slice, sync::Arc, time::Duration};

use tidegate_consensus::Consensus;
use tidegate_control_auth::keys::PropertyKeys;
use tidegate_model::notifier::{Channel, Event, Notifier};
use tidegate_state::{Collection as _, Op, Precondition, Txn};
use tidegate_telemetry::clock::now_ms;
use tidegate_webhook::{Credential, SigningSecret};
use tokio::time::{sleep, timeout};

use crate::{
    Settings, email,
    error::SendError,
    outbox::{self, BATCHES, Batch, NOTIFIERS},
    webhook::{self, Notification},
};

const SEND_TIMEOUT: Duration = Duration::from_secs(20);
const CONSENSUS_TIMEOUT: Duration = Duration::from_secs(10);
const BACKOFF_MIN: Duration = Duration::from_secs(1);
const BACKOFF_MAX: Duration = Duration::from_secs(60);
/// Older notifications are discarded.
const AGE_MS_MAX: u64 = 24 * 60 * 60 * 1000;
/// The batches that a failing notifier keeps.
const BATCHES_MAX: usize = 10_000;
/// The batches that one log entry discards.
const DISCARDED_MAX: usize = 4000;

pub(crate) struct Sender {
    pub(crate) consensus: Consensus,
    pub(crate) keys: PropertyKeys,
    pub(crate) settings: Settings,
}

#[derive(Debug, thiserror::Error)]
enum OutboxError {
    #[error(transparent)]
    Quorum(#[from] tidegate_consensus::ReadError),
    #[error(transparent)]
    Read(#[from] tidegate_state::ReadError),
}

/// Returns whether the rest of a batch is too old to be sent, and logs that.
fn is_outdated(batch: &Batch, event: &Event) -> bool {
    let is_outdated = now_ms().saturating_sub(event.timestamp) > AGE_MS_MAX;
    if is_outdated {
        tracing::error!(
            notifier = batch.notifier,
            "discarding notifications that are a day old"
        );
    }
    is_outdated
}

impl Sender {
    /// Returns when the queue is empty, or the outbox cannot be used.
    pub(crate) async fn drain(self: Arc<Self>, queue: String) {
        if let Err(error) = self.send_all(&queue).await {
            tracing::warn!(%error, "cannot use the outbox of notifications; trying again");
        }
    }

    async fn send_all(&self, queue: &str) -> Result<(), OutboxError> {
        let mut backoff = BACKOFF_MIN;
        loop {
            // A new or a deposed leader must not send what another has already deleted.
            self.consensus.read_index(CONSENSUS_TIMEOUT).await?;
            let Some((stored, revision)) =
                outbox::oldest(&self.consensus.state().snapshot(), queue)?
            else {
                return Ok(());
            };
            let (mut batch, unchanged) = (
                stored.clone(),
                vec![BATCHES.precondition("", &stored.id, revision)],
            );
            let Some(error) = self.send_batch(&mut batch).await? else {
                self.write(unchanged, vec![BATCHES.delete_op("", &batch.id)])
                    .await;
                backoff = BACKOFF_MIN;
                continue;
            };
            batch.error = error.summary();
            tracing::warn!(
                notifier = batch.notifier,
                error = batch.error,
                "cannot send a notification; trying again"
            );
            if (batch.sent, &batch.error) != (stored.sent, &stored.error) {
                self.write(unchanged, vec![batch.put_op()]).await;
            }
            self.discard_excess(queue, &batch.notifier).await?;
            sleep(backoff).await;
            backoff = (backoff * 2).min(BACKOFF_MAX);
        }
    }

    /// Sends the rest of a batch, and returns the error that stops it, if any.
    async fn send_batch(&self, batch: &mut Batch) -> Result<Option<SendError>, OutboxError> {
        if !batch.recipients.is_empty() {
            return Ok(self.send_broadcast(batch).await.err());
        }
        let stored = NOTIFIERS.get(
            &self.consensus.state().snapshot(),
            &batch.environment,
            &batch.notifier,
        )?;
        let Some(notifier) = stored
            .map(|stored| outbox::read_notifier(&stored.value))
            .transpose()?
            .filter(|notifier| !notifier.is_suspended)
        else {
            return Ok(None);
        };
        while let Some(event) = batch.events.get(batch.sent) {
            if is_outdated(batch, event) {
                break;
            }
            // The notifier may have moved to one API since, whose members may not see the events of others.
            if notifier.covers(event.api.as_ref().map(|api| api.id.as_str())) {
                let sending = timeout(SEND_TIMEOUT, self.send(&notifier, batch, event));
                if let Err(error) = sending.await.unwrap_or(Err(SendError::Timeout)) {
                    return Ok(Some(error));
                }
            }
            batch.sent += 1;
        }
        Ok(None)
    }

    /// Sends one e-mail to each remaining recipient, so that none sees the address of another.
    async fn send_broadcast(&self, batch: &mut Batch) -> Result<(), SendError> {
        while let Some((event, address)) =
            batch.events.first().zip(batch.recipients.get(batch.sent))
        {
            if is_outdated(batch, event) {
                break;
            }
            let smtp = self.settings.smtp.as_ref().ok_or(SendError::NoSmtp)?;
            let id = batch.message_id(batch.sent);
            let sending = email::send(smtp, slice::from_ref(address), &id, event);
            match timeout(SEND_TIMEOUT, sending)
                .await
                .unwrap_or(Err(SendError::Timeout))
            {
                // One unknown address must not hold up the others.
                Err(error @ SendError::Recipients(_)) => tracing::warn!(
                    error = error.summary(),
                    "skipping a recipient of a broadcast"
                ),
                result => result?,
            }
            batch.sent += 1;
        }
        Ok(())
    }

    async fn send(
        &self,
        notifier: &Notifier,
        batch: &Batch,
        event: &Event,
    ) -> Result<(), SendError> {
        let id = &batch.message_id(batch.sent);
        match &notifier.channel {
            Channel::Email(recipients) => {
                email::send(
                    self.settings.smtp.as_ref().ok_or(SendError::NoSmtp)?,
                    recipients,
                    id,
                    event,
                )
                .await
            }
            Channel::Webhook { url, secret } => {
                let secret = self.open(batch, secret.expose()).ok_or(SendError::Secret)?;
                let scope = if event.api.is_none() || notifier.applications.is_empty() {
                    webhook::scope_of(event)
                } else {
                    "APPLICATION"
                };
                webhook::send(
                    url,
                    &secret,
                    &self.settings.networks,
                    Notification { id, event, scope },
                )
                .await
            }
        }
    }

    fn open(&self, batch: &Batch, sealed: &str) -> Option<SigningSecret> {
        let key = self.keys.key(&batch.environment).ok()?;
        Credential::NotifierSecret(&batch.notifier)
            .open(&key, sealed)
            .ok()?
            .parse()
            .ok()
    }

    async fn discard_excess(&self, queue: &str, notifier: &str) -> Result<(), OutboxError> {
        loop {
            let mut ids = outbox::batch_ids(
                &self.consensus.state().snapshot(),
                queue,
                BATCHES_MAX + DISCARDED_MAX,
            )?;
            ids.truncate(ids.len().saturating_sub(BATCHES_MAX));
            if ids.is_empty() {
                return Ok(());
            }
            tracing::error!(
                notifier,
                writes = ids.len(),
                "discarding the oldest notifications of a full queue"
            );
            self.write(
                Vec::new(),
                ids.iter().map(|id| BATCHES.delete_op("", id)).collect(),
            )
            .await;
        }
    }

    /// Tries until the log has it, so that a full disk does not make a sent notification go out again and again. A
    /// conflict is no error: the caller reads the queue again.
    async fn write(&self, preconditions: Vec<Precondition>, ops: Vec<Op>) {
        let txn = Txn {
            actor: "notifications".to_owned(),
            time_ms: now_ms(),
            preconditions,
            ops,
            ..Txn::default()
        };
        while let Err(error) = self.consensus.propose(txn.clone(), CONSENSUS_TIMEOUT).await {
            tracing::warn!(%error, "cannot update the outbox of notifications; trying again");
            sleep(CONSENSUS_TIMEOUT).await;
        }
    }
}
