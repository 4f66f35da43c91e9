//! One decoded object.

use std::sync::Arc;

use bytes::Bytes;
use serde::de::DeserializeOwned;
use tidegate_model::{
    ApiObject, DictionaryObject, ObjectKind, OrganizationObject, PropertiesObject,
    SharedPolicyGroupObject, SubscriptionObject, data_migration::current_form, edge_requirement,
};
use tidegate_view::Hash;

use crate::node_state::ApiInfo;

/// A decoded object and the hash of its source bytes.
#[derive(Debug, Clone)]
pub(super) struct Decoded {
    pub(super) object_hash: Hash,
    pub(super) object: Object,
}

#[derive(Debug, Clone)]
pub(super) enum Object {
    Api(Api),
    Subscription(Arc<SubscriptionObject>),
    SharedPolicyGroup(Arc<SharedPolicyGroupObject>),
    Dictionary(Arc<DictionaryObject>),
    Organization(Arc<OrganizationObject>),
    Properties(Arc<PropertiesObject>),
}

/// An API with precomputed metadata: inspecting thousands of definitions at each activation takes
/// longer than compiling one.
#[derive(Debug, Clone)]
pub(super) struct Api {
    pub(super) object: Arc<ApiObject>,
    pub(super) info: Arc<ApiInfo>,
}

impl Decoded {
    /// Decodes a last known good version from its stored bytes.
    pub(super) fn from_bytes(kind: ObjectKind, bytes: &[u8]) -> Option<Self> {
        Some(Self {
            object_hash: tidegate_view::object_hash(bytes),
            object: Object::parse(kind, bytes).ok()?,
        })
    }

    pub(super) fn api(&self) -> Option<&ApiObject> {
        match &self.object {
            Object::Api(api) => Some(&api.object),
            _ => None,
        }
    }
}

impl Object {
    pub(super) fn parse(kind: ObjectKind, bytes: &[u8]) -> Result<Self, serde_json::Error> {
        fn read<T: DeserializeOwned>(bytes: &[u8]) -> Result<Arc<T>, serde_json::Error> {
            serde_json::from_slice(bytes).map(Arc::new)
        }
        fn read_deployment<T: DeserializeOwned>(bytes: &[u8]) -> Result<Arc<T>, serde_json::Error> {
            edge_requirement::check(bytes)?;
            read(&current_form(bytes))
        }
        match kind {
            ObjectKind::Api => read_deployment(bytes).map(|object| Self::Api(Api::new(object))),
            ObjectKind::Subscription => read(bytes).map(Self::Subscription),
            ObjectKind::SharedPolicyGroup => read_deployment(bytes).map(Self::SharedPolicyGroup),
            ObjectKind::Dictionary => read(bytes).map(Self::Dictionary),
            ObjectKind::Organization => read_deployment(bytes).map(Self::Organization),
            ObjectKind::Properties => read(bytes).map(Self::Properties),
        }
    }

    /// Serialises the object so that it parses back to the same value.
    pub(super) fn to_bytes(&self) -> Option<Bytes> {
        let written = match self {
            Self::Api(api) => serde_json::to_vec(&*api.object),
            Self::Subscription(object) => serde_json::to_vec(&**object),
            Self::SharedPolicyGroup(object) => serde_json::to_vec(&**object),
            Self::Dictionary(object) => serde_json::to_vec(&**object),
            Self::Organization(object) => serde_json::to_vec(&**object),
            Self::Properties(object) => serde_json::to_vec(&**object),
        };
        written.ok().map(Bytes::from)
    }
}

impl Api {
    fn new(object: Arc<ApiObject>) -> Self {
        let definition = object.definition.parse();
        let name = definition.get("name").and_then(serde_json::Value::as_str);
        let info = ApiInfo {
            id: object.id.to_string(),
            name: name.unwrap_or_default().to_owned(),
            started: object.started,
            deployment_number: object.deployment_number,
        };
        Self {
            info: Arc::new(info),
            object,
        }
    }
}
