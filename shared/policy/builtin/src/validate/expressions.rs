//! Finds the expressions of a step that compile but fail for every request.

use serde_json::Value;
use tidegate_expression::{CompileError, Template};
use tidegate_model::Violation;

/// Lints every string of a configuration. Compile errors are left to the policy, since the string
/// may not be an expression.
pub(super) fn lint(configuration: &Value, path: &str, violations: &mut Vec<Violation>) {
    match configuration {
        Value::String(text) if text.contains('{') => {
            let found = Template::compile(text)
                .ok()
                .and_then(|text| text.lint().err());
            violations.extend(found.map(|error| violation(path, error)));
        }
        Value::Array(items) => {
            for (index, item) in items.iter().enumerate() {
                lint(item, &format!("{path}[{index}]"), violations);
            }
        }
        Value::Object(fields) => {
            for (name, field) in fields {
                lint(field, &format!("{path}.{name}"), violations);
            }
        }
        _ => {}
    }
}

pub(super) fn violation(path: &str, error: CompileError) -> Violation {
    let found = format!("{} at position {}", error.found, error.position);
    Violation::new(path, found, error.expected)
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use tidegate_model::api::Api;

    use crate::validate_api;

    #[test]
    fn reports_always_failing_expression_with_path() {
        let wrong = "{#request.id.getBytes('EBCDIC') != null}";
        let step = |enabled: bool| {
            json!({"policy": "transform-headers", "enabled": enabled, "condition": wrong,
                "configuration": {"addHeaders": [{"name": "X-Id", "value": wrong}]}})
        };
        let document = json!({"id": "a", "name": "a", "apiVersion": "1", "type": "proxy",
            "flows": [{"request": [step(false), step(true)]}]});
        let (violations, _) = validate_api(&Api::from_canonical(&document).unwrap());
        let paths: Vec<&str> = violations.iter().map(|found| &*found.path).collect();
        let expected = [
            "flows[0].request[1].configuration.addHeaders[0].value",
            "flows[0].request[1].condition",
        ];
        assert_eq!(paths, expected);
    }
}
