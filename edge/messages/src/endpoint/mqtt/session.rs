//! The client's side of a subscriber's session.

use std::{
    future::ready,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering::Relaxed},
    },
};

use futures::future::BoxFuture;
use rumqttc::{
    PersistedAckMode, PersistedSession, SessionStore, SessionStoreError, SessionStoreKey,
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
