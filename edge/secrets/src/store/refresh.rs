//! The task that keeps one secret current.

use std::{convert::Infallible, future::pending, mem::discriminant, sync::Arc};

use futures::StreamExt as _;
use tokio::{
    sync::watch,
    time::{Instant, sleep_until},
};

use super::{
    entry::{EntryState, SecretEntry},
    schedule::Schedule,
    source::Source,
};

/// Calls the provider of one secret, and publishes the results.
#[derive(Debug)]
pub(super) struct Refresher {
    entry: Arc<SecretEntry>,
    source: Arc<Source>,
    changes: watch::Sender<()>,
    schedule: Schedule,
}

impl Refresher {
    pub(super) fn new(
        entry: Arc<SecretEntry>,
        source: Arc<Source>,
        changes: watch::Sender<()>,
    ) -> Self {
        Self {
            schedule: Schedule::new(source.poll_interval),
            entry,
            source,
            changes,
        }
    }

    /// Runs until it is dropped.
    pub(super) async fn run(&mut self) -> Infallible {
        let entry = Arc::clone(&self.entry);
        let mut events = self.source.provider.watch(entry.path.path());
        loop {
            let requested = entry.state.borrow().reads_requested;
            let expires_at = self.schedule.expires_at();
            tokio::select! {
                () = self.call() => {}
                () = sleep_until_some(expires_at) => self.schedule.on_expiry(),
            }
            self.publish(requested);
            let expires_at = self.schedule.expires_at();
            let next_call = self.schedule.next_call;
            tokio::select! {
                () = sleep_until(expires_at.map_or(next_call, |end| end.min(next_call))) => {}
                () = read_request(&entry) => {}
                Some(()) = events.next() => {}
            }
        }
    }

    /// Revokes the lease, if there is one. If that fails, the lease expires by itself.
    pub(super) async fn revoke(self) {
        let Some(lease) = &self.schedule.lease else {
            return;
        };
        if let Err(error) = self.source.call(self.source.provider.revoke(lease)).await {
            tracing::warn!(secret = %self.entry.path, %error, "cannot revoke the lease of a secret");
        }
    }

    async fn call(&mut self) {
        let (source, started) = (&self.source, Instant::now());
        if let Some(lease) = self.schedule.renewable_lease() {
            let result = source.call(source.provider.renew(&lease)).await;
            self.schedule.on_renewal(result, started);
        } else {
            let result = source
                .call(source.provider.read(self.entry.path.path()))
                .await;
            self.schedule.on_read(result, started);
        }
    }

    /// Stores the schedule's state, and notifies the store's users if what they get from it has changed.
    fn publish(&self, reads_served: u64) {
        let Schedule { value, error, .. } = &self.schedule;
        let mut is_changed = false;
        self.entry.state.send_modify(|state| {
            let was_pending = state.is_pending();
            let is_new_value = state.value.as_ref().map(|value| Arc::as_ptr(&value.data))
                != value.as_ref().map(|value| Arc::as_ptr(&value.data));
            let is_new_error =
                state.error.as_ref().map(discriminant) != error.as_ref().map(discriminant);
            *state = EntryState {
                value: value.clone(),
                error: error.clone(),
                reads_served,
                reads_requested: state.reads_requested,
            };
            if is_new_value || is_new_error {
                self.log(is_new_value);
            }
            is_changed = is_new_value
                || (is_new_error && value.is_none())
                || was_pending != state.is_pending();
        });
        if is_changed {
            self.changes.send_replace(());
        }
    }

    fn log(&self, is_new_value: bool) {
        let secret = self.entry.path.as_str();
        match (&self.schedule.value, &self.schedule.error) {
            (Some(_), None) if is_new_value => tracing::info!(secret, "secret has a new value"),
            (_, None) => tracing::info!(secret, "secret is current again"),
            (Some(_), Some(error)) => {
                tracing::warn!(secret, %error, "cannot refresh a secret; using its last value");
            }
            (None, Some(error)) => tracing::warn!(secret, %error, "secret has no value"),
        }
    }
}

/// Waits for a request that no read has served.
async fn read_request(entry: &SecretEntry) {
    while !entry.state.borrow().is_pending() {
        entry.read_requested.notified().await;
    }
}

async fn sleep_until_some(deadline: Option<Instant>) {
    match deadline {
        Some(deadline) => sleep_until(deadline).await,
        None => pending().await,
    }
}
