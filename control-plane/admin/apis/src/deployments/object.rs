//! Serialises the object that edges get for an API.

use bytes::Bytes;
use serde_json::Value;
use tidegate_control_admin_core::{AdminError, document_text::to_bytes};
use tidegate_model::ApiObject;

pub(crate) fn object_bytes(object: &ApiObject<Value>) -> Result<Bytes, AdminError> {
    serde_json::to_value(object)
        .map_err(|error| AdminError::Internal(format!("cannot serialise an object: {error}")))
        .and_then(|value| to_bytes(&value))
}
