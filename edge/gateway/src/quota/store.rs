//! Where limits are counted, as the settings say.

use std::sync::Arc;

use tidegate_edge_resources::{EdgeLimiter, InvalidRedisUrl, RedisCounters, RedisLimiter};
use tidegate_policy::Limiter;
use tidegate_telemetry::tasks::Tasks;
use tokio::sync::watch;

use super::{QuotaClient, SharedCounters, SharedLimiter};
use crate::{
    config::{CounterStore, Counters},
    membership::Credentials,
};

/// What counts the requests of this edge.
#[derive(Debug)]
pub(crate) struct Counting {
    /// What workers ask.
    pub(crate) limiter: Arc<dyn Limiter>,
    side: Side,
}

/// What runs beside the workers.
#[derive(Debug)]
enum Side {
    Nothing,
    Owners(Arc<SharedCounters>),
    Redis(Box<RedisCounters>),
}

impl Counting {
    /// `pepper` is that of the environment, as far as it is known.
    pub(crate) fn new(
        settings: &Counters,
        environment: &str,
        pepper: &[u8],
    ) -> Result<Self, InvalidRedisUrl> {
        let alone = EdgeLimiter::new(settings.alone_max());
        Ok(match &settings.store {
            CounterStore::Local => Self {
                limiter: Arc::new(alone),
                side: Side::Nothing,
            },
            CounterStore::ControlPlane => {
                let counters = SharedCounters::new(settings.shared_max, alone);
                counters.name_under(pepper);
                Self {
                    limiter: Arc::new(SharedLimiter::new(Arc::clone(&counters))),
                    side: Side::Owners(counters),
                }
            }
            CounterStore::Redis(url) => {
                let (limiter, counters) = RedisLimiter::new(
                    url.expose(),
                    environment,
                    RedisLimiter::ANSWER_TIMEOUT,
                    alone,
                )?;
                Self {
                    limiter: Arc::new(limiter),
                    side: Side::Redis(Box::new(counters)),
                }
            }
        })
    }

    /// Counters whose owners are in the control plane, if these are used.
    pub(crate) fn shared(&self) -> Option<Arc<SharedCounters>> {
        match &self.side {
            Side::Owners(counters) => Some(Arc::clone(counters)),
            Side::Nothing | Side::Redis(_) => None,
        }
    }

    /// Starts what runs beside the workers. `edge` is its id and the control-plane nodes it knows.
    pub(crate) fn start(
        self,
        tasks: &Tasks,
        credentials: watch::Receiver<Option<Arc<Credentials>>>,
        edge_id: String,
        control: Vec<String>,
    ) {
        match self.side {
            Side::Nothing => {}
            Side::Owners(counters) => {
                let client = QuotaClient::new(counters, credentials, control, edge_id);
                tasks.spawn("quota client", client.run());
            }
            Side::Redis(counters) => {
                tasks.spawn("redis counters", counters.run());
            }
        }
    }
}
