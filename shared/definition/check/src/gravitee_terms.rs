//! Restates in Gravitee's terms the fields that select requests. Gravitee would ignore them, and so serve more.

use serde_json::{Value, json};
use tidegate_model::{lenient::Lenient as _, lenient_structs, schema::is_one_of};

use crate::edition::{items_mut, take};

/// Replaces a plan's `paths` and `exceptPaths`, a selector's `headers` and the operator `SEGMENTS` in a canonical API by rules and patterns.
pub fn to_gravitee_terms(api: &mut Value) {
    restate_flows(api);
    for plan in items_mut(api, "plans") {
        restate_flows(plan);
        if let Some(paths) =
            take(plan, "paths").filter(|paths| paths.is_array() && *paths != json!(["/"]))
        {
            // A backend can read an escape or a parameter as a way out of the path.
            let pattern = format!("{}(/[^%;]*)?", any_of(&paths));
            require(
                plan,
                "selectionRule",
                &format!("#request.pathInfo matches {}", quoted(&pattern)),
            );
        }
        if let Some(paths) = take(plan, "exceptPaths").filter(Value::is_array) {
            // A backend can read an escape, a parameter, a dot segment or an empty one as a way into the path.
            let pattern = format!(
                r"(?i)(?!{}(/|$))(?!.*(//|/\.\.?(/|$)))[^%;\\]*",
                any_of(&paths)
            );
            let rule = format!("#request.pathInfo matches {}", quoted(&pattern));
            require(plan, "selectionRule", &rule);
        }
    }
}

/// Returns a regular expression for a list of literal paths.
fn any_of(paths: &Value) -> String {
    let paths: Vec<_> = <&[Value]>::of(paths)
        .iter()
        .map(|path| <&str>::of(path).trim_end_matches('/'))
        .collect();
    format!(r"(\Q{}\E)", paths.join(r"\E|\Q"))
}

lenient_structs! {
    struct References<'a> {
        groups: &'a [Value] = "groups",
        media: &'a [Value] = "apiMedia",
        plans: Vec<Entry<'a>> = "plans",
        pages: Vec<Entry<'a>> = "pages",
        properties: Vec<Entry<'a>> = "properties",
    }

    struct Entry<'a> {
        excluded_groups: &'a [Value] = "excludedGroups",
        access_controls: &'a [Value] = "accessControls",
        is_encrypted: bool = "encrypted",
    }
}

/// Returns a warning for each part of a canonical API that means something only to Tidegate.
pub fn local_references(api: &Value) -> impl Iterator<Item = &'static str> {
    let api = References::of(api);
    let warnings = [
        (
            !api.groups.is_empty(),
            "Gravitee rejects groups that lack its IDs: pass `--exclude groups`, and add them there",
        ),
        (
            api.plans
                .iter()
                .any(|plan| !plan.excluded_groups.is_empty())
                || api
                    .pages
                    .iter()
                    .any(|page| !page.access_controls.is_empty()),
            "in Gravitee, choose again the groups and roles that plans exclude and that pages name",
        ),
        (
            !api.media.is_empty(),
            "Gravitee names files differently: insert and attach the files of pages again there",
        ),
        (
            api.properties.iter().any(|property| property.is_encrypted),
            "Gravitee cannot decrypt the encrypted properties: enter them again there",
        ),
    ];
    warnings
        .into_iter()
        .filter_map(|(applies, warning)| applies.then_some(warning))
}

fn restate_segments(selector: &mut Value, field: &str, operator: &str) {
    if let Some(operator) = selector.get_mut(operator)
        && is_one_of(operator, &["SEGMENTS"])
    {
        *operator = "STARTS_WITH".into();
        let path = <&str>::of_field(selector.get(field)).trim_end_matches('/');
        // Gravitee splits a path at its slashes, and reads a last segment with a colon as one parameter.
        let ends_in_parameter = path
            .rsplit('/')
            .next()
            .is_some_and(|last| last.starts_with(':'));
        if !path.is_empty() && !ends_in_parameter {
            selector[field] = format!(r"{path}(?![^\x2F])").into();
        }
    }
}

fn restate_flows(owner: &mut Value) {
    for flow in items_mut(owner, "flows") {
        let mut terms = Vec::new();
        for selector in items_mut(flow, "selectors") {
            restate_segments(selector, "path", "pathOperator");
            restate_segments(selector, "channel", "channelOperator");
            let headers = take(selector, "headers").unwrap_or_default();
            for (name, value) in headers.as_object().into_iter().flatten() {
                let value = value
                    .as_str()
                    .map_or_else(|| value.to_string(), str::to_owned);
                let values = format!("#request.headers[{}]", quoted(name));
                terms.push(format!(
                    "{values} != null && {values}.contains({})",
                    quoted(&value)
                ));
            }
        }
        if let (false, Some(Value::Array(selectors))) =
            (terms.is_empty(), flow.get_mut("selectors"))
        {
            if !selectors
                .iter()
                .any(|selector| selector.get("condition").is_some())
            {
                selectors.push(json!({"type": "condition", "condition": ""}));
            }
            for selector in selectors
                .iter_mut()
                .filter(|selector| selector.get("condition").is_some())
            {
                require(selector, "condition", &terms.join(" && "));
            }
        }
    }
}

/// Adds a term to the condition in a field, which may be absent or lack its braces.
fn require(object: &mut Value, field: &str, term: &str) {
    let written = <&str>::of_field(object.get(field)).trim();
    let inner = written.strip_circumfix('{', '}');
    object[field] = match inner.unwrap_or(written) {
        "" => format!("{{{term}}}"),
        other => format!("{{{term} && ({other})}}"),
    }
    .into();
}

fn quoted(text: &str) -> String {
    format!("'{}'", text.replace('\'', "''"))
}
