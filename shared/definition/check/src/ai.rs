//! Warnings about the credentials of LLM and MCP APIs.

use tidegate_model::{
    Notice, NoticeCode,
    api::{Api, ApiKind, SecurityKind},
};

pub(crate) fn check(api: &Api, notices: &mut Vec<Notice>) {
    for (group_index, group) in api
        .endpoint_groups
        .iter()
        .enumerate()
        .filter(|_| api.kind == ApiKind::LlmProxy)
    {
        for (index, endpoint) in group.endpoints.iter().enumerate() {
            let credential = endpoint
                .llm_configuration(group)
                .ok()
                .and_then(|llm| llm.credential);
            if let Some(credential) =
                credential.filter(|credential| !credential.key.expose().contains("{#"))
            {
                let path = format!(
                    "endpointGroups[{group_index}].endpoints[{index}].{}",
                    credential.path
                );
                notices.push(Notice::new(NoticeCode::KeyInClear, path, "everyone who reads the definition sees this key; use a secret or an encrypted property"));
            }
        }
    }
    let mut securities = api.plans.iter().filter_map(|plan| plan.security.as_ref());
    if securities.any(|security| matches!(security.kind, SecurityKind::Jwt | SecurityKind::OAuth2))
        && let Some(Ok(mcp)) = api.mcp()
    {
        if mcp.resource.is_none() && api.kind == ApiKind::McpProxy {
            let message = "set `resource` in the MCP entrypoint: without it, the audience of tokens is compared with a URL whose host the client names";
            notices.push(Notice::new(NoticeCode::McpResource, "listeners", message));
        }
        if mcp.authorization_servers.is_empty() {
            let message = "set `authorizationServers` in the MCP entrypoint: without them, clients cannot discover where to get tokens";
            notices.push(Notice::new(NoticeCode::McpIssuer, "listeners", message));
        }
    }
}
