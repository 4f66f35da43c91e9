//! Objects shared by the APIs of a configuration: policy groups, dictionaries, fetched properties
//! and the organisation's flows.
//!
//! Values reach requests through each API's metadata, which is rebuilt when a value changes. An API
//! is recompiled only if a group that it runs changes, or a value that its endpoints or resources
//! read at build time.

use std::{
    collections::{BTreeMap, HashMap},
    panic::{AssertUnwindSafe, catch_unwind},
    sync::Arc,
};

use ahash::RandomState;
use serde_json::Value as Json;
use tidegate_expression::{Text, ValueMap};
use tidegate_model::{
    Api, ApiObject, Asset, AssetKind, ConfigSnapshot, Kind, ObjectKind, OrganizationObject,
    PropertiesObject, SharedPolicyGroupObject,
    asset::{GroupPhase, SharedPolicyGroup},
};
use tidegate_policies::{
    compile_steps,
    routing::shared_policy_group::{NoGroups, PolicyGroups},
};
use tidegate_policy::{ApiInfo, CompileContext, Phase, SessionKey};
use tidegate_sealing::SealingKey;
use tidegate_secret::{ApiSecrets, Masker};

use super::{
    dictionaries::Dictionaries,
    files::NodeFiles,
    flows::{FlowContext, compile_flows, flow_mode},
    metadata::{deploy_scope, stale_properties},
    properties,
    rejection::{ApiRejection, ObjectRejection},
    secrets::evaluate_stores_and_proxies,
    session_key::session_key,
};
use crate::{flow::Flows, node::NodeInfo, redactor::literal_secrets, trace::Recorder};

/// The shared objects, ready for compiling APIs.
#[derive(Debug, Clone, Default)]
pub struct SharedResources {
    groups: HashMap<String, Arc<ParsedGroup>, RandomState>,
    dictionaries: Dictionaries,
    properties: HashMap<String, Arc<PropertiesObject>, RandomState>,
    platform: Arc<Platform>,
    /// Decrypts encrypted properties.
    property_key: Option<Arc<SealingKey>>,
    /// Whether the view names rotated keys that have not arrived.
    lacks_keys: bool,
    pub(super) session_key: Option<SessionKey>,
    secrets: BTreeMap<String, Arc<ApiSecrets>>,
}

#[derive(Debug)]
struct ParsedGroup {
    object: Arc<SharedPolicyGroupObject>,
    group: SharedPolicyGroup,
}

/// The organisation's flows.
#[derive(Debug, Default)]
struct Platform {
    object: Option<Arc<OrganizationObject>>,
    flows: Flows,
}

/// The shared objects that a compiled API depends on.
#[derive(Debug, Clone, Default)]
pub struct Inputs {
    groups: Vec<(String, Option<Arc<ParsedGroup>>)>,
    dictionaries: Option<Arc<ValueMap>>,
    properties: Option<Option<Arc<PropertiesObject>>>,
    secrets: Option<Arc<ApiSecrets>>,
}

/// The shared values merged into an API's metadata.
#[derive(Debug, Clone)]
pub struct Overlay {
    session_key: Option<SessionKey>,
    dictionaries: Arc<ValueMap>,
    properties: Option<Arc<PropertiesObject>>,
    secrets: Option<Arc<ApiSecrets>>,
}

impl SharedResources {
    /// Reads the shared objects of `snapshot`, reusing unchanged ones.
    pub fn read(
        snapshot: &ConfigSnapshot,
        previous: Option<&Self>,
        node: &NodeInfo,
        rejected: &mut Vec<ObjectRejection>,
    ) -> Self {
        let mut groups = HashMap::default();
        for object in &snapshot.shared.groups {
            let existing = previous.and_then(|previous| previous.groups.get(&object.id));
            if let Some(group) = read_group(object, existing, &snapshot.environment, rejected) {
                groups.insert(object.id.clone(), group);
            }
        }
        let dictionaries = previous.map(|previous| &previous.dictionaries);
        Self {
            groups,
            platform: read_platform(snapshot, previous, node, rejected),
            ..Self::read_values(snapshot, dictionaries)
        }
    }

    /// Reads dictionaries and fetched properties alone.
    pub(super) fn values_of(snapshot: &ConfigSnapshot) -> Self {
        Self::read_values(snapshot, None)
    }

    /// Reads all but the organisation's flows.
    pub(super) fn groups_and_values_of(snapshot: &ConfigSnapshot) -> Self {
        let groups = snapshot.shared.groups.iter().filter_map(|object| {
            let group = read_group(object, None, &snapshot.environment, &mut Vec::new());
            Some((object.id.clone(), group?))
        });
        Self {
            groups: groups.collect(),
            ..Self::values_of(snapshot)
        }
    }

    fn read_values(snapshot: &ConfigSnapshot, previous: Option<&Dictionaries>) -> Self {
        let properties = snapshot.shared.properties.iter();
        let rotated = &snapshot.shared.rotated_keys;
        Self {
            dictionaries: Dictionaries::read(&snapshot.shared.dictionaries, previous),
            properties: properties
                .map(|object| (object.api.as_str().to_owned(), Arc::clone(object)))
                .collect(),
            property_key: properties::property_keys(snapshot.shared.property_key.expose(), rotated)
                .map(Arc::new),
            lacks_keys: !rotated.satisfy(snapshot.shared.session_key_version),
            session_key: session_key(snapshot),
            secrets: snapshot.shared.secrets.clone(),
            ..Self::default()
        }
    }

    /// Returns a copy whose organisation flows are instrumented with `recorder`.
    ///
    /// # Errors
    /// A flow of the organisation is invalid.
    pub fn traced(
        &self,
        environment: &str,
        node: &NodeInfo,
        recorder: &Arc<Recorder>,
    ) -> Result<Self, ApiRejection> {
        let mut traced = self.clone();
        if let Some(object) = &self.platform.object {
            let flows = compile_platform(object, environment, node, Some(recorder))?;
            traced.platform = Arc::new(Platform {
                object: Some(Arc::clone(object)),
                flows,
            });
        }
        Ok(traced)
    }

    /// Replaces the secrets of one API, for a draft of it.
    pub fn set_secrets(&mut self, api: &str, secrets: Option<Arc<ApiSecrets>>) {
        self.secrets.remove(api);
        self.secrets
            .extend(secrets.map(|secrets| (api.to_owned(), secrets)));
    }

    /// Calls `compile` with the encrypted properties of `api` decrypted, and with the secrets in its proxies and stores
    /// evaluated. Masks both, and its literal secrets, in the error.
    ///
    /// # Errors
    /// A property cannot be decrypted, a secret cannot be evaluated, or `compile` fails.
    pub fn with_resolved<T>(
        &self,
        object: &ApiObject,
        api: Api,
        node: &NodeInfo,
        compile: impl FnOnce(&Api) -> Result<T, ApiRejection>,
    ) -> Result<T, ApiRejection> {
        properties::with_decrypted(api, self.property_key.as_deref(), |api| {
            let Some(secrets) = self.secrets.get(object.id.as_str()) else {
                return compile(api);
            };
            let scope = deploy_scope(object, api, &stale_properties(api), node, self);
            let compiled =
                evaluate_stores_and_proxies(api, node, &scope).and_then(|()| compile(api));
            compiled.map_err(|mut rejected| {
                secrets.masker().mask_in_place(&mut rejected.message);
                rejected
            })
        })
        .map_err(|mut rejected| {
            if let Some(literals) = self.literal_secrets(object) {
                literals.mask_in_place(&mut rejected.message);
            }
            rejected
        })
    }

    /// Returns a masker of the secrets that are written in an API, its groups and the organisation's flows.
    pub(super) fn literal_secrets(&self, object: &ApiObject) -> Option<Box<Masker>> {
        let definition = object.definition.parse();
        let groups = object.groups.values().filter_map(|id| self.groups.get(id));
        let groups = groups.map(|group| (Kind::SharedPolicyGroup, &group.object.definition));
        let organization = self
            .platform
            .object
            .iter()
            .map(|object| (Kind::Organization, &object.definition));
        literal_secrets(groups.chain(organization).chain([(Kind::Api, &definition)]))
    }

    /// The key that opens the credentials of webhooks, once the edge has it.
    pub fn sealing_key(&self) -> Option<&Arc<SealingKey>> {
        self.property_key.as_ref().filter(|_| !self.lacks_keys)
    }

    /// Whether both have the same version of the organisation's flows.
    pub fn has_same_platform(&self, other: &Self) -> bool {
        self.platform.object == other.platform.object
    }

    /// The organisation's flows for this edge.
    pub fn platform(&self) -> &Flows {
        &self.platform.flows
    }

    /// Returns the shared objects that an API's compiled form depends on.
    pub fn inputs_of(&self, object: &ApiObject, definition: &Json) -> Inputs {
        let groups = object.groups.values();
        let built_at_deploy = ["endpointGroups", "listeners", "resources"];
        let reads = |word: &str| {
            let parts = built_at_deploy.iter();
            parts
                .filter_map(|part| definition.get(*part))
                .any(|part| mentions(part, word))
        };
        Inputs {
            groups: groups
                .map(|id| (id.clone(), self.groups.get(id).cloned()))
                .collect(),
            dictionaries: reads("dictionaries").then(|| Arc::clone(&self.dictionaries.values)),
            properties: reads("properties")
                .then(|| self.properties.get(object.id.as_str()).cloned()),
            secrets: self.secrets.get(object.id.as_str()).cloned(),
        }
    }

    /// True if an API compiled from `inputs` would be compiled the same now.
    pub fn is_current(&self, api: &str, inputs: &Inputs) -> bool {
        let groups = inputs
            .groups
            .iter()
            .all(|(id, group)| is_same(self.groups.get(id), group.as_ref()));
        let dictionaries = inputs.dictionaries.as_ref();
        let properties = inputs.properties.as_ref();
        let secrets = self.secrets.get(api).map(Arc::as_ref);
        groups
            && ApiSecrets::compile_alike(secrets, inputs.secrets.as_deref())
            && dictionaries.is_none_or(|existing| Arc::ptr_eq(existing, &self.dictionaries.values))
            && properties
                .is_none_or(|existing| is_same(self.properties.get(api), existing.as_ref()))
    }

    /// Returns the shared values for an API's metadata.
    pub fn overlay_of(&self, api: &str) -> Overlay {
        Overlay {
            session_key: self.session_key,
            dictionaries: Arc::clone(&self.dictionaries.values),
            properties: self.properties.get(api).cloned(),
            secrets: self.secrets.get(api).cloned(),
        }
    }
}

impl Overlay {
    /// Whether both overlays produce the same metadata.
    pub fn is_same(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.dictionaries, &other.dictionaries)
            && self.session_key == other.session_key
            && is_same(self.properties.as_ref(), other.properties.as_ref())
            && is_same(self.secrets.as_ref(), other.secrets.as_ref())
    }

    /// Merges the dictionaries, fetched properties, secrets and session key into an API's metadata.
    ///
    /// `stale` lists the dynamic properties stored in the definition.
    pub fn apply(&self, info: &Arc<ApiInfo>, stale: &[Text]) -> Arc<ApiInfo> {
        if self.dictionaries.is_empty()
            && self.properties.is_none()
            && self.secrets.is_none()
            && self.session_key == info.session_key
        {
            return Arc::clone(info);
        }
        let mut info = ApiInfo::clone(info);
        info.dictionaries = Arc::clone(&self.dictionaries);
        info.secrets.clone_from(&self.secrets);
        info.session_key = self.session_key;
        if let Some(fetched) = &self.properties {
            info.properties = Arc::new(merged(&info.properties, stale, &fetched.entries));
        }
        Arc::new(info)
    }
}

/// Returns an API's metadata as its endpoints see it at build time.
pub(super) fn overlaid(
    info: &Arc<ApiInfo>,
    stale: &[Text],
    shared: &SharedResources,
) -> Arc<ApiInfo> {
    shared.overlay_of(info.id.as_str()).apply(info, stale)
}

/// Merges properties: static values win, and fetched values replace stale ones.
fn merged(defined: &ValueMap, stale: &[Text], fetched: &BTreeMap<String, String>) -> ValueMap {
    let mut properties = ValueMap::new();
    for (key, value) in defined.iter() {
        if !stale.contains(key) {
            properties.insert(key.clone(), value.clone());
        }
    }
    for (key, value) in fetched {
        if properties.get(key).is_none() {
            properties.insert(key.as_str(), value.as_str());
        }
    }
    properties
}

/// The groups that one API may refer to.
#[derive(Debug)]
pub(super) struct ApiGroups<'a> {
    pub(super) references: &'a BTreeMap<String, String>,
    pub(super) shared: &'a SharedResources,
}

impl PolicyGroups for ApiGroups<'_> {
    fn find(&self, reference: &str) -> Option<&SharedPolicyGroup> {
        let id = self.references.get(reference)?;
        Some(&self.shared.groups.get(id)?.group)
    }
}

fn is_same<T>(left: Option<&Arc<T>>, right: Option<&Arc<T>>) -> bool {
    match (left, right) {
        (Some(left), Some(right)) => Arc::ptr_eq(left, right),
        (None, None) => true,
        (Some(_), None) | (None, Some(_)) => false,
    }
}

/// Reads a group, reuses it if it is unchanged, or falls back to its last good version.
fn read_group(
    object: &Arc<SharedPolicyGroupObject>,
    existing: Option<&Arc<ParsedGroup>>,
    environment: &str,
    rejected: &mut Vec<ObjectRejection>,
) -> Option<Arc<ParsedGroup>> {
    if let Some(existing) = existing
        && (Arc::ptr_eq(&existing.object, object) || existing.object == *object)
    {
        return Some(Arc::clone(existing));
    }
    let read = catch_unwind(AssertUnwindSafe(|| try_group(object, environment)));
    let kind = ObjectKind::SharedPolicyGroup;
    match ok_or_reject(read, kind, &object.id, rejected) {
        Some(group) => Some(Arc::new(ParsedGroup {
            object: Arc::clone(object),
            group,
        })),
        None => existing.cloned(),
    }
}

/// Reads a group and test-compiles its steps, so that errors are reported once rather than by every
/// API.
fn try_group(
    object: &SharedPolicyGroupObject,
    environment: &str,
) -> Result<SharedPolicyGroup, ApiRejection> {
    let asset = Asset::from_canonical(AssetKind::SharedPolicyGroup, &object.definition)?;
    let Asset::SharedPolicyGroup(group) = asset else {
        return Err(ApiRejection {
            path: String::new(),
            message: "unexpected object kind".to_owned(),
        });
    };
    let phase = match group.phase {
        GroupPhase::Request => Phase::Request,
        GroupPhase::Response => Phase::Response,
        // These phases belong to APIs that are not served over HTTP.
        GroupPhase::Publish
        | GroupPhase::Subscribe
        | GroupPhase::Connect
        | GroupPhase::Interact => return Ok(group),
    };
    let ctx = CompileContext {
        phase,
        environment,
        api: "",
        files: Some(&NodeFiles),
        has_strict_conditions: false,
        is_kafka: false,
    };
    compile_steps(&group.steps, "steps", &ctx, &NoGroups)?;
    Ok(group)
}

/// Compiles the organisation's flows that are for this edge.
fn read_platform(
    snapshot: &ConfigSnapshot,
    previous: Option<&SharedResources>,
    node: &NodeInfo,
    rejected: &mut Vec<ObjectRejection>,
) -> Arc<Platform> {
    let Some(object) = &snapshot.shared.organization else {
        return Arc::default();
    };
    let existing = previous.map(|previous| &previous.platform);
    if let Some(existing) = existing
        && existing
            .object
            .as_ref()
            .is_some_and(|existing| Arc::ptr_eq(existing, object) || existing == object)
    {
        return Arc::clone(existing);
    }
    let environment = snapshot.environment.as_str();
    let compiled = catch_unwind(AssertUnwindSafe(|| {
        compile_platform(object, environment, node, None)
    }));
    match ok_or_reject(compiled, ObjectKind::Organization, &object.id, rejected) {
        Some(flows) => Arc::new(Platform {
            object: Some(Arc::clone(object)),
            flows,
        }),
        None => existing.cloned().unwrap_or_default(),
    }
}

fn compile_platform(
    object: &OrganizationObject,
    environment: &str,
    node: &NodeInfo,
    trace: Option<&Arc<Recorder>>,
) -> Result<Flows, ApiRejection> {
    let asset = Asset::from_canonical(AssetKind::Organization, &object.definition)?;
    let Asset::Organization(mut organization) = asset else {
        return Err(ApiRejection {
            path: String::new(),
            message: "unexpected object kind".to_owned(),
        });
    };
    for flow in &mut organization.flows {
        // Disabled rather than removed, so that indexes in rejection paths stay correct.
        flow.enabled &= node.tags.accepts_flow(&flow.tags);
    }
    let ctx = FlowContext {
        environment,
        api: "",
        groups: &NoGroups,
        endpoint_groups: &[],
        trace: trace.map(|recorder| (recorder, "organization.")),
    };
    compile_flows(
        &organization.flows,
        "flows",
        flow_mode(organization.mode),
        &ctx,
    )
}

/// Returns the value, or records the rejection and returns `None`.
fn ok_or_reject<T>(
    read: std::thread::Result<Result<T, ApiRejection>>,
    kind: ObjectKind,
    id: &str,
    rejected: &mut Vec<ObjectRejection>,
) -> Option<T> {
    let (code, ApiRejection { path, message }) = match read {
        Ok(Ok(read)) => return Some(read),
        Ok(Err(rejection)) => ("invalid-definition", rejection),
        Err(_panic) => {
            let rejection = ApiRejection {
                path: String::new(),
                message: "the compiler failed on this definition".to_owned(),
            };
            ("compile-panic", rejection)
        }
    };
    rejected.push(ObjectRejection {
        kind,
        id: id.to_owned(),
        code,
        path,
        message,
    });
    None
}

/// Whether any string in a document contains `word`, as an expression that reads that variable
/// must.
fn mentions(document: &Json, word: &str) -> bool {
    match document {
        Json::String(text) => text.contains(word),
        Json::Array(items) => items.iter().any(|item| mentions(item, word)),
        Json::Object(fields) => fields.values().any(|field| mentions(field, word)),
        Json::Null | Json::Bool(_) | Json::Number(_) => false,
    }
}
