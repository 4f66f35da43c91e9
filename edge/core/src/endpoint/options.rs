//! Reads the settings that endpoints of all protocols have.

use std::time::Duration;

use tidegate_edge_transport::upstream::{ProxyOptions, ProxyProtocol, ProxyUser};
use tidegate_expression::{Scope, Template};
use tidegate_model::api::{HttpProxy, LoadBalancer, ProxyKind};
use tidegate_net::AddressRule;

use super::error::{BuildError, invalid};
use crate::{balance::Algorithm, node::NodeInfo};

/// Stands in for "no timeout": longer than any client waits, yet it eventually closes forgotten
/// idle connections.
const UNLIMITED: Duration = Duration::from_secs(24 * 60 * 60);

/// Returns the algorithm that a definition names.
#[must_use]
pub fn algorithm(load_balancer: LoadBalancer) -> Algorithm {
    match load_balancer {
        LoadBalancer::RoundRobin => Algorithm::RoundRobin,
        LoadBalancer::Random => Algorithm::Random,
        LoadBalancer::WeightedRoundRobin => Algorithm::WeightedRoundRobin,
        // A request without a key gets a random endpoint.
        LoadBalancer::WeightedRandom | LoadBalancer::ConsistentHash => Algorithm::WeightedRandom,
        LoadBalancer::LeastRequest => Algorithm::LeastRequest,
    }
}

/// Returns the outbound proxy of the endpoint defined at `path`.
///
/// # Errors
/// The definition requires the system proxy and this edge has none.
pub fn proxy_options(
    proxy: &HttpProxy,
    node: &NodeInfo,
    path: &str,
) -> Result<Option<ProxyOptions>, BuildError> {
    match proxy {
        HttpProxy::Direct => Ok(None),
        HttpProxy::System => match &node.system_proxy {
            Some(proxy) => Ok(Some(proxy.clone())),
            None => Err(invalid(
                format!("{path}.sharedConfiguration.proxy.useSystemProxy"),
                "true",
                "false, or an edge with a system proxy in its settings",
            )),
        },
        HttpProxy::Server {
            kind,
            host,
            port,
            username,
            password,
        } => {
            let password = password.as_ref().map(|password| password.expose().clone());
            let name = username.clone().filter(|name| !name.is_empty());
            Ok(Some(ProxyOptions {
                protocol: match kind {
                    ProxyKind::Http => ProxyProtocol::Http,
                    ProxyKind::Socks4 => ProxyProtocol::Socks4,
                    ProxyKind::Socks5 => ProxyProtocol::Socks5,
                },
                host: host.clone(),
                port: *port,
                addresses: AddressRule::for_endpoints(),
                user: name.map(|name| ProxyUser {
                    name,
                    password: password.unwrap_or_default(),
                }),
            }))
        }
    }
}

/// Converts a timeout from a definition, where 0 means none.
#[must_use]
pub fn time_limit(millis: u32) -> Duration {
    match millis {
        0 => UNLIMITED,
        millis => Duration::from_millis(u64::from(millis)),
    }
}

/// Evaluates text that may hold expressions, once, in the deploy-time scope.
///
/// # Errors
/// The text at `path` cannot be evaluated.
pub fn deploy_text(source: &str, path: &str, scope: &dyn Scope) -> Result<String, BuildError> {
    let template = Template::compile(source)
        .map_err(|error| invalid(path.to_owned(), &error.to_string(), "text or expressions"))?;
    let text = template.evaluate_text(scope).map_err(|error| {
        invalid(
            path.to_owned(),
            &error.to_string(),
            "an evaluable expression",
        )
    })?;
    Ok(text.map(|text| text.trim().to_owned()).unwrap_or_default())
}
