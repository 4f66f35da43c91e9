//! Applies the events of a watcher to the EndpointSlices of one service.

use futures::{StreamExt as _, future::LocalBoxFuture, stream::BoxStream};
use k8s_openapi::api::discovery::v1::EndpointSlice;
use kube::{
    Api,
    runtime::watcher::{self, Event, watcher},
};
use tidegate_edge_transport::upstream::UpstreamPools;

use super::{slices::Slices, transport::Connection};
use crate::discovery::{
    Instance,
    api_client::ApiClient,
    provider::{DiscoveryError, Provider},
};

/// Slices of one page of a list.
const PAGE_SLICES: u32 = 250;

/// Status of versions that are too old.
const GONE: u16 = 410;

/// The EndpointSlices of a service.
#[derive(Debug, Clone)]
pub(crate) struct KubernetesSource {
    pub(in crate::discovery) client: ApiClient,
    pub(in crate::discovery) namespace: Box<str>,
    pub(in crate::discovery) service: Box<str>,
    pub(in crate::discovery) port: Option<Box<str>>,
    pub(in crate::discovery) token_file: Option<Box<str>>,
}

/// Watches the slices of a service.
pub(in crate::discovery) struct Kubernetes {
    source: KubernetesSource,
    pools: UpstreamPools,
    connection: Connection,
    events: BoxStream<'static, watcher::Result<Event<EndpointSlice>>>,
    slices: Slices,
    /// True after a watch has failed, until the endpoints have been reported again.
    is_resuming: bool,
}

impl Kubernetes {
    pub(in crate::discovery) fn new(source: KubernetesSource, pools: UpstreamPools) -> Self {
        let connection = Connection::new(source.clone(), pools.clone());
        let config = watcher::Config::default()
            .labels(&format!("kubernetes.io/service-name={}", source.service))
            .page_size(PAGE_SLICES);
        Self {
            events: watcher(Api::default_namespaced(connection.client.clone()), config).boxed(),
            slices: Slices::new(source.port.clone()),
            is_resuming: false,
            connection,
            source,
            pools,
        }
    }

    /// Returns when the endpoints may have changed. A watch that cannot be opened is tried again from the same
    /// version. After any other failure the slices are listed again.
    async fn wait_for_change(&mut self) -> Result<(), DiscoveryError> {
        loop {
            let event = tokio::select! {
                biased;
                Some(event) = self.events.next() => event,
                never = &mut self.connection.driver => match never {},
                // A resumed watch has no event if nothing changed during the failure.
                _ = self.connection.is_watching.wait_for(|is| *is), if self.is_resuming => return Ok(()),
            };
            let can_resume = matches!(event, Err(watcher::Error::WatchStartFailed(_)));
            let is_list = matches!(event, Err(watcher::Error::InitialListFailed(_)));
            match event.map_err(cause).and_then(|event| self.apply(event)) {
                Ok(true) => return Ok(()),
                Ok(false) => {}
                Err(DiscoveryError::Status(GONE)) if !is_list => self.restart(),
                Err(error) if can_resume => {
                    self.is_resuming = true;
                    return Err(error);
                }
                Err(error) => {
                    self.restart();
                    return Err(error);
                }
            }
        }
    }

    fn restart(&mut self) {
        *self = Self::new(self.source.clone(), self.pools.clone());
    }

    /// Applies an event; returns whether the slices are complete.
    fn apply(&mut self, event: Event<EndpointSlice>) -> Result<bool, DiscoveryError> {
        let is_complete = !matches!(event, Event::Init | Event::InitApply(_));
        match event {
            Event::Init => self.slices = Slices::new(self.source.port.clone()),
            Event::InitApply(slice) | Event::Apply(slice) => self.slices.put(slice)?,
            Event::Delete(slice) => self.slices.remove(&slice),
            Event::InitDone => {}
        }
        Ok(is_complete)
    }
}

impl Provider for Kubernetes {
    fn next(&mut self) -> LocalBoxFuture<'_, Result<Vec<Instance>, DiscoveryError>> {
        Box::pin(async move {
            self.wait_for_change().await?;
            self.is_resuming = false;
            Ok(self.slices.instances())
        })
    }
}

/// Converts an error of the watcher. Its own text is not used, because it may quote a whole response.
fn cause(error: watcher::Error) -> DiscoveryError {
    use watcher::Error;
    let unreadable = DiscoveryError::InvalidResponse("not a list or an event of EndpointSlices");
    match error {
        Error::WatchError(status) | Error::WatchFailed(kube::Error::Api(status)) => {
            DiscoveryError::Status(status.code)
        }
        Error::NoResourceVersion => DiscoveryError::InvalidResponse("no resource version"),
        Error::InitialListFailed(error)
        | Error::WatchStartFailed(error)
        | Error::WatchFailed(error) => match error {
            kube::Error::Service(error) => error.downcast().map_or(unreadable, |error| *error),
            kube::Error::SerdeError(error) => error.into(),
            _ => unreadable,
        },
    }
}
