//! Validates a configuration against its policy's JSON Schema.
//!
//! A value of the wrong type is a violation unless it can be coerced without changing its meaning.
//! Unknown fields are kept and reported as notices, so that newer definitions stay deployable.
//! An object lists those of Gravitee's fields that would protect the API in `x-not-enforced`.
//! It lists the fields that it reads without declaring them, such as Serde aliases, in `x-also-reads`.
//! Its `x-instead` maps the authentication settings of other products to its own.

use std::borrow::Cow;

use jsonschema::Validator;
use schemars::JsonSchema;
use serde::{Deserialize, Deserializer, de::DeserializeOwned};
use serde_json::{Map, Value};
use tidegate_model::{
    Notice, NoticeCode, NoticeSeverity, Violation,
    lenient::Lenient as _,
    nearest,
    outline::Part,
    schema::{Applies, Setting, is_blank},
    validate::unknown_security_setting,
};
use tidegate_policy::{ConfigError, Keywords, coerce_scalars, read_configuration, resolved};
use tidegate_schema_errors::{Cause, Problem, explain};

use crate::applies;

/// Maximum nesting depth searched for unknown and ineffective fields.
const DEPTH_MAX: usize = 16;

/// Options of protective policies that only shape a response.
const RESPONSE_OPTIONS: [&str; 2] = ["addHeaders", "errorMessage"];

/// Validation results, with paths that start at the given root.
#[derive(Debug, Default)]
pub(crate) struct Findings {
    pub(crate) violations: Vec<Violation>,
    pub(crate) notices: Vec<Notice>,
}

/// Checks `configuration` at `path` against `schema`.
pub(crate) fn check(configuration: &Value, schema: &Value, path: &str) -> Findings {
    let mut findings = Findings::default();
    let configuration = match normalized(configuration) {
        Ok(configuration) => coerce_scalars(schema, &configuration),
        Err(reason) => {
            let violation =
                Violation::with_reason(path, &reason.to_string(), "an object, or JSON text of one");
            findings.violations.push(violation);
            return findings;
        }
    };
    if let Ok(validator) = Validator::new(schema) {
        let violations = validator
            .iter_errors(&configuration)
            .flat_map(|error| explain(&error))
            .filter(|cause| !is_tolerated(schema, &cause.pointer))
            .map(|cause| violation(&cause, &configuration, schema, path));
        findings.violations.extend(violations);
    }
    findings.notices = ignored_fields(&configuration, schema, path);
    findings
}

/// Returns the notices of [`check`], without validating the values.
pub(crate) fn field_notices(configuration: &Value, schema: &Value, path: &str) -> Vec<Notice> {
    let configuration = normalized(configuration).unwrap_or_default();
    ignored_fields(&coerce_scalars(schema, &configuration), schema, path)
}

fn ignored_fields(configuration: &Value, schema: &Value, path: &str) -> Vec<Notice> {
    let mut notices = Vec::new();
    visit_fields(
        &Setting::root(configuration),
        schema,
        schema,
        path,
        0,
        &mut |path, setting, object| notices.extend(notice(path, setting, object)),
    );
    notices
}

/// Returns the notice for a field of an object with this schema, if it is unknown or has no effect.
fn notice(path: &str, setting: &Setting<'_>, object: &Keywords<'_>) -> Option<Notice> {
    let mut unenforced = object.not_enforced.iter().flatten();
    if let Some(field) = object.property(setting.name) {
        let is_disabled = setting
            .parent
            .is_some_and(|parent| !Part::of(parent.value).is_enabled());
        applies::check(field, setting, path).filter(|_| !is_disabled)
    } else if is_blank(setting.value) || object.reads_undeclared(setting.name) {
        None
    } else if unenforced.any(|name| name == setting.name) {
        Applies::NotEnforced(NoticeCode::NotEnforced.remedy()).check(setting, path)
    } else {
        Some(unknown_field(path, setting, object))
    }
}

/// A list, or a near miss of a field that is not set, is meant to restrict a guard. Other fields may be those of a newer plugin.
fn unknown_field(path: &str, setting: &Setting<'_>, object: &Keywords<'_>) -> Notice {
    let message = "unknown field; it is kept but has no effect";
    let notice = Notice::new(NoticeCode::UnknownField, path, message);
    // Version 2 has a `scope` in nearly every step.
    if setting.name == "scope" && setting.value.is_string() {
        return notice;
    }
    let is_unset = |name: &&str| {
        setting
            .parent
            .is_some_and(|parent| is_blank(&parent.value[*name]))
    };
    let declared = object.properties.into_iter().flat_map(Map::keys);
    match nearest(setting.name, declared.map(String::as_str).filter(is_unset)) {
        Some(name) if RESPONSE_OPTIONS.contains(&name) => notice,
        Some(name) => notice
            .with_remedy(format!("Write `{name}`, or remove the field."))
            .with_severity(NoticeSeverity::BlockerInGuard),
        None if setting.value.is_array() => notice.with_severity(NoticeSeverity::BlockerInGuard),
        None => notice,
    }
}

/// Returns whether a JSON pointer leads into an option whose policy reports invalid values itself.
fn is_tolerated(schema: &Value, pointer: &str) -> bool {
    let name = pointer.split('/').nth(1).unwrap_or_default();
    Keywords::of(schema)
        .property(name)
        .is_some_and(|option| Keywords::of(option).tolerates_invalid)
}

/// Lists the unknown fields of `configuration` at `path` that configure TLS or authentication.
pub(crate) fn unknown_security_settings(
    configuration: &Value,
    schema: &Value,
    path: &str,
) -> Vec<Violation> {
    let mut found = Vec::new();
    if let Ok(configuration) = normalized(configuration) {
        let root = Setting::root(&configuration);
        visit_fields(
            &root,
            schema,
            schema,
            path,
            0,
            &mut |path, setting, object| {
                if object.property(setting.name).is_none()
                    && let Some(mut violation) =
                        unknown_security_setting(path, setting.name, setting.value)
                {
                    if let Some(equivalent) = object.instead[setting.name].as_str() {
                        equivalent.clone_into(&mut violation.expected);
                    }
                    found.push(violation);
                }
            },
        );
    }
    found
}

/// Returns the configuration as an object. Null becomes an empty object, and a string is parsed as
/// JSON, as in Gravitee's definitions.
///
/// # Errors
/// Fails on a string that holds no JSON object.
pub fn normalized(configuration: &Value) -> Result<Cow<'_, Value>, String> {
    match configuration {
        Value::Null => Ok(Cow::Owned(Value::Object(Map::new()))),
        Value::String(text) if text.trim().is_empty() => Ok(Cow::Owned(Value::Object(Map::new()))),
        Value::String(text) => match serde_json::from_str(text) {
            Ok(value @ Value::Object(_)) => Ok(Cow::Owned(value)),
            Ok(_) => Err("JSON text that is not an object".to_owned()),
            Err(error) => Err(format!("text that is not valid JSON ({error})")),
        },
        other => Ok(Cow::Borrowed(other)),
    }
}

/// Deserializes the configuration of a plan's security or of a resource.
///
/// # Errors
/// Fails on the first invalid field.
pub(crate) fn read<C: DeserializeOwned + JsonSchema>(
    configuration: &Value,
) -> Result<C, ConfigError> {
    let configuration =
        normalized(configuration).map_err(|reason| ConfigError::new("", reason, "an object"))?;
    read_configuration(&configuration)
}

/// Deserializes null as the default, because exported definitions write unset fields as null.
pub(crate) fn null_as_default<'de, D, T>(deserializer: D) -> Result<T, D::Error>
where
    D: Deserializer<'de>,
    T: Deserialize<'de> + Default,
{
    Option::deserialize(deserializer).map(Option::unwrap_or_default)
}

fn violation(cause: &Cause, configuration: &Value, schema: &Value, path: &str) -> Violation {
    let field_path = format!("{path}{}", dotted(&cause.pointer));
    if let Problem::Missing(fields) = &cause.problem
        && let [name] = fields.as_slice()
    {
        return Violation::new(
            format!("{field_path}.{name}"),
            "nothing",
            "a value (required)",
        );
    }
    let value = configuration
        .pointer(&cause.pointer)
        .unwrap_or(configuration);
    let expected = spelling(cause, value, schema).unwrap_or_else(|| cause.problem.expected());
    Violation::new(field_path, value, expected)
}

/// Returns how to write a JSON document that is given as an object, or a number of bytes that has a unit.
fn spelling(cause: &Cause, value: &Value, schema: &Value) -> Option<String> {
    if !matches!(cause.problem, Problem::Type(_)) {
        return None;
    }
    let (_, name) = cause.pointer.rsplit_once('/')?;
    if let Some(text) = value.as_str() {
        return bytes(text).map(|count| format!("a number of bytes, as in `{name}: {count}`"));
    }
    let field = Keywords::of(schema).property(name)?;
    (Keywords::of(field).media_type == "application/json")
        .then(|| format!("JSON as text: write `{name}: |`, and the JSON in the lines below it"))
}

/// Reads a size such as `10 MB`, whose units are powers of 1024.
fn bytes(text: &str) -> Option<u64> {
    let (count, unit) = text.split_at(text.find(|letter: char| !letter.is_ascii_digit())?);
    let factor: u64 = match unit.trim().to_ascii_lowercase().as_str() {
        "kb" | "kib" => 1 << 10,
        "mb" | "mib" => 1 << 20,
        "gb" | "gib" => 1 << 30,
        _ => return None,
    };
    count.parse::<u64>().ok()?.checked_mul(factor)
}

/// Turns a JSON pointer into the dotted form: `/a/0/b` into `.a[0].b`.
fn dotted(pointer: &str) -> String {
    let mut path = String::new();
    for segment in pointer.split('/').skip(1) {
        let segment = segment.replace("~1", "/").replace("~0", "~");
        if !segment.is_empty() && segment.bytes().all(|byte| byte.is_ascii_digit()) {
            path.push_str(&format!("[{segment}]"));
        } else {
            path.push('.');
            path.push_str(&segment);
        }
    }
    path
}

/// Calls `visit` with the path of each field, its setting, and the schema of its object.
fn visit_fields(
    at: &Setting<'_>,
    schema: &Value,
    root: &Value,
    path: &str,
    depth: usize,
    visit: &mut dyn FnMut(&str, &Setting<'_>, &Keywords<'_>),
) {
    if depth > DEPTH_MAX {
        return;
    }
    let schema = resolved(root, schema);
    match at.value {
        Value::Object(fields) => {
            let object = Keywords::of(schema);
            // A configuration may have no fields, as opposed to a map with user-defined keys.
            let is_closed =
                *object.types == "object" && schema.get("additionalProperties").is_none();
            if object.properties.is_none() && !is_closed {
                return;
            }
            for (name, field) in fields {
                let path = format!("{path}.{name}");
                let setting = at.child(name, field);
                visit(&path, &setting, &object);
                if let Some(schema) = object.property(name) {
                    visit_fields(&setting, schema, root, &path, depth + 1, visit);
                }
            }
        }
        Value::Array(items) => {
            let Some(schema) = schema.get("items") else {
                return;
            };
            for (index, item) in items.iter().enumerate() {
                let path = format!("{path}[{index}]");
                visit_fields(
                    &Setting { value: item, ..*at },
                    schema,
                    root,
                    &path,
                    depth + 1,
                    visit,
                );
            }
        }
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn schema() -> Value {
        json!({
            "type": "object",
            "properties": {
                "items": {"type": "array", "items": {"$ref": "#/$defs/Item"}},
                "flag": {"type": "boolean"},
                "limit": {"type": ["null", "integer"]}
            },
            "$defs": {"Item": {
                "type": "object", "required": ["name"], "properties": {"name": {"type": "string"}}
            }}
        })
    }

    #[test]
    fn reports_wrong_types_and_missing_fields_with_path() {
        let configuration = json!({"items": [{"name": [5]}, {}], "flag": "yes", "limit": "ten"});
        let findings = check(&configuration, &schema(), "c");
        let mut found: Vec<String> = findings
            .violations
            .iter()
            .map(ToString::to_string)
            .collect();
        found.sort();
        assert_eq!(
            found,
            [
                "c.flag: \"yes\", expected type \"boolean\"",
                "c.items[0].name: [5], expected type \"string\"",
                "c.items[1].name: nothing, expected a value (required)",
                "c.limit: \"ten\", expected type \"integer\"",
            ]
        );
    }

    #[test]
    fn an_optional_object_names_the_field_and_its_allowed_values() {
        let policy = crate::find("oas-validation").unwrap();
        let options = json!({"validateRequestParametersOptions": ["BODY"]});
        let findings = check(
            &json!({"validationOptions": options}),
            &policy.schema(),
            "c",
        );
        let found: Vec<String> = findings
            .violations
            .iter()
            .map(ToString::to_string)
            .collect();
        let expected = r#"c.validationOptions.validateRequestParametersOptions[0]: "BODY", expected "QUERY_PARAMS", "HEADERS" or "COOKIES""#;
        assert_eq!(found, [expected]);
    }

    #[test]
    fn coerces_scalars() {
        let configuration = json!({"items": [{"name": 5}], "flag": "true", "limit": "10"});
        let findings = check(&configuration, &schema(), "c");
        assert!(findings.violations.is_empty(), "{findings:?}");
        let mut schema = schema();
        schema["properties"]["limit"]["minimum"] = json!(11);
        assert_eq!(check(&configuration, &schema, "c").violations.len(), 1);
    }

    #[test]
    fn unknown_fields_are_notices_at_any_depth() {
        let configuration = json!({"scope": "REQUEST", "items": [{"name": "a", "extra": 1}]});
        let findings = check(&configuration, &schema(), "c");
        assert!(findings.violations.is_empty());
        let paths: Vec<&str> = findings
            .notices
            .iter()
            .map(|notice| notice.path.as_str())
            .collect();
        assert_eq!(paths, ["c.scope", "c.items[0].extra"]);
    }

    #[test]
    fn text_that_holds_json_is_read_as_the_object() {
        let text = Value::from(r#"{"flag": "yes"}"#);
        assert_eq!(check(&text, &schema(), "c").violations.len(), 1);
        assert!(check(&Value::Null, &schema(), "c").violations.is_empty());
        assert_eq!(
            check(&Value::from("[1]"), &schema(), "c").violations.len(),
            1
        );
        assert_eq!(check(&Value::from("{"), &schema(), "c").violations.len(), 1);
    }
}
