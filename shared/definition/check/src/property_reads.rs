//! Warns of keys, credentials and addresses that come from a property that the API does not have.
//!
//! Flows are not checked, because a step may take an absent property as a switch that is off.

use serde_json::Value;
use tidegate_model::{
    Api, Notice, NoticeCode,
    lenient::Lenient as _,
    nearest,
    outline::{Outline, Part},
};

use crate::{dictionary_reads::required_entries, limits::VIOLATIONS_MAX, lint::Lint};

pub(crate) fn check(lint: &mut Lint<'_>) {
    lint.notices
        .extend(missing_properties(lint.api, lint.document));
}

/// Returns a warning for each field that relies on a missing property.
pub(crate) fn missing_properties(api: &Api, document: &Value) -> Vec<Notice> {
    let dynamic = api.services.dynamic_property.as_ref();
    if dynamic.is_some_and(|service| service.enabled) {
        return Vec::new();
    }
    let plans = Outline::of(document).plans.iter().enumerate();
    let securities = plans
        .filter(|(_, plan)| Part::of(plan).status != "closed")
        .filter_map(|(index, plan)| {
            Some((format!("plans[{index}].security"), plan.get("security")?))
        });
    let others = ["endpointGroups", "resources"].map(|name| (name.to_owned(), &document[name]));
    let keys = || api.properties.iter().map(|property| property.key.as_str());
    let reads = securities
        .chain(others)
        .flat_map(|(path, part)| property_reads(part, &path));
    let missing = reads.filter(|(key, _)| keys().all(|own| own != key.as_str()));
    let notices = missing.take(VIOLATIONS_MAX).map(|(key, path)| {
        let hint = nearest(&key, keys()).map(|near| format!("; did you mean {near:?}?"));
        let message = format!(
            "the API has no property {key:?}{}",
            hint.unwrap_or_default()
        );
        Notice::new(NoticeCode::MissingProperty, path, message)
    });
    notices.collect()
}

/// Returns the keys that a part of a document relies on, each with the path of a field that does.
fn property_reads(part: &Value, path: &str) -> Vec<(String, String)> {
    let mut found = Vec::new();
    for variable in ["api", "properties"] {
        for (names, field) in required_entries(variable, part) {
            let key = match (variable, names.as_slice()) {
                ("api", [parent, key]) if parent == "properties" => key,
                ("properties", [key]) => key,
                _ => continue,
            };
            found.push((key.clone(), format!("{path}{field}")));
        }
    }
    found
}
