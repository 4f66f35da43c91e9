//! The shared state of one cluster.

use std::{
    collections::HashMap,
    sync::{
        Arc,
        atomic::{AtomicBool, AtomicUsize, Ordering},
    },
    time::Duration,
};

use ahash::RandomState;
use parking_lot::Mutex;
use tidegate_edge_core::{compile::RefusedApi, endpoint::deploy_text};
use tidegate_expression::Scope;
use tidegate_kafka_codec::Text;
use tidegate_model::api::{KafkaEndpointConfiguration, bootstrap_servers};
use tokio::sync::{Notify, watch};

use super::{brokers::Brokers, certificates::Certificates, offer::Offer};
use crate::login::Login;

/// Most topics whose ids are remembered; beyond that they are asked for again.
const TOPICS_MAX: usize = 100_000;
/// How long a client waits for news of a cluster that nobody has reached yet.
const NEWS_WAIT: Duration = Duration::from_secs(5);
/// How long a client waits for a broker that the cluster does not name: it is away, or so new that the next look finds it.
const MISSING_WAIT: Duration = Duration::from_secs(1);

/// Host and port of a broker.
pub(crate) type Address = (Arc<str>, u16);

/// A cluster as the edge knows it.
#[derive(Debug)]
pub(crate) struct Cluster {
    configuration: KafkaEndpointConfiguration,
    /// `None` without TLS.
    pub(super) certificates: Option<Arc<Certificates>>,
    pub(super) login: Login,
    /// Counts connections to any broker, to take them in turn.
    turn: AtomicUsize,
    pub(super) brokers: Mutex<Brokers>,
    topics: Mutex<HashMap<[u8; 16], Text, RandomState>>,
    /// Whether brokers create topics that somebody asks for.
    pub(super) creates_topics: AtomicBool,
    /// Somebody needs to know more than is known.
    pub(super) wanted: Notify,
    /// Counts how often somebody has looked.
    pub(super) looked: watch::Sender<u64>,
}

impl Cluster {
    /// Compiles the endpoint at `path`. Returns one of `known`, with what it has found out, if that is the same cluster.
    pub(crate) fn compile(
        mut configuration: KafkaEndpointConfiguration,
        path: &str,
        scope: &dyn Scope,
        known: &[&Arc<Self>],
    ) -> Result<Arc<Self>, RefusedApi> {
        let place = format!("{path}.configuration.bootstrapServers");
        let refused = |path: &str, message: String| RefusedApi {
            path: path.to_owned(),
            message,
        };
        let servers = deploy_text(&configuration.bootstrap_servers, &place, scope)
            .map_err(|error| refused(error.path(), error.to_string()))?;
        let bootstrap = bootstrap_servers(&servers).map_err(|expected| {
            refused(&place, format!("found {servers:?}, expected {expected}"))
        })?;
        configuration.bootstrap_servers = servers;
        let login = Login::compile(&configuration.sasl, path, scope)?;
        let is_same = |known: &&Arc<Self>| {
            known.configuration == configuration && known.login.is_same(&login)
        };
        if let Some(known) = known.iter().copied().find(is_same) {
            return Ok(Arc::clone(known));
        }
        let certificates = configuration.tls.as_ref();
        let certificates = certificates.map(|ssl| Certificates::load(ssl, path).map(Arc::new));
        let bootstrap = bootstrap.into_iter();
        let bootstrap = bootstrap.map(|(host, port)| (host.into(), port));
        Ok(Arc::new(Self {
            login,
            certificates: certificates.transpose()?,
            configuration,
            brokers: Mutex::new(Brokers::new(bootstrap.collect())),
            turn: AtomicUsize::new(rand::random_range(0..1024)),
            topics: Mutex::default(),
            creates_topics: AtomicBool::default(),
            wanted: Notify::new(),
            looked: watch::Sender::new(0),
        }))
    }

    /// How the edge logs in.
    pub(crate) fn login(&self) -> &Login {
        &self.login
    }

    /// What a broker can do, or what all can do. Waits a little for a cluster that nobody has reached yet.
    pub(crate) async fn offer(&self, node: Option<i32>) -> Option<Arc<Offer>> {
        self.known(|| self.brokers.lock().offer(node)).await
    }

    /// Addresses to try for a connection, in order: that of one broker, or of all for any. Where only clients are let in, any
    /// stands in for one that is not known: see [`Self::is_at`].
    pub(super) async fn addresses(&self, node: Option<i32>) -> Vec<Address> {
        let known = node.and_then(|node| self.brokers.lock().address(node));
        if let Some(known) = known {
            return vec![known];
        }
        if let Some(node) = node.filter(|_| self.login.is_own()) {
            let known = self.known(|| self.brokers.lock().address(node));
            let wait = if self.nodes().is_empty() {
                NEWS_WAIT
            } else {
                MISSING_WAIT
            };
            let known = tokio::time::timeout(wait, known).await;
            return known.ok().flatten().into_iter().collect();
        }
        let turn = self.turn.fetch_add(1, Ordering::Relaxed);
        self.brokers.lock().addresses(turn)
    }

    /// Whether a broker is at an address, as far as anybody knows.
    pub(crate) fn is_at(&self, node: i32, address: &Address) -> bool {
        self.brokers.lock().address(node).as_ref() == Some(address)
    }

    /// Notes that a broker has ended a connection, as it does before it is upgraded.
    pub(crate) fn left(&self, address: &Address) {
        self.brokers.lock().left(address);
    }

    /// The value, if need be after somebody has looked again: one look serves all who wait.
    async fn known<T>(&self, find: impl Fn() -> Option<T>) -> Option<T> {
        let mut looked = self.looked.subscribe();
        if let Some(found) = find() {
            return Some(found);
        }
        self.wanted.notify_one();
        let news = async {
            while looked.changed().await.is_ok() {
                if let Some(found) = find() {
                    return Some(found);
                }
            }
            None
        };
        tokio::time::timeout(NEWS_WAIT, news).await.ok().flatten()
    }

    /// What the cluster calls the topic with an id.
    pub(crate) fn topic(&self, id: &[u8; 16]) -> Option<Text> {
        self.topics.lock().get(id).cloned()
    }

    /// Remembers the id of a topic.
    pub(crate) fn learn_topic(&self, id: [u8; 16], name: &Text) {
        let mut topics = self.topics.lock();
        if topics.get(&id) == Some(name) {
            return;
        }
        if topics.len() >= TOPICS_MAX {
            topics.clear();
        }
        // A copy of its own: the text is a part of the frame it came in, and would keep all of that.
        topics.insert(id, Text::from_string(name.as_str().to_owned()));
    }

    /// Whether brokers create topics that somebody asks for; `false` if they do not say.
    pub(crate) fn creates_topics(&self) -> bool {
        self.creates_topics.load(Ordering::Relaxed)
    }

    /// Remembers where a broker is.
    pub(crate) fn learn_broker(&self, node: i32, host: &str, port: u16) {
        self.brokers.lock().learn(node, host, port);
    }

    /// The brokers that are known, by id.
    pub(crate) fn nodes(&self) -> Vec<i32> {
        self.brokers.lock().nodes()
    }
}
