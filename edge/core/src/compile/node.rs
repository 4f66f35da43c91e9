//! The properties of an edge that decide what it serves.

use std::sync::Arc;

use tidegate_edge_transport::upstream::ProxyOptions;
use tidegate_expression::Text;
use tidegate_model::TagSelector;
use tidegate_policy::NodeFacts as PolicyNode;

use crate::plan::KeyPlace;

/// What of the edge itself decides what it serves.
#[derive(Debug, Clone)]
pub struct NodeFacts {
    /// Id of the edge.
    pub id: String,
    /// Sharding tags, exclusions included.
    pub tags: TagSelector,
    /// Tenant, if the edge belongs to one.
    pub tenant: Option<String>,
    /// Region, the `zone` of expressions.
    pub region: Option<String>,
    /// Version of the program.
    pub version: String,
    /// The proxy of endpoints that ask for the system's.
    pub system_proxy: Option<ProxyOptions>,
    /// What `servers` of HTTP listeners call its servers.
    pub servers: ServerIds,
    /// Where clients put API keys, unless a plan says otherwise.
    pub keys: KeyPlace,
}

impl NodeFacts {
    /// The same for expressions and policies.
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

/// Ids of the servers of an edge.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ServerIds {
    /// The one in clear text.
    pub http: String,
    /// The one with TLS.
    pub https: String,
}

impl Default for ServerIds {
    fn default() -> Self {
        let [http, https] = SERVER_IDS.map(str::to_owned);
        Self { http, https }
    }
}

impl ServerIds {
    /// The id a connection has for the one a definition has. An id that is renamed is none any more; no server
    /// has an empty one.
    pub fn of_connections(&self, id: &str) -> &'static str {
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

/// The servers of an edge: ids that `servers` of a listener may name.
pub const SERVER_IDS: [&str; 2] = ["http", "https"];
