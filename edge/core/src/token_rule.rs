//! The servers that may get a Kubernetes token.

use std::sync::Arc;

use tidegate_model::api::KubernetesDiscovery;

/// The servers to which Kubernetes discovery may send a token file.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub enum TokenRule {
    /// Any server. No setting of an edge selects it.
    #[default]
    Any,
    /// The API server of the edge's own cluster, verified by the pod's CA, and the servers with these URLs.
    Listed(Arc<[String]>),
}

impl TokenRule {
    /// Whether the source sends no token, or sends it to a server that may have it.
    pub(crate) fn allows(&self, source: &KubernetesDiscovery) -> bool {
        let is_url = |url: &String| url.trim_end_matches('/') == source.url.trim_end_matches('/');
        match self {
            Self::Any => true,
            Self::Listed(urls) => {
                source.token_file.is_none() || source.is_own_cluster() || urls.iter().any(is_url)
            }
        }
    }
}
