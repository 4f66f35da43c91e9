//! Brings a draft up to date with a newer document. The document decides about what an import generates, and the draft about
//! everything else.

use std::collections::HashMap;

use serde_json::{Value, json};
use tidegate_model::{Notice, NoticeCode, OpenapiImport, Violation};

const PHASES: [&str; 6] = [
    "request",
    "response",
    "publish",
    "subscribe",
    "connect",
    "interact",
];
/// The policy and the name of each step that an import generates.
const GENERATED: [(&str, &str); 4] = [
    ("oas-validation", "OpenAPI Specification Validation"),
    ("json-soap", "JSON to SOAP"),
    ("policy-interrupt", "Check the parameters"),
    ("policy-assign-attributes", "Choose the topic"),
];
/// The validation of a payload has no name, but its schema begins like this.
const PAYLOAD_SCHEMA: &str = r#"{"$schema":"http://json-schema.org/draft-07/schema#","anyOf":["#;
const SPECIFICATION: &str = "OpenAPI Specification";

/// Returns `given` with the options that a draft was imported with.
#[must_use]
pub fn options_of(draft: &Value, given: &OpenapiImport) -> OpenapiImport {
    let flows = items(&draft["flows"]);
    let validates = |step: &Value| {
        is_generated(step)
            && step["policy"]
                .as_str()
                .is_some_and(|policy| policy.ends_with("-validation"))
    };
    OpenapiImport {
        with_flows: given.with_flows
            || flows
                .iter()
                .any(|flow| is_of_operation(flow) && steps(flow).next().is_none()),
        with_validation: given.with_validation || flows.iter().flat_map(steps).any(validates),
        ..given.clone()
    }
}

/// Updates a draft from the definition of an import, and returns what deserves a look. Its listeners and endpoints change only
/// if `given` has a context path or a target.
///
/// # Errors
/// The document describes an API of another type.
pub fn update(
    draft: &mut Value,
    imported: &Value,
    given: &OpenapiImport,
) -> Result<Vec<Notice>, Violation> {
    let kind = draft["type"].as_str().unwrap_or("proxy");
    let has_soap = |api: &Value| {
        items(&api["flows"])
            .iter()
            .flat_map(steps)
            .any(|step| step["policy"] == "json-soap")
    };
    if !draft.is_object()
        || imported["type"] != kind.to_lowercase()
        || (has_soap(draft) && !has_soap(imported))
    {
        return Err(Violation::new(
            "",
            "a document of another kind",
            "one of the kind that the API was imported from",
        ));
    }
    let mut notices = Vec::new();
    for field in ["apiVersion", "description"] {
        if let Some(value) = imported.get(field) {
            draft[field] = value.clone();
        }
    }
    if given.context_path.is_some() {
        let listener = draft["listeners"]
            .as_array_mut()
            .into_iter()
            .flatten()
            .find(|listener| listener["paths"].is_array());
        listener
            .into_iter()
            .for_each(|listener| listener["paths"] = imported["listeners"][0]["paths"].clone());
    }
    update_endpoints(draft, imported, given.target.is_some(), &mut notices);
    for resource in items(&imported["resources"]) {
        let mut resources = items(&draft["resources"]).to_vec();
        match resources
            .iter_mut()
            .find(|own| own["name"] == SPECIFICATION)
        {
            Some(own) => own["configuration"] = resource["configuration"].clone(),
            None => resources.push(resource.clone()),
        }
        draft["resources"] = resources.into();
    }
    let flows = merged_flows(
        items(&draft["flows"]),
        items(&imported["flows"]),
        &mut notices,
    );
    if !flows.is_empty() || draft.get("flows").is_some() {
        draft["flows"] = flows.into();
    }
    Ok(notices)
}

fn update_endpoints(
    draft: &mut Value,
    imported: &Value,
    is_replaced: bool,
    notices: &mut Vec<Notice>,
) {
    let Some(groups) = draft["endpointGroups"].as_array_mut() else {
        return;
    };
    for (index, group) in items(&imported["endpointGroups"]).iter().enumerate() {
        // The first group is the default, whatever it is called by now.
        let position = groups
            .iter()
            .position(|own| own["name"] == group["name"])
            .or((index == 0).then_some(0));
        let Some(own) = position.and_then(|position| groups.get_mut(position)) else {
            groups.push(group.clone());
            continue;
        };
        let Some(Value::Object(configuration)) = own.pointer_mut("/endpoints/0/configuration")
        else {
            continue;
        };
        for (field, value) in group["endpoints"][0]["configuration"]
            .as_object()
            .into_iter()
            .flatten()
        {
            if is_replaced {
                configuration.insert(field.clone(), value.clone());
            } else if configuration.get(field) != Some(value) {
                notices.push(Notice::new(
                    NoticeCode::EndpointKept,
                    format!("endpointGroups[{index}]"),
                    format!("kept, although the document has the {field} {value}"),
                ));
            }
        }
    }
}

/// Keeps the order of the draft's flows.
fn merged_flows(own: &[Value], imported: &[Value], notices: &mut Vec<Notice>) -> Vec<Value> {
    let mut new: HashMap<_, _> = imported
        .iter()
        .filter_map(|flow| Some((key(flow)?, flow)))
        .collect();
    let has_operations = imported.iter().any(is_of_operation);
    let mut flows = Vec::new();
    for flow in own {
        match key(flow).map(|key| new.remove(&key)) {
            Some(Some(generated)) => flows.push(merged_flow(flow, generated)),
            Some(None)
                if steps(flow).all(is_generated) && (has_operations || !is_of_operation(flow)) => {}
            Some(None) if has_operations || !is_of_operation(flow) => {
                let message = format!(
                    "the document no longer has {}, whose flow is kept for its own steps",
                    flow["selectors"][0]["path"]
                );
                notices.push(Notice::new(
                    NoticeCode::FlowKept,
                    format!("flows[{}]", flows.len()),
                    message,
                ));
                flows.push(flow.clone());
            }
            _ => flows.push(flow.clone()),
        }
    }
    // Validation comes first, and the conversion to SOAP last.
    let has = |flow: &Value, policy: &str| steps(flow).any(|step| step["policy"] == policy);
    let added = imported
        .iter()
        .filter(|flow| key(flow).is_some_and(|key| new.contains_key(&key)));
    let (first, others): (Vec<_>, Vec<_>) =
        added.cloned().partition(|flow| has(flow, "oas-validation"));
    let end = flows
        .iter()
        .position(|flow| has(flow, "json-soap"))
        .unwrap_or(flows.len());
    flows.splice(end..end, others);
    [first, flows].concat()
}

/// Replaces the configurations of the generated steps, which keep their places among the others.
fn merged_flow(own: &Value, generated: &Value) -> Value {
    let mut flow = own.clone();
    let is_written_alike = own["selectors"][0]["path"] == generated["selectors"][0]["path"];
    // Other steps may read a parameter by its name.
    if (is_written_alike || steps(own).all(is_generated))
        && generated["selectors"][0]["pathOperator"] == "EQUALS"
    {
        flow["selectors"] = generated["selectors"].clone();
    }
    for phase in PHASES {
        let mut new = items(&generated[phase]).to_vec();
        let mut merged = Vec::new();
        for step in items(&own[phase]) {
            match new
                .iter()
                .position(|one| one["policy"] == step["policy"])
                .filter(|_| is_generated(step))
            {
                Some(position) => merged.push(merged_step(step, &new.remove(position))),
                None => merged.extend((!is_generated(step)).then(|| step.clone())),
            }
        }
        if own.get(phase).is_some() || !new.is_empty() {
            flow[phase] = json!([new, merged].concat());
        }
    }
    flow
}

fn merged_step(own: &Value, generated: &Value) -> Value {
    let mut step = own.clone();
    if !step["configuration"].is_object() {
        step["configuration"] = json!({});
    }
    for (field, value) in generated["configuration"].as_object().into_iter().flatten() {
        step["configuration"][field] = value.clone();
    }
    if let Some(condition) = generated.get("condition") {
        step["condition"] = condition.clone();
    }
    step
}

/// Identifies a flow that an import may have generated.
fn key(flow: &Value) -> Option<String> {
    let selector = &flow["selectors"][0];
    if let Some(step) = steps(flow).find(|step| {
        is_generated(step)
            && ["oas-validation", "json-soap"]
                .iter()
                .any(|policy| step["policy"] == *policy)
    }) {
        return Some(step["policy"].to_string());
    }
    let segments = selector["path"].as_str()?.split('/').map(|segment| {
        if segment.starts_with(':') {
            ":"
        } else {
            segment
        }
    });
    let path = Vec::from_iter(segments).join("/");
    match is_of_operation(flow) {
        true => Some(format!(
            "{} {path}",
            selector["methods"][0].to_string().to_uppercase()
        )),
        false => steps(flow)
            .any(|step| step["name"] == "Choose the topic")
            .then(|| format!("channel {path} {}", flow["name"])),
    }
}

fn is_of_operation(flow: &Value) -> bool {
    matches!(items(&flow["selectors"]), [only] if items(&only["methods"]).len() == 1 && only["pathOperator"].as_str().is_some_and(|operator| operator.eq_ignore_ascii_case("equals")))
}

fn is_generated(step: &Value) -> bool {
    let schema = step["configuration"]["schema"].as_str();
    let validates_payload = step["policy"] == "json-validation"
        && schema.is_some_and(|schema| schema.starts_with(PAYLOAD_SCHEMA));
    validates_payload
        || GENERATED.iter().any(|(policy, name)| {
            step["policy"] == *policy && step["name"].as_str().unwrap_or_default() == *name
        })
}

fn steps(flow: &Value) -> impl Iterator<Item = &Value> {
    PHASES.into_iter().flat_map(|phase| items(&flow[phase]))
}

fn items(list: &Value) -> &[Value] {
    list.as_array().map_or(&[], Vec::as_slice)
}
