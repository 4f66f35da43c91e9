//! Templates of the Gravitee Kubernetes operator: text such as ``[[ secret `name/key` ]]``, which the operator
//! replaces before a gateway sees the definition. Tidegate has no cluster to read from, so a document is kept with
//! them and cannot be deployed. Source: Gravitee APIM 4.6.

use serde_json::Value;

use crate::{read::field_path, violation::Violation};

/// The functions of the operator's templates.
const FUNCTIONS: &[&str] = &["secret", "configmap"];
/// Maximum number of templates listed. The first few show what to do with the rest.
const TEMPLATES_MAX: usize = 50;

/// True if a text holds a template of the operator.
#[must_use]
pub fn is_template(text: &str) -> bool {
    text.match_indices("[[").any(|(index, opening)| {
        let inside = text[index + opening.len()..].trim_start();
        let argument = FUNCTIONS
            .iter()
            .find_map(|function| inside.strip_prefix(function));
        argument.is_some_and(|argument| argument.trim_start().starts_with(['`', '"']))
    })
}

/// Lists up to 50 operator templates in a canonical document as deployment blockers.
#[must_use]
pub fn operator_templates(document: &Value) -> Vec<Violation> {
    let templates = find_strings(document, is_template)
        .into_iter()
        .take(TEMPLATES_MAX);
    let expected = "the value itself: templates of the Kubernetes operator are not resolved";
    templates
        .map(|(path, text)| Violation::new(path, format!("{text:?}"), expected))
        .collect()
}

/// Returns every string of a document that satisfies `predicate`, with its path.
#[must_use]
pub fn find_strings(document: &Value, predicate: fn(&str) -> bool) -> Vec<(String, &str)> {
    let mut found = Vec::new();
    walk(document, String::new(), predicate, &mut found);
    found
}

fn walk<'d>(
    value: &'d Value,
    path: String,
    predicate: fn(&str) -> bool,
    found: &mut Vec<(String, &'d str)>,
) {
    match value {
        Value::String(text) if predicate(text) => found.push((path, text)),
        Value::Array(items) => {
            for (index, item) in items.iter().enumerate() {
                walk(item, format!("{path}[{index}]"), predicate, found);
            }
        }
        Value::Object(fields) => {
            for (name, field) in fields {
                walk(field, field_path(&path, name), predicate, found);
            }
        }
        _ => {}
    }
}

/// Whether the value at `path` is the one at `outer`, or a part of it.
#[must_use]
pub fn is_within(path: &str, outer: &str) -> bool {
    let rest = path.strip_prefix(outer).filter(|_| !outer.is_empty());
    rest.is_some_and(|rest| rest.is_empty() || rest.starts_with(['.', '[']))
}

#[cfg(test)]
mod tests {
    use super::is_template;

    #[test]
    fn only_calls_of_the_operators_functions_are_templates() {
        for text in [
            "[[ secret `name/key` ]]",
            "https://[[configmap `a/b`]]/x",
            "[[ x ]] [[ secret \"a/b\" ]]",
        ] {
            assert!(is_template(text), "{text}");
        }
        for text in [
            "[[1, 2]]",
            "[[ secrets ]]",
            "{#request.headers['a'][0]}",
            "[[",
            "",
        ] {
            assert!(!is_template(text), "{text}");
        }
    }
}
