//! Looks up the resources that a request names, their documents and their deployed objects.

use std::{borrow::Cow, collections::BTreeSet};

use bytes::Bytes;
use memchr::memmem;
use serde::Deserialize;
use serde_json::Value;
use tidegate_model::{
    ApiObject, AssetKind, Kind, check_name, data_migration::current_form, kind::Storage,
};
use tidegate_state::{
    ApiId, ApiRecord, ApplicationRecord, Applications, AssetRecord, Collection, DeploymentRecord,
    Documents, EnvironmentId, EnvironmentRecord, PlanId, Resource, ResourceKind, StateReader,
    SubscriptionId, SubscriptionRecord,
    derived::{DerivedIndex, InvertedIndex, Source},
    query,
};

use super::AdminError;
use crate::{
    api_key,
    asset_kinds::stored_kind,
    definition::{plan_id, plans_of},
};

/// Rejects an invalid ID or name before it becomes part of a storage key.
pub fn check(kind: &'static str, text: &str) -> Result<(), AdminError> {
    if text.is_empty() || check_name(text).is_err() {
        return Err(AdminError::not_found(kind, text));
    }
    Ok(())
}

/// Turns the error that a resource does not exist into `None`.
pub fn existing<T>(found: Result<T, AdminError>) -> Result<Option<T>, AdminError> {
    match found {
        Err(AdminError::NotFound { .. }) => Ok(None),
        found => found.map(Some),
    }
}

/// Looks up the environment of a request.
pub fn environment(
    state: &dyn StateReader,
    id: &EnvironmentId,
) -> Result<Resource<EnvironmentRecord>, AdminError> {
    query::environment(state, id)?.ok_or_else(|| AdminError::not_found("environment", id))
}

/// Looks up an API by ID, then by name.
pub fn api(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    api: &str,
) -> Result<Resource<ApiRecord>, AdminError> {
    check("API", api)?;
    if let Some(found) = query::api(state, environment, &ApiId::unchecked(api))? {
        return Ok(found);
    }
    query::api_by_name(state, environment, api)?.ok_or_else(|| AdminError::not_found("API", api))
}

/// Returns the ID of the API whose draft has a cross ID; the lowest if several have it.
pub fn api_by_cross_id(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    cross_id: &str,
) -> Result<Option<ApiId>, AdminError> {
    let index = CrossIds::of(state, environment)?;
    let ids = index.0.by_key().get(cross_id);
    Ok(ids.and_then(BTreeSet::first).map(ApiId::unchecked))
}

#[derive(Clone, Default)]
struct CrossIds(InvertedIndex<String>);

impl DerivedIndex<ApiId> for CrossIds {
    type Scope = EnvironmentId;
    type Error = AdminError;

    fn sources(environment: &EnvironmentId) -> Vec<Source> {
        vec![Source::resources(ResourceKind::Api, environment)]
    }

    fn refresh(
        &mut self,
        state: &dyn StateReader,
        environment: &EnvironmentId,
        id: &ApiId,
    ) -> Result<(), AdminError> {
        let api = query::api(state, environment, id)?;
        self.0.set(id, api.and_then(|api| cross_id(&api.value)));
        Ok(())
    }
}

/// Returns the cross ID of a draft.
pub fn cross_id(api: &ApiRecord) -> Option<String> {
    #[derive(Deserialize)]
    struct Draft {
        #[serde(rename = "crossId")]
        cross_id: String,
    }
    // The text may also occur in a plan.
    memmem::find(&api.document, br#""crossId""#)?;
    let draft = serde_json::from_slice::<Draft>(&api.document);
    draft
        .ok()
        .map(|draft| draft.cross_id)
        .filter(|id| !id.is_empty())
}

/// Looks up a subscription by ID.
pub fn subscription(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    id: &str,
) -> Result<Resource<SubscriptionRecord>, AdminError> {
    check("subscription", id)?;
    query::subscription(state, environment, &SubscriptionId::unchecked(id))?
        .ok_or_else(|| AdminError::not_found("subscription", id))
}

/// Parses the draft document of an API.
pub fn document(record: &ApiRecord) -> Result<Value, AdminError> {
    serde_json::from_slice(&record.document)
        .map_err(|error| AdminError::Internal(format!("draft of API {}: {error}", record.id)))
}

/// Returns the deployed object of an API; `None` if it was never deployed.
pub fn live_object(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    api_id: &ApiId,
) -> Result<Option<ApiObject<Value>>, AdminError> {
    match query::live(state, environment, "api", api_id)? {
        Some(live) => object(state, &live.value.object_hash).map(Some),
        None => Ok(None),
    }
}

/// Returns the object of an API's newest deployment. During a rollout that is not the live one.
pub fn newest_object(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    api_id: &ApiId,
) -> Result<Option<ApiObject<Value>>, AdminError> {
    match query::live(state, environment, query::CANDIDATE_KIND, api_id)? {
        Some(candidate) => object(state, &candidate.value.object_hash).map(Some),
        None => live_object(state, environment, api_id),
    }
}

/// Looks up one deployment of an API.
pub fn deployment(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    api: &ApiRecord,
    number: u64,
) -> Result<DeploymentRecord, AdminError> {
    query::deployment(state, environment, &api.id, number)?
        .ok_or_else(|| AdminError::not_found("deployment", &format!("{}/{number}", api.name)))
}

/// Reads the object of a deployment of any kind by hash, in the current form.
pub fn encoded_object(state: &dyn StateReader, hash: &[u8]) -> Result<Bytes, AdminError> {
    let stored = query::object(state, &query::hash_of(hash)?)?
        .ok_or_else(|| AdminError::Internal("a published object is missing".to_owned()))?;
    Ok(match current_form(&stored) {
        Cow::Borrowed(_) => stored,
        Cow::Owned(converted) => converted.into(),
    })
}

/// Reads an API object by hash.
pub fn object(state: &dyn StateReader, hash: &[u8]) -> Result<ApiObject<Value>, AdminError> {
    serde_json::from_slice(&encoded_object(state, hash)?).map_err(|error| {
        AdminError::Internal(format!("a published object does not parse: {error}"))
    })
}

/// Looks up an application by ID, then by name.
pub fn application(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    name: &str,
) -> Result<Resource<ApplicationRecord>, AdminError> {
    in_collection(
        state,
        environment,
        (Kind::Application, Applications),
        name,
        false,
    )
}

/// Looks up an asset by ID, then by alias, then by name.
pub fn asset(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    kind: AssetKind,
    name: &str,
) -> Result<Resource<AssetRecord>, AdminError> {
    in_collection(
        state,
        environment,
        (kind.kind(), stored_kind(kind)),
        name,
        true,
    )
}

/// Looks up a resource by ID, then by secondary key if `by_key` is set, then by name.
pub fn in_collection<C: Collection>(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    (kind, collection): (Kind, C),
    name: &str,
    by_key: bool,
) -> Result<Resource<C::Record>, AdminError> {
    check(kind.name(), name)?;
    if let Some(found) = collection.get(state, environment, name)? {
        return Ok(found);
    }
    if by_key && let Some(found) = collection.by_key(state, environment, name)? {
        return Ok(found);
    }
    let found = collection.by_name(state, environment, name)?;
    found.ok_or_else(|| AdminError::not_found(kind.name(), name))
}

/// Returns the documents of a kind, for reading.
pub fn documents(kind: Kind) -> Documents<'static> {
    if kind.declaration().storage == Storage::GlobalDocument {
        Documents::global(kind.name())
    } else {
        Documents::new(kind.name())
    }
}

/// Finds a key by ID or value, and returns its subscription and key ID.
pub fn find_key(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    key: &str,
) -> Result<(Resource<SubscriptionRecord>, String), AdminError> {
    // Never echoed: it may be a key.
    let unknown = || AdminError::not_found("API key", "");
    if key.is_empty() || key.len() > 256 || key.chars().any(char::is_control) {
        return Err(unknown());
    }
    if let Some(found) = query::subscription_by_key_id(state, environment, key)? {
        return Ok((found, key.to_owned()));
    }
    let pepper = api_key::pepper(state, &self::environment(state, environment)?.value, key)?;
    let hash = api_key::hash(&pepper, key);
    let found = query::subscription_by_key_hash(state, environment, &hash)?.ok_or_else(unknown)?;
    let id = found
        .value
        .keys
        .iter()
        .find(|key| key.hash == hash)
        .map(|key| key.id.clone());
    Ok((found, id.ok_or_else(unknown)?))
}

/// Returns the IDs of the plans in a deployed object.
pub fn plans_in(object: Option<&ApiObject<Value>>) -> BTreeSet<PlanId> {
    let plans = object
        .into_iter()
        .flat_map(|object| plans_of(&object.definition));
    plans.filter_map(plan_id).map(PlanId::unchecked).collect()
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
            id: ApiId::unchecked(id),
            name: format!("name of {id}"),
            document: document.to_string().into(),
            ..ApiRecord::default()
        }
    }

    #[test]
    fn finds_cross_ids_of_all_drafts() {
        let environment = "DEFAULT".to_owned();
        let created = PutEnvironment {
            id: EnvironmentId::unchecked(&environment),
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
            environment: EnvironmentId::unchecked(&environment),
            record,
        });
        let mut ops = vec![Op::from(created)];
        ops.extend(puts.map(Op::from));
        let txn = Txn {
            ops,
            ..Txn::default()
        };
        let mut state = MemoryState::new();
        state.commit(apply(&state, 1, &txn).unwrap().writes);
        let find =
            |id| api_by_cross_id(&state, &EnvironmentId::unchecked(&environment), id).unwrap();
        assert_eq!(
            ["own", "shared", "of a plan", "7"].map(find),
            [Some("e".into()), Some("a".into()), None, None]
        );
    }
}
