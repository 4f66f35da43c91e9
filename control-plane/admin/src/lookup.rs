//! Finding what a request names: resources by id or name, documents, live objects.

use std::collections::BTreeMap;

use memchr::memmem;
use serde::Deserialize;
use serde_json::Value;
use tidegate_model::{ApiObject, check_name};
use tidegate_state::{
    ApiRecord, DeploymentRecord, EnvironmentRecord, Resource, StateReader, SubscriptionRecord,
    query,
};

use super::{Fault, page};

/// Drafts read at once while looking for cross ids.
const APIS_PAGE: usize = 100;

/// Refuses what cannot be an id or a name before it becomes part of a storage key.
pub(crate) fn check(kind: &'static str, text: &str) -> Result<(), Fault> {
    if text.is_empty() || check_name(text).is_err() {
        return Err(Fault::not_found(kind, text));
    }
    Ok(())
}

/// The environment a request works in.
pub(crate) fn environment(
    state: &dyn StateReader,
    id: &str,
) -> Result<Resource<EnvironmentRecord>, Fault> {
    query::environment(state, id)?.ok_or_else(|| Fault::not_found("environment", id))
}

/// An API by id, else by name.
pub(crate) fn api(
    state: &dyn StateReader,
    environment: &str,
    api: &str,
) -> Result<Resource<ApiRecord>, Fault> {
    check("API", api)?;
    if let Some(found) = query::api(state, environment, api)? {
        return Ok(found);
    }
    query::api_by_name(state, environment, api)?.ok_or_else(|| Fault::not_found("API", api))
}

/// Ids of all APIs whose drafts have a cross id, by cross id.
///
/// Cross ids are not indexed, because only imports of documents without ids need them. So this scans all drafts: call it once
/// for a request.
pub(crate) fn apis_by_cross_id(
    state: &dyn StateReader,
    environment: &str,
) -> Result<BTreeMap<String, String>, Fault> {
    #[derive(Deserialize)]
    struct Draft {
        #[serde(rename = "crossId", default)]
        cross_id: Value,
    }
    let finder = memmem::Finder::new(br#""crossId""#);
    let mut ids = BTreeMap::new();
    page::each(
        |after| query::apis(state, environment, after, APIS_PAGE),
        |Resource { value: api, .. }| {
            // The text may also stand in a plan. A draft that does not parse has no cross id.
            let draft = finder.find(&api.document).map(|_| &*api.document);
            let draft = draft.and_then(|draft| serde_json::from_slice::<Draft>(draft).ok());
            if let Some(Value::String(cross_id)) = draft.map(|draft| draft.cross_id) {
                ids.entry(cross_id).or_insert(api.id);
            }
        },
    )?;
    Ok(ids)
}

/// A subscription by id.
pub(crate) fn subscription(
    state: &dyn StateReader,
    environment: &str,
    id: &str,
) -> Result<Resource<SubscriptionRecord>, Fault> {
    check("subscription", id)?;
    query::subscription(state, environment, id)?.ok_or_else(|| Fault::not_found("subscription", id))
}

/// The draft document of an API.
pub(crate) fn document(record: &ApiRecord) -> Result<Value, Fault> {
    serde_json::from_slice(&record.document)
        .map_err(|error| Fault::Internal(format!("draft of API {}: {error}", record.id)))
}

/// The members `type` and `plans` of a draft, which subscriptions depend on. The rest, which is most of a large definition, is
/// not parsed.
pub(crate) fn offer(record: &ApiRecord) -> Result<Value, Fault> {
    #[derive(Deserialize)]
    struct Offer {
        #[serde(rename = "type", default)]
        kind: Value,
        #[serde(default)]
        plans: Value,
    }
    let Offer { kind, plans } = serde_json::from_slice(&record.document)
        .map_err(|error| Fault::Internal(format!("draft of API {}: {error}", record.id)))?;
    Ok(serde_json::json!({ "type": kind, "plans": plans }))
}

/// What edges have of an API; `None` when it was never deployed.
pub(crate) fn live_object(
    state: &dyn StateReader,
    environment: &str,
    api_id: &str,
) -> Result<Option<ApiObject<Value>>, Fault> {
    match query::live(state, environment, "api", api_id)? {
        Some(live) => object(state, &live.value.object_hash).map(Some),
        None => Ok(None),
    }
}

/// One deployment of an API.
pub(crate) fn deployment(
    state: &dyn StateReader,
    environment: &str,
    api: &ApiRecord,
    number: u64,
) -> Result<DeploymentRecord, Fault> {
    query::deployment(state, environment, &api.id, number)?
        .ok_or_else(|| Fault::not_found("deployment", &format!("{}/{number}", api.name)))
}

/// The API object with a hash.
pub(crate) fn object(state: &dyn StateReader, hash: &[u8]) -> Result<ApiObject<Value>, Fault> {
    let hash = query::hash_of(hash)?;
    let bytes = query::object(state, &hash)?
        .ok_or_else(|| Fault::Internal("a published object is missing".to_owned()))?;
    serde_json::from_slice(&bytes)
        .map_err(|error| Fault::Internal(format!("a published object does not parse: {error}")))
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use tidegate_state::{
        MemoryState, Op, Txn, apply,
        op::{PutApi, PutEnvironment},
    };

    use super::*;

    fn draft(id: &str, document: &Value) -> ApiRecord {
        ApiRecord {
            id: id.to_owned(),
            name: format!("name of {id}"),
            document: document.to_string().into(),
            ..ApiRecord::default()
        }
    }

    #[test]
    fn cross_ids_of_all_drafts_are_found_at_once() {
        let environment = "DEFAULT".to_owned();
        let made = PutEnvironment {
            id: environment.clone(),
            api_key_pepper: vec![1; 32].into(),
        };
        let drafts = [
            draft("a", &json!({"crossId": "shared"})),
            draft("b", &json!({"crossId": "shared"})),
            draft("c", &json!({"plans": [{"crossId": "of a plan"}]})),
            draft("d", &json!({"crossId": 7})),
            draft("e", &json!({"crossId": "own", "plans": []})),
        ];
        let puts = drafts.map(|record| PutApi {
            environment: environment.clone(),
            record,
        });
        let mut ops = vec![Op::from(made)];
        ops.extend(puts.map(Op::from));
        let txn = Txn {
            ops,
            ..Txn::default()
        };
        let mut state = MemoryState::new();
        state.commit(apply(&state, 1, &txn).unwrap().writes);
        let found = apis_by_cross_id(&state, &environment).unwrap();
        let expected = [("own", "e"), ("shared", "a")];
        let found = found
            .iter()
            .map(|(cross, id)| (cross.as_str(), id.as_str()));
        assert_eq!(found.collect::<Vec<_>>(), expected);
    }

    #[test]
    fn an_offer_is_the_type_and_the_plans() {
        let document = json!({"flows": [{"x": [1, 2]}], "type": "proxy", "plans": [{"id": "p"}]});
        let found = offer(&draft("a", &document)).unwrap();
        assert_eq!(found, json!({"type": "proxy", "plans": [{"id": "p"}]}));
        let empty = offer(&draft("a", &json!({}))).unwrap();
        assert_eq!(empty["plans"], Value::Null);
    }
}
