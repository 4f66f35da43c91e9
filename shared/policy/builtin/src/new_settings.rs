//! Finds the settings of a definition that edges of 0.2.0 would ignore or misread.

use serde_json::Value;
use tidegate_model::api::{OnExpressionError, SHARED_POLICY_GROUP};

use crate::{configuration::normalized, registry::find, resources::find_resource};

/// Returns the policy of the first enabled step, or the type of the first plan, that has such a setting.
///
/// `part` is the canonical document of an API, a shared policy group or the organisation, or a part of one.
#[must_use]
pub fn policy_with_new_setting(part: &Value) -> Option<&'static str> {
    match part {
        Value::Array(items) => items.iter().find_map(policy_with_new_setting),
        Value::Object(fields) if part["enabled"] != false => {
            let name = part["policy"].as_str().or(part["type"].as_str());
            if OnExpressionError::of_step(part) == OnExpressionError::Fail {
                return Some(
                    name.and_then(find)
                        .map_or(SHARED_POLICY_GROUP, |policy| policy.name()),
                );
            }
            let own = name.and_then(find).filter(|policy| {
                normalized(&part["configuration"]).is_ok_and(|it| policy.has_new_setting(&it))
            });
            own.map(|policy| policy.name())
                .or_else(|| {
                    let resource = name.and_then(find_resource)?;
                    resource
                        .has_new_setting(&part["configuration"])
                        .then_some(resource.name)
                })
                .or_else(|| fields.values().find_map(policy_with_new_setting))
        }
        // An expression with it would fail there, and a filter would then deliver every record.
        Value::String(text) if text.contains("#message.jsonKey") => Some("#message.jsonKey"),
        _ => None,
    }
}
