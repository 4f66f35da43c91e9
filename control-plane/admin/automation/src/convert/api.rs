//! APIs. A specification names plans, pages and shared policy groups by `hrid`.

use std::collections::BTreeSet;

use serde_json::{Value, json};
use tidegate_control_admin_core::definition::text;
use tidegate_model::{
    Violation,
    deployed_part::EXTENSION_PREFIX,
    document::{DocumentFormat, ExportInfo, entry_key, export},
    slug,
};

use crate::{
    json::{is_unset, items_mut, remove_unset, rename, set, set_default, take, upper_case},
    object::id_of,
};

/// Where a plan or a page of a definition keeps its `hrid`.
pub(crate) const KEY: &str = "x-tidegate-key";
const STATES: [&str; 5] = ["STARTED", "STOPPED", "STOPPING", "CLOSED", "INITIALIZED"];

pub(super) fn to_definition(api: &mut Value, cross_id: &str) -> Result<(), Violation> {
    if text(&take(api, "definitionContext"), "syncFrom")
        .is_some_and(|source| source.eq_ignore_ascii_case("kubernetes"))
    {
        let expected =
            "MANAGEMENT: edges get APIs from the control plane, and do not read ConfigMaps";
        return Err(Violation::new(
            "definitionContext.syncFrom",
            "KUBERNETES",
            expected,
        ));
    }
    set_default(api, "crossId", cross_id);
    set_default(api, "state", "STARTED");
    upper_case(api, &["state"]);
    let state = &api["state"];
    if !STATES.iter().any(|known| *state == *known) {
        return Err(Violation::new("state", state, "STARTED or STOPPED"));
    }
    for field in ["plans", "pages"] {
        key_entries(api, field)?;
    }
    for plan in items_mut(api, "plans") {
        remove_unset(
            plan,
            &["generalConditionsHrid", "generalConditions", "security"],
        );
        rename(plan, "generalConditionsHrid", "generalConditions");
        set_default(plan, "status", "PUBLISHED");
        convert_flows(plan);
    }
    link_pages(items_mut(api, "pages"))?;
    for entry in items_mut(api, "metadata") {
        set_default(entry, "key", text(entry, "name").map(slug));
    }
    if let Some(analytics) = api.get_mut("analytics") {
        remove_unset(analytics, &["otelLogs", "reporterMetricsEnabled"]);
        rename(analytics, "sampling", "messageSampling");
    }
    if let Some(failover) = api.get_mut("failover") {
        remove_unset(
            failover,
            &["failureCondition", "forceNextEndpointOnFailure"],
        );
    }
    convert_flows(api);
    Ok(())
}

/// Gives each entry of a list its key, and its position as its `order`.
fn key_entries(api: &mut Value, field: &str) -> Result<(), Violation> {
    let mut keys = BTreeSet::new();
    for (index, entry) in items_mut(api, field).iter_mut().enumerate() {
        let hrid = take(entry, "hrid");
        if !hrid.is_string() || is_unset(&hrid) || !keys.insert(hrid.to_string()) {
            return Err(Violation::new(
                format!("{field}[{index}].hrid"),
                hrid,
                "a name that is unique in the list",
            ));
        }
        remove_unset(entry, &["id", "crossId"]);
        set(entry, KEY, hrid);
        set_default(entry, "order", index + 1);
    }
    Ok(())
}

/// Rejects an unknown parent, because its page would appear at the top, without the restrictions of its folder.
fn link_pages(pages: &mut [Value]) -> Result<(), Violation> {
    let keys: BTreeSet<_> = pages.iter().filter_map(entry_key).collect();
    for (index, page) in pages.iter_mut().enumerate() {
        // Older operators send `parent`.
        for field in ["parentHrid", "parent"] {
            if let Some(parent) = text(page, field).filter(|parent| !keys.contains(*parent)) {
                let path = format!("pages[{index}].{field}");
                return Err(Violation::new(
                    path,
                    parent,
                    "the hrid of a folder in `pages`",
                ));
            }
        }
        remove_unset(page, &["parentHrid"]);
        rename(page, "parentHrid", "parent");
    }
    Ok(())
}

fn convert_flows(owner: &mut Value) {
    for flow in items_mut(owner, "flows") {
        remove_unset(flow, &["entrypointConnect"]);
        for phase in ["request", "response", "publish", "subscribe"] {
            let steps = items_mut(flow, phase)
                .iter_mut()
                .filter(|step| step["policy"] == "shared-policy-group-policy");
            for configuration in steps.filter_map(|step| step.get_mut("configuration")) {
                let id = take(configuration, "hrid").as_str().map(id_of);
                set(configuration, "sharedPolicyGroupId", id);
            }
        }
    }
}

/// Returns the specification of a draft, without its pages and members.
pub(crate) fn from_definition(draft: &Value, is_started: bool) -> Result<Value, serde_json::Error> {
    let info = ExportInfo {
        started: Some(is_started),
        ..ExportInfo::default()
    };
    let mut envelope: Value =
        serde_json::from_str(&export(draft, DocumentFormat::Envelope, &info))?;
    let mut api = take(&mut envelope, "api");
    for field in ["plans", "metadata"] {
        set(&mut api, field, take(&mut envelope, field));
    }
    rename(&mut api, "apiVersion", "version");
    set_default(&mut api, "lifecycleState", "CREATED");
    set_default(&mut api, "visibility", "PRIVATE");
    upper_case(&mut api, &["lifecycleState", "visibility"]);
    for plan in items_mut(&mut api, "plans") {
        set(plan, "hrid", json!(entry_key(plan)));
        take(plan, KEY);
        rename(plan, "generalConditions", "generalConditionsHrid");
        for (field, default) in [
            ("type", "API"),
            ("mode", "STANDARD"),
            ("validation", "MANUAL"),
        ] {
            set_default(plan, field, default);
            upper_case(plan, &[field]);
        }
    }
    if let Some(analytics) = api.get_mut("analytics") {
        rename(analytics, "messageSampling", "sampling");
    }
    if let Some(fields) = api.as_object_mut() {
        fields.retain(|field, _| !field.starts_with(EXTENSION_PREFIX));
    }
    Ok(api)
}
