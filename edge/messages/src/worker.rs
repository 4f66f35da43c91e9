//! The message APIs of one worker thread.

use std::{cell::RefCell, collections::HashMap, rc::Rc, sync::Arc};

use tidegate_edge_core::{access_log::AccessLog, analytics::Recorder, shares::ApiStates};
use tidegate_policy::Services;
use tokio_util::task::TaskTracker;

use crate::{
    MessageApi, MessageMetrics,
    endpoint::{Connector, Endpoint},
};

/// Dependencies of a [`MessageWorker`].
#[derive(Debug)]
pub struct WorkerParts {
    /// The services of policies, which belong to no API yet.
    pub services: Services,
    /// The counters of the edge.
    pub metrics: MessageMetrics,
    /// The access log, if enabled.
    pub access_log: Option<AccessLog>,
    /// Counts for analytics, if the edge collects them.
    pub analytics: Option<Recorder>,
    /// The largest message, in either direction.
    pub message_bytes_max: usize,
    /// The time until the head of a response, if it is limited.
    pub request_timeout: Option<std::time::Duration>,
}

/// Serves the requests of message APIs on one thread, and owns that thread's connections to brokers.
#[derive(Debug)]
pub struct MessageWorker {
    pub(crate) parts: WorkerParts,
    /// The tasks of subscriptions, which still commit and leave their groups after their clients have gone.
    pub(crate) tasks: TaskTracker,
    services: ApiStates<Services>,
    /// By the ID of their endpoint.
    connectors: RefCell<HashMap<u64, Rc<dyn Connector>>>,
}

impl MessageWorker {
    /// Creates a worker, which connects to brokers on first use.
    pub fn new(parts: WorkerParts) -> Rc<Self> {
        Rc::new(Self {
            parts,
            tasks: TaskTracker::new(),
            services: ApiStates::default(),
            connectors: RefCell::default(),
        })
    }

    /// Runs a task that a draining worker waits for.
    pub fn spawn(&self, task: impl Future<Output = ()> + 'static) {
        self.tasks.spawn_local(task);
    }

    /// Gives an API its counters. `is_served` tells which APIs still exist.
    pub fn register(&self, api: &MessageApi, id: &str, is_served: impl Fn(&str) -> bool) {
        api.counters
            .get_or_init(|| self.parts.metrics.api(id, is_served));
    }

    /// Returns the recorder, if the edge collects analytics and the API has not disabled them.
    pub(crate) fn recorder(&self, api: &MessageApi) -> Option<&Recorder> {
        let analytics = self.parts.analytics.as_ref();
        analytics.filter(|_| api.reporting.is_enabled)
    }

    /// Whether a subscription is open or still closing.
    pub fn is_busy(&self) -> bool {
        !self.tasks.is_empty()
    }

    /// Returns the services that count against the shares of an API.
    pub(crate) fn services(&self, api: &MessageApi) -> Rc<Services> {
        let id = api.identity.id.as_str();
        self.services.get(id, || self.parts.services.for_api(id))
    }

    /// Returns this thread's client of an endpoint. It is dropped when the endpoint is.
    pub(crate) fn connector(
        self: &Rc<Self>,
        api: &MessageApi,
        endpoint: &Endpoint,
    ) -> Rc<dyn Connector> {
        let mut connectors = self.connectors.borrow_mut();
        let connector = connectors.entry(endpoint.id).or_insert_with(|| {
            let (worker, id, dropped) = (Rc::clone(self), endpoint.id, endpoint.dropped());
            let services = self.services(api);
            let connector = Arc::clone(&endpoint.broker).connector(&services);
            tokio::task::spawn_local(async move {
                dropped.await;
                worker.connectors.borrow_mut().remove(&id);
                // Kept until now, so that requests do not have to create them.
                drop(services);
            });
            connector
        });
        Rc::clone(connector)
    }
}
