//! The secret references of deployed objects, found once for each version.

use std::{
    any::Any,
    collections::{HashMap, HashSet},
    sync::{Arc, Weak},
};

use serde_json::{Map, Value};
use tidegate_edge_core::node::NodeInfo;
use tidegate_model::{ShardingTags, Violation, api::Api};
use tidegate_policies::secrets::{KeyField, SecretField, find_keys, find_secrets};

/// What an API or a shared policy group refers to on this edge.
#[derive(Debug)]
pub(super) struct References {
    pub(super) fields: Result<Vec<SecretField>, Violation>,
    pub(super) keys: Vec<KeyField>,
    /// The sharding tags of an API.
    pub(super) tags: Vec<String>,
    /// The shared policy groups that its steps name.
    pub(super) groups: HashSet<String>,
    /// The number of the compilation that saw this version first.
    pub(super) first_seen: u64,
}

/// References by the address of their object, which the weak pointer reserves.
#[derive(Debug, Default)]
pub(super) struct ReferenceCache {
    entries: HashMap<usize, (Weak<dyn Any + Send + Sync>, Arc<References>)>,
    /// Counts compilations.
    pub(super) generation: u64,
}

impl ReferenceCache {
    /// Returns the references of `object`. An edge decodes all objects again when its tags change.
    pub(super) fn of<T: Any + Send + Sync>(
        &mut self,
        object: &Arc<T>,
        node: &NodeInfo,
        definition: impl FnOnce(&T) -> Value,
    ) -> Arc<References> {
        let entry = self.entries.entry(Arc::as_ptr(object).addr());
        let (_, references) = entry.or_insert_with(|| {
            let mut definition = definition(object);
            let api = Api::from_canonical(&definition).ok();
            if let Some(api) = &api {
                remove_unused_clusters(&mut definition, api, node.tenant.as_deref());
            }
            let found = find_secrets(&definition, &|list, part| is_used(node, list, part));
            let references = References {
                fields: found.into_iter().collect(),
                keys: find_keys(&definition, &|list, part| is_used(node, list, part)),
                tags: texts(definition.get("tags")),
                groups: api.map(|api| used_groups(&api, node)).unwrap_or_default(),
                first_seen: self.generation,
            };
            (Arc::downgrade(object) as _, Arc::new(references))
        });
        Arc::clone(references)
    }

    /// Starts a compilation, and forgets the objects that are gone.
    pub(super) fn next_generation(&mut self) {
        self.generation += 1;
        self.entries
            .retain(|_, (object, _)| object.strong_count() > 0);
    }
}

/// Whether this edge compiles a part of a definition. A region needs no provider for the plans and endpoints of others.
pub(crate) fn is_used(node: &NodeInfo, list: &str, part: &Map<String, Value>) -> bool {
    match list {
        "plans" => {
            let tags = part.get("tags").and_then(Value::as_array);
            let tags = tags.map(Vec::as_slice).unwrap_or_default();
            node.tags
                .accepts_plan(&ShardingTags::from_json(tags, part.get("tagMatch")))
        }
        "endpoints" => node.serves_tenants(&texts(part.get("tenants"))),
        "endpointGroups" => {
            let endpoints = part
                .get("endpoints")
                .and_then(Value::as_array)
                .into_iter()
                .flatten();
            let discovery = part
                .get("services")
                .and_then(|services| services.get("discovery"));
            let mut parts = endpoints
                .map(|one| ("endpoints", one))
                .chain(discovery.map(|one| ("discovery", one)));
            parts.any(|(list, part)| {
                part.as_object()
                    .is_some_and(|part| is_used(node, list, part))
            })
        }
        _ => part.get("enabled") != Some(&Value::Bool(false)),
    }
}

/// An edge uses one endpoint of a Kafka API, which must not depend on the secrets of a standby. Paths stay as they are.
fn remove_unused_clusters(definition: &mut Value, api: &Api, tenant: Option<&str>) {
    let Some(chosen) = api.kafka_endpoint(tenant) else {
        return;
    };
    let others = api
        .kafka_endpoints()
        .filter(|endpoint| endpoint.index != chosen.index);
    let shared = (!chosen.endpoint.inherit_configuration).then(|| "sharedConfiguration".to_owned());
    for part in others
        .map(|endpoint| format!("endpoints/{}", endpoint.index))
        .chain(shared)
    {
        if let Some(unused) = definition.pointer_mut(&format!("/endpointGroups/0/{part}")) {
            *unused = Value::Null;
        }
    }
}

fn used_groups(api: &Api, node: &NodeInfo) -> HashSet<String> {
    let plans = api
        .plans
        .iter()
        .filter(|plan| node.tags.accepts_plan(&plan.tags));
    let flows = plans.flat_map(|plan| &plan.flows).chain(&api.flows);
    let steps = flows
        .flat_map(|flow| flow.phases())
        .flat_map(|(_, steps)| steps);
    steps
        .filter_map(|step| step.shared_policy_group().map(str::to_owned))
        .collect()
}

fn texts(list: Option<&Value>) -> Vec<String> {
    let items = list.and_then(Value::as_array).into_iter().flatten();
    items.filter_map(Value::as_str).map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_kafka_api_needs_only_the_secrets_of_the_endpoint_in_use() {
        let login = |name: &str| {
            let mechanism = json!({"type": "PLAIN", "username": "edge", "password": format!("{{#secrets.get('/files/{name}')}}")});
            json!({"security": {"protocol": "SASL_SSL", "sasl": {"mechanism": mechanism}}})
        };
        let servers = json!({"bootstrapServers": "kafka.test:9092"});
        let endpoints = json!([
            {"name": "a", "type": "native-kafka", "configuration": servers, "tenants": ["eu"],
             "inheritConfiguration": false, "sharedConfigurationOverride": login("own")},
            {"name": "b", "type": "native-kafka", "configuration": servers, "inheritConfiguration": true},
        ]);
        let whole = json!({
            "id": "orders", "name": "Orders", "apiVersion": "1", "type": "native",
            "listeners": [{"type": "kafka", "host": "orders", "entrypoints": [{"type": "native-kafka"}]}],
            "endpointGroups": [{"name": "g", "type": "native-kafka", "sharedConfiguration": login("shared"), "endpoints": endpoints}],
        });
        let api = Api::from_canonical(&whole).unwrap();
        for (tenant, is_own) in [(None, true), (Some("eu"), true), (Some("us"), false)] {
            let mut definition = whole.clone();
            remove_unused_clusters(&mut definition, &api, tenant);
            let found = find_secrets(&definition, &|_, _| true).into_iter();
            let found = found.map(|secret| secret.unwrap().path.contains("endpoints[0]"));
            assert_eq!(found.collect::<Vec<_>>(), [is_own], "{tenant:?}");
        }
    }
}
