//! The settings of Gravitee's policies that behave differently here.

use serde_json::Value;

use super::schema_formats;

/// The validating keywords that JSON Schema has gained since draft 4.
const NEWER_KEYWORDS: &[&str] = &[
    "const",
    "contains",
    "dependentRequired",
    "dependentSchemas",
    "if",
    "prefixItems",
    "propertyNames",
    "unevaluatedItems",
    "unevaluatedProperties",
];

/// Calls `report` with the field and the message of each difference in a step's configuration.
pub(super) fn check(policy: &str, configuration: &Value, report: &mut dyn FnMut(&str, &str)) {
    match policy {
        "ip-filtering" if configuration["isInclusiveHostCount"] == true => report(
            "isInclusiveHostCount",
            "a range includes its first and last address; Gravitee 4.6.0 ignores this option",
        ),
        "javascript" => javascript(configuration, report),
        "mock" => mock(configuration, report),
        "policy-http-callout" if configuration["useSystemProxy"] == true => report(
            "useSystemProxy",
            "the call fails on an edge without --system-proxy; Gravitee then calls directly",
        ),
        "regex-threat-protection"
            if configuration["caseSensitive"] == true && configuration["checkHeaders"] != false =>
        {
            report(
                "caseSensitive",
                "header names are matched in lower case; Gravitee matches them as they were sent",
            );
        }
        "json-threat-protection" if configuration["preventDuplicateKey"].is_null() => report(
            "preventDuplicateKey",
            "an object that names a field twice is rejected unless this is false; Gravitee 4.6.0 accepts it",
        ),
        "json-to-json" => json_to_json(configuration, report),
        "json-validation" => json_validation(configuration, report),
        "policy-override-request-method" => report(
            "method",
            "later steps and flows see the client's method, and those that deny access check both; in Gravitee they see only the new method",
        ),
        "policy-request-validation" => request_validation(configuration, report),
        "resource-filtering" => resource_filtering(configuration, report),
        "transform-headers" => transform_headers(configuration, report),
        "xml-json" => report(
            "",
            "a request or a successful response must be well-formed XML; Gravitee converts plain text to {}, and tolerates other faults",
        ),
        _ => {}
    }
}

fn javascript(configuration: &Value, report: &mut dyn FnMut(&str, &str)) {
    for (field, script) in configuration.as_object().into_iter().flatten() {
        let script = script.as_str().unwrap_or_default();
        let maps = ["headers", "parameters", "attributes"];
        let lowercase = script.to_ascii_lowercase();
        if maps.iter().any(|map| lowercase.contains(map)) && script.contains("undefined") {
            report(
                field,
                "a missing header, parameter or attribute is null, so test it with == null; in Gravitee it is undefined",
            );
        }
    }
}

fn json_to_json(configuration: &Value, report: &mut dyn FnMut(&str, &str)) {
    let specification = configuration["specification"].as_str().unwrap_or_default();
    if specification.contains("modify-") && specification.contains("\"=") {
        report(
            "specification",
            "functions also have a result for an empty list, a single value or another type of number; in Gravitee many then set nothing",
        );
    }
}

fn mock(configuration: &Value, report: &mut dyn FnMut(&str, &str)) {
    let content = configuration["content"].as_str().unwrap_or_default();
    let has_type = entries(&configuration["headers"])
        .filter_map(|(_, header)| header["name"].as_str())
        .any(|name| name.eq_ignore_ascii_case("content-type"));
    if !has_type && content.trim_start().starts_with('<') {
        report(
            "content",
            "without a Content-Type header, it is sent as XML or HTML; Gravitee sends text/plain",
        );
    }
}

fn json_validation(configuration: &Value, report: &mut dyn FnMut(&str, &str)) {
    let text = configuration["schema"].as_str().unwrap_or_default();
    let schema: Value = serde_json::from_str(text).unwrap_or_default();
    if let Some(message) = schema_formats::difference(&schema) {
        report("schema", &message);
    }
    if configuration["straightRespondMode"] == true {
        report(
            "straightRespondMode",
            "a response that is not JSON passes too; Gravitee responds 500",
        );
    }
    if !is_draft_4(&schema)
        && let Some(keyword) = newer_keyword(&schema)
    {
        let message = format!(
            "keywords after draft 4, such as {keyword}, can reject a body; Gravitee ignores them"
        );
        report("schema", &message);
    }
}

/// Returns a keyword of a JSON schema that validates nothing, because the schema is read as draft 4.
#[must_use]
pub fn ignored_schema_keyword(schema: &Value) -> Option<&str> {
    newer_keyword(schema).filter(|_| is_draft_4(schema))
}

fn is_draft_4(schema: &Value) -> bool {
    schema["$schema"].as_str().is_none_or(|draft| {
        draft.contains("draft-04") || draft.ends_with("json-schema.org/schema#")
    })
}

fn newer_keyword(schema: &Value) -> Option<&str> {
    if let Value::Array(schemas) = schema {
        return schemas.iter().find_map(newer_keyword);
    }
    schema
        .as_object()?
        .iter()
        .find_map(|(name, value)| match name.as_str() {
            name if NEWER_KEYWORDS.contains(&name) => Some(name),
            "properties" | "patternProperties" | "dependencies" | "definitions" | "$defs" => {
                value.as_object()?.values().find_map(newer_keyword)
            }
            "enum" | "default" | "example" | "examples" => None,
            _ => newer_keyword(value),
        })
}

fn request_validation(configuration: &Value, report: &mut dyn FnMut(&str, &str)) {
    for (index, rule) in entries(&configuration["rules"]) {
        if rule["isRequired"] == false || rule["isRequired"] == "false" {
            report(
                &format!("rules[{index}].isRequired"),
                "an optional value may be empty or missing; Gravitee checks an empty value, and rejects an input that fails to evaluate",
            );
        }
        let message = match rule["constraint"]["type"].as_str() {
            Some("MAIL") => {
                "MAIL follows RFC 5322, which allows quotes and other punctuation; Gravitee allows only letters, digits and ._%+-"
            }
            Some("DATE") => {
                "DATE allows further digits after the date, and any form of an offset; Gravitee rejects both"
            }
            _ => continue,
        };
        report(&format!("rules[{index}].constraint.type"), message);
    }
}

fn resource_filtering(configuration: &Value, report: &mut dyn FnMut(&str, &str)) {
    for list in ["whitelist", "blacklist"] {
        for (index, rule) in entries(&configuration[list]) {
            let pattern = rule["pattern"].as_str().unwrap_or_default();
            let mut variables = pattern
                .split('{')
                .skip(1)
                .filter_map(|rest| rest.split_once('}'));
            let message = if pattern.contains("**/") && pattern.ends_with("/*") {
                "the final * also matches a path that ends in a slash; in Gravitee it does not after **"
            } else if pattern.ends_with("/*/") || pattern.trim_end_matches('/').ends_with("/*/**") {
                "/a/ matches /a/*/** and not /a/*/; in Gravitee it is the reverse"
            } else if pattern != pattern.trim() || variables.any(|(inner, _)| inner.contains('/')) {
                "a pattern works with spaces around it, or with a slash in braces; in Gravitee it matches nothing"
            } else {
                continue;
            };
            report(&format!("{list}[{index}].pattern"), message);
        }
    }
}

fn transform_headers(configuration: &Value, report: &mut dyn FnMut(&str, &str)) {
    for (index, header) in entries(&configuration["addHeaders"]) {
        if header["value"]
            .as_str()
            .is_some_and(|value| !value.is_ascii())
        {
            report(
                &format!("addHeaders[{index}].value"),
                "the value is sent in UTF-8; Gravitee sends Latin-1",
            );
        }
    }
}

fn entries(list: &Value) -> impl Iterator<Item = (usize, &Value)> {
    list.as_array().into_iter().flatten().enumerate()
}
