//! The part of a compiled API that only message APIs have.

use std::{
    sync::{Arc, OnceLock},
    time::Duration,
};

use tidegate_edge_core::{compile::ApiRejection, node::NodeInfo, redactor::ApiCredentials};
use tidegate_expression::Scope;
use tidegate_model::{
    ApiObject,
    api::{Api, Failover},
};
use tidegate_policy::{EntrypointInfo, ExchangeRequest};

use super::{WebhookEntrypoint, entrypoints::Entrypoints};
use crate::{
    endpoint::{ApiIdentity, Endpoints, Operation},
    observe::{ApiCounters, Reporting},
};

/// The entrypoints and endpoints of a message API. All workers share it.
#[derive(Debug)]
pub struct MessageApi {
    pub(crate) identity: ApiIdentity,
    pub(crate) entrypoints: Entrypoints,
    pub(crate) webhook: Option<WebhookEntrypoint>,
    pub(crate) endpoints: Endpoints,
    pub(crate) failover: Option<Failover>,
    pub(crate) reporting: Reporting,

    pub(crate) credentials: Arc<ApiCredentials>,
    pub(crate) counters: OnceLock<Arc<ApiCounters>>,
}

impl MessageApi {
    /// Compiles a definition whose properties are decrypted. Addresses and credentials are evaluated in `scope`.
    ///
    /// # Errors
    /// An entrypoint, an endpoint or the analytics settings are invalid.
    pub fn compile(
        object: &ApiObject,
        api: &Api,
        credentials: Arc<ApiCredentials>,
        node: &NodeInfo,
        scope: &dyn Scope,
    ) -> Result<Self, ApiRejection> {
        Ok(Self {
            identity: ApiIdentity {
                id: object.id.as_str().into(),
                environment: object.environment.as_str().into(),
                messaging: object.messaging,
            },
            entrypoints: Entrypoints::compile(&api.listeners)?,
            webhook: WebhookEntrypoint::compile(api, node)?,
            endpoints: Endpoints::compile(&api.endpoint_groups, node, scope)?,
            failover: api.failover.clone().filter(|failover| failover.enabled),
            reporting: Reporting::compile(&api.analytics)?,
            credentials,
            counters: OnceLock::new(),
        })
    }

    /// Returns the entrypoint that serves a request, if the API has one for it.
    pub fn entrypoint(&self, request: &ExchangeRequest) -> Option<&'static EntrypointInfo> {
        self.entrypoints.select(request)
    }

    /// Whether users, and anonymous streams, each get all messages at this entrypoint.
    pub fn separates_callers(&self, entrypoint: &EntrypointInfo) -> bool {
        let compiled = self.entrypoints.get(entrypoint);
        compiled.is_some_and(|compiled| compiled.separates_callers)
    }

    /// Whether it has an endpoint to read from. Those of other tenants do not count.
    pub fn can_subscribe(&self) -> bool {
        self.endpoints.supports(Operation::Subscribe)
    }

    /// Returns how many endpoints one operation may try.
    pub(crate) fn attempts_max(&self) -> usize {
        1 + self
            .failover
            .as_ref()
            .map_or(0, |failover| failover.max_retries as usize)
    }

    /// Returns the time that each of them has.
    pub(crate) fn attempt_timeout(&self) -> Duration {
        // Below the default request timeout, so that the client learns that the broker is the cause.
        let millis = self
            .failover
            .as_ref()
            .map_or(25_000, |failover| failover.slow_call_duration_ms);
        Duration::from_millis(millis.into())
    }
}
