//! The protocol that an API speaks over HTTP.

use std::{collections::BTreeSet, sync::Arc};

use tidegate_edge_core::{
    compile::{ApiRejection, rejection},
    endpoint::{CompiledGroup, first_violation},
    plan::CompiledPlan,
};
use tidegate_edge_messages::MessageApi;
use tidegate_expression::{Scope, Template};
use tidegate_model::api::{Api, ApiKind};
use tidegate_policies::required_text;

use super::mcp::McpApi;
use crate::endpoint::Endpoints;

#[derive(Debug, Default)]
pub(crate) enum ApiProtocol {
    #[default]
    Proxy,
    /// With its own entrypoints and endpoints.
    Messages(Arc<MessageApi>),
    /// With the models of this edge's endpoints.
    Llm(BTreeSet<String>),
    Mcp(Box<McpApi>),
}

impl ApiProtocol {
    /// Compiles the protocol of an API that has HTTP endpoints.
    pub(super) fn compile(
        api: &Api,
        endpoints: &Endpoints,
        plans: &[CompiledPlan],
        scope: &dyn Scope,
    ) -> Result<Self, ApiRejection> {
        if api.kind == ApiKind::LlmProxy {
            let all = endpoints.groups().iter().flat_map(CompiledGroup::endpoints);
            let providers = all.filter_map(|endpoint| endpoint.provider.clone());
            let models = providers.flat_map(|provider| provider.models.clone().into_keys());
            return Ok(Self::Llm(models.collect()));
        }
        let Some(mcp) = api.mcp().filter(|_| api.kind.is_proxy()) else {
            return Ok(Self::Proxy);
        };
        let mut mcp = first_violation(mcp, "").map_err(|error| rejection(error.path(), &error))?;
        mcp.resolve(|source| required_text(&Template::compile(source).ok()?, scope).ok())
            .map_err(|field| ApiRejection {
                path: "listeners".to_owned(),
                message: format!("{field} of the MCP entrypoint does not evaluate to a URL"),
            })?;
        Ok(Self::Mcp(Box::new(McpApi::new(api, mcp, plans))))
    }

    pub(crate) fn messages(&self) -> Option<&Arc<MessageApi>> {
        match self {
            Self::Messages(messages) => Some(messages),
            _ => None,
        }
    }
}
