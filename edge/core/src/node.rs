//! The properties of an edge that decide what it serves.

use std::sync::Arc;

use tidegate_edge_transport::upstream::ProxyOptions;
use tidegate_expression::Text;
use tidegate_model::TagSelector;
use tidegate_policy::NodeInfo as PolicyNode;

use crate::{plan::ApiKeyLocation, token_rule::TokenRule};

/// Properties of this edge that determine what it serves.
#[derive(Debug, Clone)]
pub struct NodeInfo {
    /// ID of the edge.
    pub id: String,
    /// Sharding tags, exclusions included.
    pub tags: TagSelector,
    /// Tenant, if the edge belongs to one.
    pub tenant: Option<String>,
    /// Region, the `zone` of expressions.
    pub region: Option<String>,
    /// Version of the program.
    pub version: String,
    /// Proxy for endpoints that are configured to use the system proxy.
    pub system_proxy: Option<ProxyOptions>,
    /// Where discovery may send a token file.
    pub token_rule: TokenRule,
    /// Server IDs that the `servers` field of HTTP listeners refers to.
    pub servers: ServerIds,
    /// Default location of API keys; a plan may override it.
    pub keys: ApiKeyLocation,
}

impl NodeInfo {
    /// Whether this edge uses an endpoint that is for these tenants.
    #[must_use]
    pub fn serves_tenants(&self, tenants: &[String]) -> bool {
        let tenant = self.tenant.as_ref();
        tenants.is_empty() || tenant.is_none_or(|tenant| tenants.contains(tenant))
    }

    /// Returns the node as expressions and policies see it.
    #[must_use]
    pub fn for_policies(&self) -> Arc<PolicyNode> {
        let exclusions = self.tags.exclusions().iter().map(|tag| format!("!{tag}"));
        let tags = self.tags.inclusions().iter().cloned().chain(exclusions);
        Arc::new(PolicyNode {
            id: self.id.as_str().into(),
            version: self.version.as_str().into(),
            tenant: self.tenant.as_deref().map(Text::from),
            sharding_tags: tags.map(Text::from).collect(),
            zone: self.region.as_deref().map(Text::from),
        })
    }
}

/// IDs of an edge's servers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ServerIds {
    /// The plaintext server.
    pub http: String,
    /// The TLS server.
    pub https: String,
}

impl Default for ServerIds {
    fn default() -> Self {
        let [http, https] = SERVER_IDS.map(str::to_owned);
        Self { http, https }
    }
}

impl ServerIds {
    /// Maps a server ID in a definition to the ID that connections carry. Unknown IDs, including
    /// defaults that were renamed, map to the empty string, which matches no server.
    pub fn connection_id(&self, id: &str) -> &'static str {
        let [http, https] = SERVER_IDS;
        if id == self.http {
            http
        } else if id == self.https {
            https
        } else {
            ""
        }
    }
}

/// The servers of an edge: IDs that `servers` of a listener may name.
pub const SERVER_IDS: [&str; 2] = ["http", "https"];
