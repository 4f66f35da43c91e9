//! Warns of keys, credentials and addresses that come from a property that the API does not have.
//!
//! Of flows, only blacklists of addresses are checked, because another step may take an absent property as a switch that is off.

use serde_json::Value;
use tidegate_model::{
    Api, Notice, NoticeCode, NoticeSeverity,
    lenient::Lenient as _,
    lenient_structs, nearest,
    outline::{Outline, Part},
};

use crate::{dictionary_reads::required_entries, limits::VIOLATIONS_MAX, lint::Lint};

pub(crate) fn check(lint: &mut Lint<'_>) {
    lint.notices
        .extend(missing_properties(lint.api, lint.document));
}

/// Returns a warning for each field that relies on a missing property.
pub(crate) fn missing_properties(api: &Api, document: &Value) -> Vec<Notice> {
    let plans = Outline::of(document).plans.iter().enumerate();
    let securities = plans
        .filter(|(_, plan)| Part::of(plan).status != "closed")
        .filter_map(|(index, plan)| {
            Some((format!("plans[{index}].security"), plan.get("security")?))
        });
    let others = ["endpointGroups", "resources"].map(|name| (name.to_owned(), &document[name]));
    let reads = securities
        .chain(others)
        .flat_map(|(path, part)| property_reads(part, &path));
    unknown_keys(api, reads)
}

lenient_structs! {
    struct AddressFilter<'a> {
        blacklist: &'a Value = "blacklistIps",
    }
}

/// Returns a finding for each entry of a blacklist that denies no address, because its property is missing.
pub(crate) fn empty_blacklists(api: &Api) -> Vec<Notice> {
    let mut reads = Vec::new();
    for (path, flow) in api.all_flows() {
        for (index, step) in flow.request.iter().enumerate() {
            let path = format!("{path}.request[{index}].configuration.blacklistIps");
            reads.extend(property_reads(
                AddressFilter::of(&step.configuration).blacklist,
                &path,
            ));
        }
    }
    let blocking = |notice: Notice| {
        notice
            .with_remedy(
                "Add the property, or end the expression with `?: ''` if the list is optional.",
            )
            .with_severity(NoticeSeverity::BlockerInGuard)
    };
    unknown_keys(api, reads.into_iter())
        .into_iter()
        .map(blocking)
        .collect()
}

/// Reports the reads, each a key and a path, of the properties that the API neither has nor can fetch.
fn unknown_keys(api: &Api, reads: impl Iterator<Item = (String, String)>) -> Vec<Notice> {
    let dynamic = api.services.dynamic_property.as_ref();
    if dynamic.is_some_and(|service| service.enabled) {
        return Vec::new();
    }
    let keys = || api.properties.iter().map(|property| property.key.as_str());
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
