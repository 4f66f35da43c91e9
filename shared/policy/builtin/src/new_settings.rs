//! Finds the settings of a definition that edges of 0.2.0 would ignore or misread.

use serde_json::Value;

use crate::{configuration::normalized, registry::find};

/// Returns the policy of the first enabled step, or the type of the first plan, that has such a setting.
///
/// `part` is the canonical document of an API, a shared policy group or the organisation, or a part of one.
#[must_use]
pub fn policy_with_new_setting(part: &Value) -> Option<&'static str> {
    match part {
        Value::Array(items) => items.iter().find_map(policy_with_new_setting),
        Value::Object(fields) if part["enabled"] != false => {
            let name = part["policy"].as_str().or(part["type"].as_str());
            let own = name.and_then(find).filter(|policy| {
                normalized(&part["configuration"]).is_ok_and(|it| policy.has_new_setting(&it))
            });
            own.map(|policy| policy.name())
                .or_else(|| fields.values().find_map(policy_with_new_setting))
        }
        _ => None,
    }
}
