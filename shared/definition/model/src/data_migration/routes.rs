//! The routes of release 0.3.0, which suspended conflicting rules, and reserved the requests of deleted routes.

use std::collections::BTreeMap;

use serde::Deserialize;
use serde_json::Value;

use crate::gateway::RouteObject;

/// The sequence number of the matches of a suspended rule. Edges take it for the latest, and nodes replace it.
pub const UNNUMBERED: u64 = u64::MAX;

/// The fields that only such routes have, in quotes.
const FIELDS: [&str; 4] = [
    r#""reserved""#,
    r#""ports""#,
    r#""partial""#,
    r#""suspended""#,
];

/// Suspended rules that have still served some of their hosts.
#[derive(Deserialize)]
struct PartlySuspended {
    rules: Vec<usize>,
}

/// Converts an encoded route. A reservation becomes a route without rules.
///
/// Returns `None` if the route has the current form, or is malformed.
#[must_use]
pub fn current_route(encoded: &[u8]) -> Option<RouteObject> {
    let text = str::from_utf8(encoded).ok()?;
    FIELDS.iter().find(|field| text.contains(**field))?;
    let mut object: Value = serde_json::from_str(text).ok()?;
    let fields = object.as_object_mut()?;
    let reserved = fields.remove("reserved");
    // Each route that names an API has it.
    let ports = fields.remove("ports");
    let partial = fields.remove("partial");
    let suspended = remove_suspensions(fields.get_mut("route")?);
    if reserved.is_none() && ports.is_none() && partial.is_none() && suspended.is_empty() {
        return None;
    }
    if reserved == Some(Value::Bool(true)) {
        return Some(RouteObject::default());
    }
    let mut route: RouteObject = serde_json::from_value(object).ok()?;
    if ports.is_some() {
        let partial: Option<Vec<_>> = serde_json::from_value(partial.unwrap_or_default()).ok()?;
        keep_protection(&mut route, &suspended, &partial.unwrap_or_default());
    }
    Some(route)
}

/// Removes the field `suspended` from the rules of a route, and returns its values by the position of their rule.
pub fn remove_suspensions(route: &mut Value) -> BTreeMap<usize, bool> {
    let rules = route.get_mut("rules").and_then(Value::as_array_mut);
    let rules = rules.into_iter().flatten().enumerate();
    rules
        .filter_map(|(position, rule)| {
            let value = rule.as_object_mut()?.remove("suspended")?;
            Some((position, value == true))
        })
        .collect()
}

/// A protected rule kept its requests against matches of any age, so it becomes the earliest.
fn keep_protection(
    object: &mut RouteObject,
    suspended: &BTreeMap<usize, bool>,
    partial: &[PartlySuspended],
) {
    let rules = object.route.rules.iter().zip(&mut object.sequence.matches);
    for (position, (rule, numbers)) in rules.enumerate() {
        let is_bound = (rule.api.as_ref()).is_some_and(|name| object.apis.contains_key(name));
        let is_serving = suspended.get(&position) != Some(&true)
            || (partial.iter()).any(|partly| partly.rules.contains(&position));
        if is_bound && is_serving {
            numbers.fill(0);
        }
    }
    // A rule that is suspended on a host must stay the later one there.
    if partial.is_empty() {
        let hosts = object.sequence.hosts.values_mut();
        for number in hosts.flat_map(BTreeMap::values_mut) {
            *number = 0;
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_protected_rule_becomes_the_earliest() {
        let rules = json!([{"api": "a"}, {}, {"api": "a", "suspended": true}, {"api": "unknown"}]);
        let last = UNNUMBERED;
        let numbers = |mut object: Value| {
            object["route"] = json!({"rules": rules});
            object["apis"] = json!({"a": "a"});
            object["sequence"] =
                json!({"hosts": {"eu.main": {"": 2}}, "matches": [[3], [4], [last], [5]]});
            let route = current_route(object.to_string().as_bytes()).unwrap();
            let sequence = route.sequence;
            (sequence.of_host("eu.main", ""), sequence.matches.concat())
        };
        let ports = json!([{"gateway": "eu.main", "listener": "web", "ports": [80]}]);
        let partial = json!([{"rules": [2], "parents": []}]);
        assert_eq!(numbers(json!({})), (Some(2), vec![3, 4, last, 5]));
        assert_eq!(
            numbers(json!({"ports": ports})),
            (Some(0), vec![0, 4, last, 5])
        );
        assert_eq!(
            numbers(json!({"ports": ports, "partial": partial})),
            (Some(2), vec![0, 4, 0, 5])
        );
        assert_eq!(
            numbers(json!({"ports": ports, "reserved": true})),
            (None, vec![])
        );
    }

    #[test]
    fn a_current_route_is_not_converted_whatever_its_texts() {
        for name in ["pay", "suspended", "reserved", "ports"] {
            let object = json!({"route": {"rules": [{"name": name}]}, "apis": {name: "a"}});
            assert_eq!(current_route(object.to_string().as_bytes()), None);
        }
    }
}
