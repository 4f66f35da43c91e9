//! Finds the steps of a deployed definition that locate the client address.

use serde_json::Value;
use tidegate_control_admin_core::definition::text;
use tidegate_model::{lenient::Lenient as _, outline::Part};

/// Returns whether an enabled step looks up the location of the address.
pub(super) fn needs_geoip(value: &Value) -> bool {
    match value {
        Value::Array(items) => items.iter().any(needs_geoip),
        Value::Object(fields) if Part::of(value).is_enabled() => {
            match text(value, "policy").and_then(tidegate_policies::find) {
                Some(policy) => policy.needs_geoip_database(),
                None => fields.values().any(needs_geoip),
            }
        }
        _ => false,
    }
}
