//! The endpoint groups of an API, and the choice of the endpoints to try.

use std::sync::Arc;

use http::StatusCode;
use tidegate_edge_core::{
    compile::ApiRejection,
    endpoint::{Tiers, algorithm},
    error_keys,
    node::NodeInfo,
};
use tidegate_expression::{Requirements, Scope, Text};
use tidegate_model::api::EndpointGroup;
use tidegate_policy::{Exchange, Failure};

use super::{Endpoint, Operation, topics::Topics};
use crate::error_response::failure;

/// All endpoints of an API that are for this edge. The first group is the default.
#[derive(Debug)]
pub(crate) struct Endpoints {
    groups: Vec<(Box<str>, Tiers<Endpoint>)>,
    all: Vec<Arc<Endpoint>>,
    /// What evaluating topics may cost.
    pub(crate) needs: Requirements,
}

/// An endpoint with the topics of one operation.
#[derive(Debug)]
pub(crate) struct Route {
    pub(crate) endpoint: Arc<Endpoint>,
    pub(crate) topics: Vec<Text>,
}

impl Endpoints {
    pub(crate) fn compile(
        groups: &[EndpointGroup],
        node: &NodeInfo,
        scope: &dyn Scope,
    ) -> Result<Self, ApiRejection> {
        let (mut compiled, mut all) = (Vec::new(), Vec::new());
        for (position, group) in groups.iter().enumerate() {
            let path = format!("endpointGroups[{position}]");
            let (mut primaries, mut secondaries) = (Vec::new(), Vec::new());
            for (index, one) in group
                .endpoints
                .iter()
                .enumerate()
                .filter(|(_, one)| node.serves_tenants(&one.tenants))
            {
                let configuration = one.message_configuration(group, &path, index)?;
                let endpoint = Arc::new(Endpoint::compile(&one.name, &configuration, scope)?);
                let tier = if one.secondary {
                    &mut secondaries
                } else {
                    &mut primaries
                };
                tier.push((Arc::clone(&endpoint), one.weight));
                all.push(endpoint);
            }
            let tiers = Tiers::new(
                algorithm(group.load_balancer),
                &primaries,
                &secondaries,
                rand::random(),
            );
            compiled.push((group.name.as_str().into(), tiers));
        }
        let topics = all
            .iter()
            .flat_map(|endpoint| Operation::ALL.map(|operation| endpoint.topics(operation)));
        let needs = topics
            .flatten()
            .map(Topics::needs)
            .fold(Requirements::NONE, |all, one| all | one);
        Ok(Self {
            groups: compiled,
            all,
            needs,
        })
    }

    /// Whether any endpoint has the operation enabled.
    pub(crate) fn supports(&self, operation: Operation) -> bool {
        self.all
            .iter()
            .any(|endpoint| endpoint.topics(operation).is_some())
    }

    /// Returns the endpoints to subscribe to whose topics have no expression.
    pub(crate) fn fixed_subscriptions(&self) -> impl Iterator<Item = Route> {
        self.all.iter().filter_map(|endpoint| {
            Some(Route {
                topics: endpoint.topics(Operation::Subscribe)?.literals()?,
                endpoint: Arc::clone(endpoint),
            })
        })
    }

    /// Returns up to `count` routes, at least one, in the order to try them.
    pub(crate) fn routes(
        &self,
        operation: Operation,
        count: usize,
        exchange: &Exchange,
    ) -> Result<Vec<Route>, Box<Failure>> {
        let mut routes = Vec::new();
        for endpoint in self.candidates(exchange) {
            if let Some(topics) = endpoint.topics(operation).filter(|_| routes.len() < count) {
                routes.push(Route {
                    topics: topics.resolve(exchange)?,
                    endpoint,
                });
            }
        }
        if routes.is_empty() {
            let message = format!("No endpoint is enabled to {}", operation.name());
            return Err(failure(
                StatusCode::SERVICE_UNAVAILABLE,
                error_keys::NO_ENDPOINT_FOUND,
                &message,
            ));
        }
        Ok(routes)
    }

    /// Returns the endpoints of the default group, or those that dynamic routing names as `name:`.
    fn candidates(&self, exchange: &Exchange) -> Vec<Arc<Endpoint>> {
        let group = match exchange
            .attributes
            .get_platform("request.endpoint")
            .and_then(|routed| routed.as_text())
        {
            None => self.groups.first(),
            Some(routed) => {
                let name = routed.split(':').next().unwrap_or_default();
                if let Some(endpoint) = self.all.iter().find(|endpoint| *endpoint.name == *name) {
                    return vec![Arc::clone(endpoint)];
                }
                self.groups.iter().find(|(known, _)| **known == *name)
            }
        };
        group
            .map(|(_, tiers)| tiers.candidates(&mut rand::rng()))
            .unwrap_or_default()
    }
}
