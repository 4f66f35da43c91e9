//! `explain`: documents a field of a manifest, a policy or a plan security type. Needs no cluster.

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tidegate_model::{field_docs::describe_default, lenient::Lenient as _, schema::Applies};
use tidegate_policies::{
    ApiTypes, Keywords as Marks, POLICIES, SECURITY_KINDS, describe_applies, find, find_security,
    resolved,
};

use super::schema::{self, FieldRow, Subject};
use crate::{
    args::Format,
    failure::Failure,
    output::{self, Column, column},
};

/// Maximum field depth to list, since schemas can be recursive.
const DEPTH_MAX: usize = 4;
/// Maximum line width, in characters.
const WIDTH: usize = 80;
/// Indentation of the lines below a field name.
const INDENT: &str = "    ";

const KIND_COLUMNS: &[Column] = &[
    column("NAME", "name"),
    column("IS", "kind"),
    column("WHAT", "description"),
];
const FIELD_COLUMNS: &[Column] = &[
    column("MEMBER", "member"),
    column("VALUE", "value"),
    column("DEFAULT", "default"),
    column("WHAT", "description"),
];

#[derive(Serialize)]
struct ExplainedField {
    #[serde(flatten)]
    field: FieldRow,
    fields: Vec<FieldRow>,
}

/// Lists all policies and security types, or documents what `name` stands for.
pub(crate) fn run(format: Format, name: Option<&str>) -> Result<(), Failure> {
    let Some(name) = name else {
        return output::list(format, KIND_COLUMNS, kinds());
    };
    let (kind, rest) = name.split_once('.').unwrap_or((name, ""));
    let security = || find_security(kind).map(|kind| (kind.schema)());
    let schema = find(kind).map(|policy| policy.schema()).or_else(security);
    let subject = match schema {
        Some(schema) => Subject::Plugin(schema, rest.to_owned()),
        None if schema::find(kind).is_ok() => schema::resolve(name)?,
        None if kind == "spec" => schema::resolve(&name.replacen(kind, "api", 1))?,
        None => schema::resolve(&format!("api.{name}")).map_err(|_no_field| {
            let hint = match tidegate_check::edition::equivalent_of(name) {
                Some(equivalent) => format!("did you mean {equivalent}?"),
                None => "`tidegate explain` lists them, and a field is written as api.listeners"
                    .to_owned(),
            };
            Failure::failed(format!("no policy or plan security {name:?}: {hint}"))
        })?,
    };
    let (summary, rows) = match subject {
        Subject::Plugin(schema, _) if matches!(format, Format::Json | Format::Yaml) => {
            return output::one(format, &schema);
        }
        Subject::Plugin(schema, path) => (
            wrap(&description(&schema), ""),
            fields_below(&schema, &path)?,
        ),
        Subject::Fields(field, fields) if matches!(format, Format::Json | Format::Yaml) => {
            return output::one(format, &json!(ExplainedField { field, fields }));
        }
        Subject::Fields(field, rows) if format == Format::Wide => (
            String::new(),
            [field].into_iter().chain(rows).collect::<Vec<_>>(),
        ),
        Subject::Fields(field, rows) => (paragraph(&field).trim_start().to_owned(), rows),
    };
    if format == Format::Wide {
        let with_shown_default = |row: &FieldRow| {
            let mut cells = json!(row);
            cells["default"] = json!(row.shown_default());
            cells
        };
        let rows = rows.iter().map(with_shown_default).collect();
        return output::list(format, FIELD_COLUMNS, rows);
    }
    output::line(&summary)?;
    rows.iter()
        .try_for_each(|row| output::line(&paragraph(row)))
}

/// Returns the fields of a plugin's configuration at `path` and below it.
fn fields_below(schema: &Value, path: &str) -> Result<Vec<FieldRow>, Failure> {
    let mut rows = Vec::new();
    collect_fields(schema, schema, "", &mut rows);
    if path.is_empty() {
        return Ok(rows);
    }
    let comparable = |name: &str| format!("{}.", name.replace("[]", "").to_lowercase());
    rows.retain(|row| comparable(&row.member).starts_with(&comparable(path)));
    if rows.is_empty() {
        Err(Failure::failed(format!(
            "the configuration has no field {path:?}"
        )))
    } else {
        Ok(rows)
    }
}

/// Formats a field as a paragraph, because names and choices are too long for columns.
fn paragraph(row: &FieldRow) -> String {
    let mut head = format!("{}: {}", row.member, row.value);
    if let Some(default) = row.shown_default() {
        head.push_str(&format!(", default {}", output::cell(default)));
    }
    let mut paragraph = format!("\n{}", wrap(&head, INDENT));
    if !row.description.is_empty() {
        let description = wrap(&row.description, INDENT);
        paragraph.push_str(&format!("\n{INDENT}{description}"));
    }
    paragraph
}

/// Word-wraps `text`, indenting every line but the first.
fn wrap(text: &str, indent: &str) -> String {
    let mut wrapped = String::new();
    let mut column = indent.len();
    for word in text.split_whitespace() {
        let width = word.chars().count();
        if !wrapped.is_empty() && column + 1 + width > WIDTH {
            wrapped.push_str(&format!("\n{indent}"));
            column = indent.len();
        } else if !wrapped.is_empty() {
            wrapped.push(' ');
            column += 1;
        }
        wrapped.push_str(word);
        column += width;
    }
    wrapped
}

fn kinds() -> Vec<Value> {
    let row = |name: &str, kind: &str, schema: Value| {
        let description = description(&schema);
        json!({ "name": name, "kind": kind, "description": description })
    };
    let policies = POLICIES.iter().map(|policy| {
        let kind = if matches!(
            policy.declaration().api_types,
            ApiTypes::Kafka | ApiTypes::KafkaAndMessage
        ) {
            "policy for Kafka"
        } else {
            "policy"
        };
        row(policy.name(), kind, policy.schema())
    });
    let securities = SECURITY_KINDS.iter();
    let securities = securities.map(|kind| row(kind.name, "plan security", (kind.schema)()));
    policies.chain(securities).collect()
}

/// The keywords of a JSON Schema that are shown.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Keywords<'a> {
    description: &'a str,
    #[serde(borrow)]
    required: Vec<&'a str>,
    r#enum: Vec<Value>,
    r#const: Option<Value>,
    r#type: Value,
}

impl<'a> Keywords<'a> {
    /// A boolean schema has none.
    fn of(schema: &'a Value) -> Self {
        Self::deserialize(schema).unwrap_or_default()
    }
}

/// Collects the fields of an object, each followed by its nested fields.
fn collect_fields(root: &Value, schema: &Value, path: &str, rows: &mut Vec<FieldRow>) {
    let object = resolved(root, schema);
    let required = Keywords::of(object).required;
    let all = object["properties"].as_object();
    for (name, field) in all.into_iter().flatten() {
        let field_path = format!("{path}{name}");
        let is_required = required.contains(&name.as_str());
        let suffix = if is_required { " (required)" } else { "" };
        let inner = resolved(root, field);
        rows.push(FieldRow {
            member: field_path.clone(),
            value: format!("{}{suffix}", values(root, field)),
            default: Some(json!(field.get("default").or(inner.get("default")))),
            v2_default: Marks::of(field).written_default().clone(),
            description: description(field),
        });
        if field_path.matches('.').count() < DEPTH_MAX - 1 {
            collect_fields(root, inner, &format!("{field_path}."), rows);
            collect_fields(root, &inner["items"], &format!("{field_path}[]."), rows);
        }
    }
}

/// Describes the allowed types or enum values of a schema.
fn values(root: &Value, schema: &Value) -> String {
    let schema = resolved(root, schema);
    let choices = alternatives(schema).map(|one| resolved(root, one));
    let mut values = Vec::new();
    for one in std::iter::once(schema).chain(choices) {
        let keywords = Keywords::of(one);
        let mut words = keywords.r#enum;
        words.extend(keywords.r#const);
        if words.is_empty() {
            words = match keywords.r#type {
                Value::Array(kinds) => kinds,
                kind => vec![kind],
            };
        }
        for word in words {
            if let Value::String(word) = word
                && word != "null"
                && !values.contains(&word)
            {
                values.push(word);
            }
        }
    }
    match values.as_slice() {
        [] => "any".to_owned(),
        values => values.join(" | "),
    }
}

fn alternatives(schema: &Value) -> impl Iterator<Item = &Value> {
    let lists = ["anyOf", "oneOf"].into_iter();
    lists.flat_map(move |list| schema[list].as_array().into_iter().flatten())
}

/// The first paragraph in one line, when the field applies, and where its default does not; `-o json` has all of it.
fn description(schema: &Value) -> String {
    let text = Keywords::of(schema).description;
    let paragraph = text.split("\n\n").next().unwrap_or_default();
    let marks = Marks::of(schema);
    let others = marks.v2_unless.iter().flatten();
    let conditions: Vec<_> = others.map(|other| Applies::Unless(other, &[])).collect();
    let mut sentences = vec![paragraph.replace('\n', " ")];
    sentences.extend(describe_applies(schema));
    if !marks.written_default().is_null() {
        let is_safe = !marks.safe_default.is_null();
        sentences.extend(describe_default(&conditions, marks.default, is_safe));
    }
    for other in marks.safe_unless.iter().flatten() {
        sentences.push(format!(
            "In Gravitee's formats the default does not apply with `{other}`."
        ));
    }
    sentences.join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_nested_fields() {
        let schema = json!({
            "required": ["rate"],
            "properties": {
                "mode": {"anyOf": [{"$ref": "#/$defs/Mode"}, {"type": "null"}], "description": "How it\ncounts.\n\nMore."},
                "rate": {"$ref": "#/$defs/Rate"},
                "rules": {"type": "array", "items": {"$ref": "#/$defs/Rate"}},
                "size": {"type": "string", "default": "all"},
            },
            "$defs": {
                "Mode": {"oneOf": [{"const": "lease"}, {"const": "exact"}]},
                "Rate": {"type": "object", "properties": {"limit": {"type": ["integer", "null"]}}},
            },
        });
        let mut rows = Vec::new();
        collect_fields(&schema, &schema, "", &mut rows);
        let text = |row: &FieldRow| {
            let default = row.default.as_ref().and_then(Value::as_str).unwrap_or("");
            format!(
                "{}: {}, {default}, {}",
                row.member, row.value, row.description
            )
        };
        let rows: Vec<String> = rows.iter().map(text).collect();
        assert_eq!(
            rows,
            [
                "mode: lease | exact, , How it counts.",
                "rate: object (required), , ",
                "rate.limit: integer, , ",
                "rules: array, , ",
                "rules[].limit: integer, , ",
                "size: string, all, ",
            ]
        );
    }

    #[test]
    fn states_where_the_default_does_not_apply() {
        let field =
            json!({"description": "A mode.", "x-v2-default": "local", "x-v2-unless": ["other"]});
        assert_eq!(
            description(&field),
            "A mode. The default does not apply with `other`. Where it does not apply, and in Gravitee's formats, the field stays unset."
        );
    }

    #[test]
    fn fields_fit_terminal() {
        let choices = ["RSA_RS256"; 12].join(" | ");
        let row = FieldRow {
            member: "signature".to_owned(),
            value: choices,
            default: Some(json!("RSA_RS256")),
            v2_default: Value::Null,
            description: "Algorithm of the signature.".to_owned(),
        };
        let text = paragraph(&row);
        assert!(
            text.starts_with("\nsignature: RSA_RS256 | RSA_RS256"),
            "{text}"
        );
        assert!(text.lines().all(|line| line.len() <= WIDTH), "{text}");
        assert!(text.lines().skip(2).all(|line| line.starts_with(INDENT)));
        assert!(
            text.ends_with("\n    Algorithm of the signature."),
            "{text}"
        );
        let long = "a".repeat(WIDTH);
        let bare = FieldRow {
            member: long.clone(),
            value: "object".to_owned(),
            default: Some(Value::Null),
            v2_default: Value::Null,
            description: String::new(),
        };
        assert_eq!(paragraph(&bare), format!("\n{long}:\n    object"));
    }

    #[test]
    fn every_policy_and_security_is_documented() {
        for kind in kinds() {
            let name = kind["name"].as_str().unwrap();
            let schema = match find(name) {
                Some(policy) => policy.schema(),
                None => (find_security(name).unwrap().schema)(),
            };
            let mut rows = Vec::new();
            collect_fields(&schema, &schema, "", &mut rows);
            let has_members = schema["properties"]
                .as_object()
                .is_some_and(|all| !all.is_empty());
            assert_eq!(has_members, !rows.is_empty(), "{name}");
        }
    }
}
