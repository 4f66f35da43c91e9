//! Where and how clients reach an API.

use serde_json::Value;
use tidegate_control_admin_core::{AdminError, lookup};
use tidegate_control_admin_gateways::{ApiRoutes, RouteAddress};
use tidegate_model::{
    Api,
    api::{Listener, Plan, PlanMode, PlanPaths, PlanSecurity, SecurityKind},
    portal::{Gateway, HttpAddress},
    tags::{ShardingTags, fold},
};
use tidegate_policies::StatedBudget;
use tidegate_proto::{
    admin::v1::KafkaClientSettings,
    portal::v1::{Connection, Snippet},
};
use tidegate_state::{ApiId, EnvironmentId, PlanId, StateReader};

use super::{ai::AiOffer, curl, kafka_client};

/// Stands for the gateway where none is configured.
pub(super) const UNKNOWN_HOST: &str = "GATEWAY_HOST";
pub(super) const API_KEY: &str = "YOUR_API_KEY";
const URLS_MAX: usize = 100;

/// An API as edges serve it, and the gateways that have it.
pub struct Served<'a> {
    /// Its deployment, or else its draft. Plans that are only in the draft follow the deployed ones.
    api: Api,
    gateways: Vec<&'a Gateway>,
    /// Empty if it has a listener of its own, which is then the address that its owner publishes.
    routes: Vec<RouteAddress>,
    ai: Option<AiOffer>,
}

impl<'a> Served<'a> {
    pub fn read(
        state: &dyn StateReader,
        environment: &EnvironmentId,
        (id, draft): (&ApiId, &Value),
        gateways: &'a [Gateway],
    ) -> Result<Self, AdminError> {
        let read = |document| {
            let invalid = |_violations| AdminError::Internal(format!("API {id} is invalid"));
            Api::from_canonical(document).map_err(invalid)
        };
        let (mut api, live) = (read(draft)?, lookup::live_object(state, environment, id)?);
        if let Some(live) = &live {
            let draft = std::mem::replace(&mut api, read(&live.definition)?);
            api.plans.extend(draft.plans);
        }
        let gateways = gateways.iter().filter(|one| one.tags.accepts(&api.tags));
        let groups = live.map(|live| live.groups).unwrap_or_default();
        let routes = if api.has_only_routes() {
            ApiRoutes::read(state, environment, id)?.into_addresses()
        } else {
            Vec::new()
        };
        Ok(Self {
            routes,
            gateways: gateways.collect(),
            ai: AiOffer::read(state, environment, &api, groups)?,
            api,
        })
    }

    /// Returns the URL of each path on each gateway, or those of its routes.
    pub(super) fn urls(&self) -> Vec<String> {
        let mut bases: Vec<_> = self.gateways.iter().map(|one| one.url.as_ref()).collect();
        bases.retain(Option::is_some);
        if bases.is_empty() {
            bases.push(None);
        }
        let mut urls = Vec::new();
        for listener in &self.api.listeners {
            let Listener::Http(http) = listener else {
                continue;
            };
            let paths = curl::shown_paths(http);
            let addresses = bases
                .iter()
                .flat_map(|base| paths.iter().filter_map(|path| HttpAddress::of(*base, path)));
            for address in addresses.take(URLS_MAX) {
                if !urls.contains(&address.url) {
                    urls.push(address.url);
                }
            }
        }
        for url in self
            .routes
            .iter()
            .filter_map(|route| self.route_url(route))
            .take(URLS_MAX)
        {
            if !urls.contains(&url) {
                urls.push(url);
            }
        }
        urls
    }

    fn gateway_of(&self, route: &RouteAddress) -> Option<&Gateway> {
        let tags = ShardingTags::from_iter([route.tag.clone()]);
        let mut gateways = self.gateways.iter().copied();
        gateways.find(|gateway| gateway.url.is_some() && gateway.tags.accepts(&tags))
    }

    fn route_url(&self, route: &RouteAddress) -> Option<String> {
        Some(match &route.host {
            // A wildcard cannot be called.
            Some(host) => route.url(&host.replace('*', "www")),
            None => route.url(self.gateway_of(route)?.url.as_ref()?.host_str()?),
        })
    }

    /// Returns a `curl` line for the first route that serves a plan.
    fn route_snippet(&self, plan: &Plan, security: &PlanSecurity) -> Option<Snippet> {
        let route = self.routes.iter().find(|route| {
            (plan.tags.is_empty() || plan.tags.iter().any(|tag| fold(tag) == route.tag))
                && plan.has_path(&route.path)
                && (route.is_https || security.kind != SecurityKind::Mtls)
        })?;
        let url = self
            .route_url(route)
            .unwrap_or_else(|| route.url(UNKNOWN_HOST));
        Some(curl::request(
            self.gateway_of(route),
            route.method.as_deref(),
            &url,
            security,
        ))
    }

    pub(super) fn plan(&self, id: &PlanId) -> Option<&Plan> {
        self.api.plans.iter().find(|plan| plan.id.as_str() == id)
    }

    pub(crate) fn budgets(&self, plan_id: &PlanId) -> Vec<StatedBudget> {
        let found = self.ai.as_ref().zip(self.plan(plan_id));
        found.map(|(ai, plan)| ai.budgets(plan)).unwrap_or_default()
    }

    /// Returns the settings of a Kafka client with a plan.
    pub fn kafka_client(&self, plan_id: &PlanId) -> Option<KafkaClientSettings> {
        kafka_client::settings(&self.connection(plan_id).snippets)
    }

    /// Returns how a client connects with a plan; nothing for a push plan.
    pub(crate) fn connection(&self, plan_id: &PlanId) -> Connection {
        let plan = self
            .plan(plan_id)
            .filter(|plan| plan.mode == PlanMode::Standard);
        let Some((plan, Some(security))) = plan.map(|plan| (plan, &plan.security)) else {
            return Connection::default();
        };
        let mut gateways = self.gateways.clone();
        gateways.retain(|gateway| gateway.tags.accepts_plan(&plan.tags));
        // No request is known to be served without credentials.
        let lacks_example = security.kind == SecurityKind::KeyLess && is_conditional(plan);
        let snippets = self.api.listeners.iter().flat_map(|one| match one {
            Listener::Http(_) | Listener::Route(_) if lacks_example => Vec::new(),
            Listener::Http(http) => curl::snippets(&gateways, http, security, plan.paths.as_ref()),
            Listener::Kafka(kafka) => kafka_client::snippets(&gateways, kafka, security.kind),
            Listener::Route(_) => Vec::from_iter(self.route_snippet(plan, security)),
            Listener::Subscription(_) | Listener::Tcp(_) => Vec::new(),
        });
        let allowed = self.ai.as_ref().map(|ai| ai.allowed(plan));
        let (models, tools) = allowed.unwrap_or_default();
        Connection {
            security: security.kind.as_str().to_owned(),
            snippets: snippets.collect(),
            models,
            tools,
        }
    }
}

pub(super) fn is_conditional(plan: &Plan) -> bool {
    plan.selection_rule
        .iter()
        .any(|rule| !rule.trim().is_empty())
}

/// Returns none for a plan that serves all paths.
pub(super) fn restricted_paths(plan: &Plan) -> Vec<String> {
    let restricting = plan.paths.iter().filter(|paths| !paths.contains(""));
    restricting
        .flat_map(PlanPaths::iter)
        .map(str::to_owned)
        .collect()
}

pub(super) fn snippet(kind: &str, text: String) -> Snippet {
    Snippet {
        kind: kind.to_owned(),
        text,
    }
}

/// Quotes one word for a POSIX shell.
pub(super) fn quote(word: &str) -> String {
    format!("'{}'", word.replace('\'', r"'\''"))
}
