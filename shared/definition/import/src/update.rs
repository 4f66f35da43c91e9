//! Brings a draft up to date with a newer document. The document decides about what an import generates, and the draft about
//! everything else.

use std::collections::HashMap;

use serde_json::{Value, json};
use tidegate_model::{
    Notice, NoticeCode, OpenapiImport, Violation, api::IMPORTED_SCHEMA_START, lenient::Lenient,
    lenient_structs,
};

use crate::json::entries;

use crate::selectors::mark_repeated_paths;

const PHASES: [&str; 7] = [
    "request",
    "response",
    "publish",
    "subscribe",
    "entrypointConnect",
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
const SPECIFICATION: &str = "OpenAPI Specification";

lenient_structs! {
    struct Definition<'d> {
        kind: Option<&'d str> = "type",
        paths: &'d Value = "listeners" / 0 / "paths",
        groups: Vec<Group<'d>> = "endpointGroups",
        resources: Vec<Resource<'d>> = "resources",
        flows: Vec<Flow<'d>> = "flows",
    }

    struct Group<'d> {
        json: &'d Value,
        name: Option<&'d str> = "name",
        configuration: &'d Value = "endpoints" / 0 / "configuration",
    }

    struct Resource<'d> {
        json: &'d Value,
        name: &'d str = "name",
        configuration: &'d Value = "configuration",
    }

    struct Flow<'d> {
        json: &'d Value,
        name: &'d Value = "name",
        selectors: &'d [Value] = "selectors",
        selector: Selector<'d> = "selectors" / 0,
    }

    struct Selector<'d> {
        path: &'d Value = "path",
        operator: &'d str = "pathOperator",
        methods: &'d [Value] = "methods",
    }

    struct Step<'d> {
        json: &'d Value,
        name: &'d str = "name",
        policy: &'d str = "policy",
        condition: Option<&'d Value> = "condition",
        configuration: &'d Value = "configuration",
        schema: &'d str = "configuration" / "schema",
    }
}

/// Returns `given` with the options that a draft was imported with.
#[must_use]
pub fn options_of(draft: &Value, given: &OpenapiImport) -> OpenapiImport {
    let flows = Definition::of(draft).flows;
    let validates = |step: Step<'_>| step.is_generated() && step.policy.ends_with("-validation");
    OpenapiImport {
        with_flows: given.with_flows
            || flows
                .iter()
                .any(|flow| flow.is_of_operation() && flow.steps().is_empty()),
        with_validation: given.with_validation || flows.iter().flat_map(Flow::steps).any(validates),
        ..given.clone()
    }
}

/// Returns the URL of a draft's first endpoint, which stands in for the server of a document that names none.
#[must_use]
pub fn target_of(draft: &Value) -> Option<&str> {
    let configuration = Definition::of(draft).groups.first()?.configuration;
    configuration.get("target")?.as_str()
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
    let (old, new) = (Definition::of(draft), Definition::of(imported));
    let kind = old.kind.unwrap_or("proxy").to_lowercase();
    let has_soap = |api: &Definition<'_>| api.flows.iter().any(|flow| flow.has("json-soap"));
    if !draft.is_object() || new.kind != Some(kind.as_str()) || (has_soap(&old) && !has_soap(&new))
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
            .for_each(|listener| listener["paths"] = new.paths.clone());
    }
    update_endpoints(draft, &new.groups, given.target.is_some(), &mut notices);
    for resource in &new.resources {
        let list = &mut draft["resources"];
        let mut resources = list.as_array().cloned().unwrap_or_default();
        match resources
            .iter_mut()
            .find(|own| Resource::of(own).name == SPECIFICATION)
        {
            Some(own) => own["configuration"] = resource.configuration.clone(),
            None => resources.push(resource.json.clone()),
        }
        *list = resources.into();
    }
    let (own, mut imported) = (Definition::of(draft), imported.clone());
    mark_repeated_paths(&mut imported, own.paths);
    let flows = merged_flows(&own.flows, &Definition::of(&imported).flows, &mut notices);
    if !flows.is_empty() || draft.get("flows").is_some() {
        draft["flows"] = flows.into();
    }
    Ok(notices)
}

fn update_endpoints(
    draft: &mut Value,
    imported: &[Group<'_>],
    is_replaced: bool,
    notices: &mut Vec<Notice>,
) {
    let Some(groups) = draft["endpointGroups"].as_array_mut() else {
        return;
    };
    for (index, group) in imported.iter().enumerate() {
        // The first group is the default, whatever it is called by now.
        let position = groups
            .iter()
            .position(|own| Group::of(own).name == group.name)
            .or((index == 0).then_some(0));
        let Some(own) = position.and_then(|position| groups.get_mut(position)) else {
            groups.push(group.json.clone());
            continue;
        };
        let Some(Value::Object(configuration)) = own.pointer_mut("/endpoints/0/configuration")
        else {
            continue;
        };
        for (field, value) in entries(group.configuration) {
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
fn merged_flows(own: &[Flow<'_>], imported: &[Flow<'_>], notices: &mut Vec<Notice>) -> Vec<Value> {
    let mut new: HashMap<_, _> = imported
        .iter()
        .filter_map(|flow| Some((flow.key()?, flow)))
        .collect();
    let has_operations = imported.iter().any(Flow::is_of_operation);
    let mut flows = Vec::new();
    for flow in own {
        match flow.key().map(|key| new.remove(&key)) {
            Some(Some(generated)) => flows.push(merged_flow(flow, generated)),
            Some(None) if flow.is_generated() && (has_operations || !flow.is_of_operation()) => {}
            Some(None) if has_operations || !flow.is_of_operation() => {
                let message = format!(
                    "the document no longer has {}, whose flow is kept for its own steps",
                    flow.selector.path
                );
                notices.push(Notice::new(
                    NoticeCode::FlowKept,
                    format!("flows[{}]", flows.len()),
                    message,
                ));
                flows.push(flow.json.clone());
            }
            _ => flows.push(flow.json.clone()),
        }
    }
    // Validation comes first, and the conversion to SOAP last.
    let added = imported
        .iter()
        .filter(|flow| flow.key().is_some_and(|key| new.contains_key(&key)));
    let (first, others): (Vec<_>, Vec<_>) = added
        .map(|flow| flow.json.clone())
        .partition(|flow| Flow::of(flow).has("oas-validation"));
    let end = flows
        .iter()
        .position(|flow| Flow::of(flow).has("json-soap"))
        .unwrap_or(flows.len());
    flows.splice(end..end, others);
    [first, flows].concat()
}

/// Replaces the configurations of the generated steps, which keep their places among the others.
fn merged_flow(own: &Flow<'_>, generated: &Flow<'_>) -> Value {
    let mut flow = own.json.clone();
    let is_written_alike = own.path() == generated.path();
    // Other steps may read a parameter by its name.
    if (is_written_alike || own.is_generated()) && generated.selector.operator == "EQUALS" {
        flow["selectors"] = json!(generated.selectors);
    }
    for phase in PHASES {
        let mut new = generated.phase(phase);
        let mut merged = Vec::new();
        for step in own.phase(phase) {
            if !step.is_generated() {
                merged.push(step.json.clone());
            } else if let Some(position) = new.iter().position(|one| one.policy == step.policy) {
                merged.push(merged_step(&step, &new.remove(position)));
            }
        }
        if own.json.get(phase).is_some() || !new.is_empty() {
            let added = new.iter().map(|step| step.json.clone());
            flow[phase] = added.chain(merged).collect();
        }
    }
    flow
}

fn merged_step(own: &Step<'_>, generated: &Step<'_>) -> Value {
    let mut step = own.json.clone();
    step["configuration"] = entries(own.configuration)
        .chain(entries(generated.configuration))
        .map(|(field, value)| (field.clone(), value.clone()))
        .collect();
    if let Some(condition) = generated.condition {
        step["condition"] = condition.clone();
    }
    step
}

impl<'d> Flow<'d> {
    /// Identifies a flow that an import may have generated.
    fn key(&self) -> Option<String> {
        let steps = self.steps();
        let mut generated = steps.iter().filter(|step| step.is_generated());
        if let Some(step) =
            generated.find(|step| matches!(step.policy, "oas-validation" | "json-soap"))
        {
            return Some(step.policy.to_owned());
        }
        let segments = self.path()?.split('/').map(|segment| {
            if segment.starts_with(':') {
                ":"
            } else {
                segment
            }
        });
        let path = segments.collect::<Vec<_>>().join("/");
        match self.selector.methods {
            [method] if self.is_of_operation() => {
                Some(format!("{} {path}", method.to_string().to_uppercase()))
            }
            _ => steps
                .iter()
                .any(|step| step.name == "Choose the topic")
                .then(|| format!("channel {path} {}", self.name)),
        }
    }

    fn path(&self) -> Option<&str> {
        Some(self.selector.path.as_str()?.trim_start_matches('/'))
    }

    fn is_of_operation(&self) -> bool {
        self.selectors.len() == 1
            && self.selector.methods.len() == 1
            && self.selector.operator.eq_ignore_ascii_case("equals")
    }

    fn is_generated(&self) -> bool {
        self.steps().iter().all(Step::is_generated)
    }

    fn has(&self, policy: &str) -> bool {
        self.steps().iter().any(|step| step.policy == policy)
    }

    fn steps(&self) -> Vec<Step<'d>> {
        PHASES.iter().flat_map(|name| self.phase(name)).collect()
    }

    fn phase(&self, name: &str) -> Vec<Step<'d>> {
        Lenient::of_field(self.json.get(name))
    }
}

impl Step<'_> {
    fn is_generated(&self) -> bool {
        (self.policy == "json-validation" && self.schema.starts_with(IMPORTED_SCHEMA_START))
            || GENERATED.contains(&(self.policy, self.name))
    }
}
