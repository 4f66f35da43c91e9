//! Finds the endpoints that would silently go without the credentials, headers or TLS settings of their group.
//!
//! Inheriting them is no safer, because it can send a credential to another host or switch off a verification.

use serde_json::Value;
use tidegate_model::{
    Violation,
    lenient::{Items, Lenient as _},
    lenient_structs,
    schema::is_blank,
};

use crate::limits::VIOLATIONS_MAX;

/// The parts of a `sharedConfiguration` that protect a connection.
const PROTECTIVE_PARTS: [&str; 3] = ["headers", "security", "ssl"];

lenient_structs! {
    struct Definition<'a> {
        groups: Items<'a, Group<'a>> = "endpointGroups",
    }

    struct Group<'a> {
        shared: &'a Value = "sharedConfiguration",
        endpoints: Items<'a, Endpoint<'a>> = "endpoints",
    }

    struct Endpoint<'a> {
        inherits: &'a Value = "inheritConfiguration",
        own: &'a Value = "sharedConfigurationOverride",
    }
}

/// Lists the endpoints that have neither settings of their own nor a choice whether they inherit those of their group.
pub(crate) fn undeployable(document: &Value) -> Vec<Violation> {
    let mut found = Vec::new();
    for (group_index, group) in Definition::of(document).groups.iter().enumerate() {
        let mut parts = PROTECTIVE_PARTS.into_iter();
        let Some(part) = parts.find(|part| !is_blank(&group.shared[*part])) else {
            continue;
        };
        for (index, endpoint) in group.endpoints.iter().enumerate() {
            if is_blank(endpoint.inherits) && is_blank(endpoint.own) {
                found.push(Violation::new(
                    format!("endpointGroups[{group_index}].endpoints[{index}].inheritConfiguration"),
                    "nothing",
                    format!("true, to use `sharedConfiguration.{part}` of the group, or false, to do without it"),
                ));
            }
        }
    }
    found.truncate(VIOLATIONS_MAX);
    found
}
