//! The `CatalogService` handler.

use std::sync::LazyLock;

use serde_json::Value;
use tidegate_policies::{POLICIES, SECURITY_KINDS, resources::RESOURCE_KINDS};
use tidegate_proto::admin::v1::{
    ListPluginsRequest, ListPluginsResponse, Plugin, catalog_service_server,
};
use tonic::{Request, Response, Status};

/// Words of IDs that titles do not write in lower case.
const SPELLINGS: &str = "ACL AM API Avro AWS GraphQL HTML HTTP IP JavaScript JSON JWS JWT Kafka Keycloak LDAP mTLS OAS OAuth2 OpenID \
                         Protobuf RBAC Redis REST SOAP SSL URL XML XSLT";

static PLUGINS: LazyLock<Vec<Plugin>> = LazyLock::new(|| {
    let policies = POLICIES.iter().map(|policy| {
        let api_types: &[&str] = match (
            policy.is_for_kafka(),
            policy.phases().iter().all(|phase| phase.is_per_message()),
        ) {
            (true, _) => &["native"],
            (false, true) => &["message"],
            (false, false) => &["proxy", "message"],
        };
        Plugin {
            category: policy.category().to_owned(),
            phases: policy
                .phases()
                .iter()
                .map(|phase| phase.flow_field().to_owned())
                .collect(),
            api_types: api_types.iter().copied().map(str::to_owned).collect(),
            ..plugin("policy", policy.name(), &policy.schema())
        }
    });
    let securities = SECURITY_KINDS
        .iter()
        .map(|kind| plugin("security", kind.name, &(kind.schema)()));
    let resources = RESOURCE_KINDS
        .iter()
        .map(|kind| plugin("resource", kind.name, &(kind.schema)()));
    policies.chain(securities).chain(resources).collect()
});

/// Serves `tidegate.admin.v1.CatalogService`.
#[derive(Debug)]
pub struct CatalogService;

#[tonic::async_trait]
impl catalog_service_server::CatalogService for CatalogService {
    async fn list_plugins(
        &self,
        _request: Request<ListPluginsRequest>,
    ) -> Result<Response<ListPluginsResponse>, Status> {
        Ok(Response::new(ListPluginsResponse {
            plugins: PLUGINS.clone(),
        }))
    }
}

fn plugin(kind: &str, id: &str, schema: &Value) -> Plugin {
    let description = schema["description"]
        .as_str()
        .and_then(|text| text.split("\n\n").next());
    Plugin {
        kind: kind.to_owned(),
        id: id.to_owned(),
        title: title(id),
        description: description.unwrap_or_default().replace('\n', " "),
        schema: schema.to_string(),
        ..Plugin::default()
    }
}

/// Turns `policy-http-callout` into "HTTP callout".
fn title(id: &str) -> String {
    let words = id
        .trim_start_matches("policy-")
        .trim_end_matches("-resource")
        .split('-')
        .enumerate()
        .map(|(index, word)| {
            let spelling = SPELLINGS
                .split(' ')
                .find(|known| known.eq_ignore_ascii_case(word));
            match (spelling, word.split_at_checked(1)) {
                (None, Some((first, rest))) if index == 0 => first.to_uppercase() + rest,
                _ => spelling.unwrap_or(word).to_owned(),
            }
        });
    words.collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_policy_has_a_description_and_a_category() {
        for plugin in PLUGINS.iter().filter(|plugin| plugin.kind == "policy") {
            assert!(
                !plugin.description.is_empty() && !plugin.category.is_empty(),
                "{}",
                plugin.id
            );
        }
        let callout = PLUGINS
            .iter()
            .find(|plugin| plugin.id == "policy-http-callout")
            .unwrap();
        assert_eq!(
            (&*callout.title, &*callout.category),
            ("HTTP callout", "integration")
        );
    }
}
