//! Proposes the `target` and the `rateLimit` of flows.

use serde_json::Value;

use super::{
    edit::{Edit, Path, join, select},
    short_forms::{field, limit, only_field, target},
};
use crate::edition::inference::items;

/// What a flow need not repeat once it has its short forms, in the order in which it is omitted.
pub(super) const IMPLIED: [&str; 8] = [
    "selectors.*.channelOperator",
    "selectors.*.pathOperator",
    "target.url",
    "target.timeout",
    "target.keepHost",
    "target.healthCheck",
    "target.ssl",
    "target.oauth2",
];

/// Lists the values at a pattern inside the flows of the plans and of the API.
pub(super) fn in_flows<'a>(spec: &'a Value, pattern: &str) -> Vec<(Path, &'a Value)> {
    ["plans.*.flows.*.", "flows.*."]
        .into_iter()
        .flat_map(|flows| select(spec, &format!("{flows}{pattern}")))
        .collect()
}

/// The reader appends a group for each target. So the last flow comes first, and takes the last group.
pub(super) fn propose_targets(spec: &Value) -> Vec<Edit> {
    let groups = items(spec, "endpointGroups")
        .iter()
        .enumerate()
        .skip(1)
        .rev();
    let names = in_flows(spec, "endpointGroup").into_iter().rev();
    let propose = |((name, _), (position, group)): ((Path, _), (usize, _))| {
        Some(Edit::Replace {
            owner: parent(&name),
            long: vec![
                name,
                vec!["endpointGroups".to_owned(), position.to_string()],
            ],
            short: target(group)?,
        })
    };
    names.zip(groups).map_while(propose).collect()
}

pub(super) fn propose_limits(spec: &Value) -> Vec<Edit> {
    let propose = |(path, steps): (Path, &Value)| {
        let mut steps = steps.as_array()?.iter().enumerate();
        steps.find_map(|(position, step)| {
            // The short form of a flow always writes a key.
            step.pointer("/configuration/rate/key")?;
            Some(Edit::Replace {
                long: vec![join(&path, &position.to_string())],
                owner: parent(&path),
                short: [limit(step)?].into_iter().collect(),
            })
        })
    };
    in_flows(spec, "request")
        .into_iter()
        .filter_map(propose)
        .collect()
}

/// Proposes the URL alone for a target that has no other field left.
pub(super) fn propose_urls(spec: &Value) -> Vec<Edit> {
    let propose = |(path, target): (Path, &Value)| {
        Some(Edit::Replace {
            long: Vec::new(),
            owner: parent(&path),
            short: field("target", only_field(target, "url")?),
        })
    };
    in_flows(spec, "target")
        .into_iter()
        .filter_map(propose)
        .collect()
}

fn parent(path: &[String]) -> Path {
    path[..path.len().saturating_sub(1)].to_vec()
}
