//! Templates of the Gravitee Kubernetes operator: text such as ``[[ secret `name/key` ]]``, which the operator
//! replaces before a gateway sees the definition. Tidegate has no cluster to read from, so a document is kept with
//! them and cannot be deployed. Source: Gravitee APIM 4.6.

use serde_json::Value;

use crate::{read::member_path, violation::Violation};

/// The functions of the operator's templates.
const FUNCTIONS: &[&str] = &["secret", "configmap"];
/// Most templates that are listed: the first ones say what is to be done with the others.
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

/// Lists the places of a canonical document that hold a template of the operator, at most 50, as reasons against its
/// deployment.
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

/// Returns every string of a document that satisfies `is_wanted`, with its path.
#[must_use]
pub fn find_strings(document: &Value, is_wanted: fn(&str) -> bool) -> Vec<(String, &str)> {
    let mut found = Vec::new();
    walk(document, String::new(), is_wanted, &mut found);
    found
}

fn walk<'d>(
    value: &'d Value,
    path: String,
    is_wanted: fn(&str) -> bool,
    found: &mut Vec<(String, &'d str)>,
) {
    match value {
        Value::String(text) if is_wanted(text) => found.push((path, text)),
        Value::Array(items) => {
            for (index, item) in items.iter().enumerate() {
                walk(item, format!("{path}[{index}]"), is_wanted, found);
            }
        }
        Value::Object(members) => {
            for (name, member) in members {
                walk(member, member_path(&path, name), is_wanted, found);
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
