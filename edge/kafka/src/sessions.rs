//! Registry of open sessions, for operators.

use std::{
    collections::BTreeMap,
    net::SocketAddr,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
};

use parking_lot::Mutex;
use tidegate_model::ApiId;

/// All open sessions of an edge. Clones share the same registry.
#[derive(Clone, Debug, Default)]
pub struct KafkaSessions(Arc<Sessions>);

#[derive(Debug, Default)]
struct Sessions {
    next_id: AtomicU64,
    open: Mutex<BTreeMap<u64, Arc<KafkaSession>>>,
}

/// A client whose requests are served.
#[derive(Debug)]
pub struct KafkaSession {
    /// The ID of the connection in logs.
    pub id: String,
    /// The API.
    pub api: ApiId,
    /// ID of the broker it is connected to; `None` for one that the edge chose.
    pub node: Option<i32>,
    /// Address of the client.
    pub remote: SocketAddr,
    /// The client's principal.
    pub principal: String,
    /// The SASL mechanism it authenticated with; `None` without SASL.
    pub mechanism: Option<&'static str>,
    /// ID of its plan.
    pub plan: Option<String>,
    /// ID of its application.
    pub application: Option<String>,
    /// ID of the API key it authenticated with.
    pub key: Option<String>,
    /// ID of its subscription; its address if it is anonymous.
    pub subscription: Option<String>,
    /// Its Kafka client ID.
    pub client_id: Option<String>,
    /// Name and version of its library.
    pub software: Option<String>,
    /// When it was admitted, in Unix milliseconds.
    pub since_ms: u64,
    /// Bytes it has sent.
    pub sent: AtomicU64,
    /// Bytes it has received.
    pub received: AtomicU64,
}

impl KafkaSession {
    pub(crate) fn byte_counts(&self) -> (u64, u64) {
        let load = |cell: &AtomicU64| cell.load(Ordering::Relaxed);
        (load(&self.sent), load(&self.received))
    }
}

impl KafkaSessions {
    /// Returns up to `max` sessions of an API, oldest first, and the total count.
    #[must_use]
    pub fn of(&self, api: &str, max: usize) -> (Vec<Arc<KafkaSession>>, usize) {
        let open = self.0.open.lock();
        let of_api = || open.values().filter(|session| session.api.as_str() == api);
        (of_api().take(max).cloned().collect(), of_api().count())
    }

    /// Registers a session until the result is dropped.
    pub(crate) fn register(&self, session: &Arc<KafkaSession>) -> Registration {
        let id = self.0.next_id.fetch_add(1, Ordering::Relaxed);
        self.0.open.lock().insert(id, Arc::clone(session));
        Registration {
            sessions: self.clone(),
            id,
        }
    }
}

/// Guard of a registered session.
#[derive(Debug)]
pub(crate) struct Registration {
    sessions: KafkaSessions,
    id: u64,
}

impl Drop for Registration {
    fn drop(&mut self) {
        self.sessions.0.open.lock().remove(&self.id);
    }
}
