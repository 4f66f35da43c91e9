//! The client's side of a subscriber's session.

use std::{
    collections::HashMap,
    future::ready,
    sync::{
        Arc, LazyLock, Weak,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
    time::Duration,
};

use futures::future::BoxFuture;
use rumqttc::{
    PersistedAckMode, PersistedSession, SessionStore, SessionStoreError, SessionStoreKey,
};
use tokio::{
    sync::{Mutex, OwnedMutexGuard},
    time::timeout,
};

/// A DISCONNECT with the reason "session taken over" and no property length (MQTT 5.0 §3.14.2.2.1), as Mosquitto sends it.
const TAKEOVER_PACKET: [u8; 3] = [0xe0, 0x01, 0x8e];

/// Records whether that packet was the last of a connection. The library cannot decode it, and reports a lost connection.
#[derive(Clone, Debug, Default)]
pub(super) struct Takeover(Arc<AtomicBool>);

impl Takeover {
    /// Call with all that is read from the broker.
    pub(super) fn inspect(&self, read: &[u8]) {
        if !read.is_empty() {
            self.0.store(read.ends_with(&TAKEOVER_PACKET), Relaxed);
        }
    }

    pub(super) fn has_happened(&self) -> bool {
        self.0.load(Relaxed)
    }
}

/// Restores every session as empty, so that any edge can resume it: a subscriber publishes nothing and does not use QoS 2.
/// Without a store, the library would not subscribe on a resumed session.
#[derive(Debug)]
pub(super) struct EmptySessions;

type Stored<'a, T> = BoxFuture<'a, Result<T, SessionStoreError>>;

impl SessionStore for EmptySessions {
    fn load<'a>(&'a self, key: &'a SessionStoreKey) -> Stored<'a, Option<PersistedSession>> {
        Box::pin(ready(Ok(Some(PersistedSession {
            format_version: 1,
            client_id: key.client_id().to_owned(),
            clean_start: false,
            session_expiry_interval: None,
            outgoing_inflight_upper_limit: None,
            ack_mode: PersistedAckMode::Manual,
            last_pkid: 0,
            last_puback: 0,
            replay: Vec::new(),
            incoming_qos2: Vec::new(),
        }))))
    }

    fn save<'a>(
        &'a self,
        _key: &'a SessionStoreKey,
        _session: &'a PersistedSession,
    ) -> Stored<'a, ()> {
        Box::pin(ready(Ok(())))
    }

    fn clear<'a>(&'a self, _key: &'a SessionStoreKey) -> Stored<'a, ()> {
        Box::pin(ready(Ok(())))
    }
}

/// How long a request waits for the previous one of its session to send its acknowledgements.
const HANDOVER_TIMEOUT: Duration = Duration::from_secs(2);

/// One for the process, because a client's next request may reach another worker, or another deployment of its API.
pub(super) static SESSIONS: LazyLock<SessionLocks> = LazyLock::new(SessionLocks::default);

/// Keeps the next request of a client from taking the session over at once, which would repeat the last messages.
#[derive(Debug, Default)]
pub(super) struct SessionLocks(parking_lot::Mutex<HashMap<String, Weak<Mutex<()>>>>);

impl SessionLocks {
    /// Returns `None` if another request of this edge still has the session.
    pub(super) async fn lock(&self, name: &str) -> Option<OwnedMutexGuard<()>> {
        let lock = {
            let mut locks = self.0.lock();
            // Only before the table would grow, and with room for as many again, which keeps the mean cost constant.
            if locks.len() == locks.capacity() {
                locks.retain(|_, lock| lock.strong_count() > 0);
                let kept = locks.len();
                locks.reserve(kept);
            }
            let known = locks.entry(name.to_owned()).or_default();
            let lock = known.upgrade().unwrap_or_default();
            *known = Arc::downgrade(&lock);
            lock
        };
        timeout(HANDOVER_TIMEOUT, lock.lock_owned()).await.ok()
    }
}
