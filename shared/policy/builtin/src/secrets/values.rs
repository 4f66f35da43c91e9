//! Finds the secret values of a document: by the schema's marks, and by their names where it has none.

use std::borrow::Cow;

use serde_json::Value;
use tidegate_model::{Kind, SecretName, Violation, schema::Secrecy, validate::is_within};

use super::marks::Marks;

/// An error that has this much of the start of a secret quotes it.
const QUOTED_BYTES_MIN: usize = 8;

/// A string or a number that must not be shown.
pub struct SecretValue<'d> {
    /// The names and indexes that lead to it.
    pub path: Vec<String>,
    /// Never [`Secrecy::Public`].
    pub secrecy: Secrecy,
    /// The value, which is not empty.
    pub text: Cow<'d, str>,
}

impl SecretValue<'_> {
    /// Whether it is the secret itself, rather than an expression or a reference.
    #[must_use]
    pub fn is_literal(&self) -> bool {
        !self.text.contains("{#") && !self.text.starts_with("secret://")
    }

    fn dotted_path(&self) -> String {
        self.path
            .iter()
            .fold(String::new(), |path, name| match name.parse::<usize>() {
                Ok(index) => format!("{path}[{index}]"),
                Err(_) if path.is_empty() => name.clone(),
                Err(_) => format!("{path}.{name}"),
            })
    }
}

impl std::fmt::Debug for SecretValue<'_> {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str(&self.dotted_path())
    }
}

/// Lists the secret values of a document of this kind.
#[must_use]
pub fn secret_values(kind: Kind, document: &Value) -> Vec<SecretValue<'_>> {
    let mut finder = Finder::default();
    finder.visit(document, "", Marks::of(kind), Secrecy::Public);
    finder.found
}

/// Removes the secrets of a document from its violations.
pub fn redact_violations(kind: Kind, document: &Value, violations: &mut [Violation]) {
    if violations.is_empty() {
        return;
    }
    for secret in secret_values(kind, document)
        .iter()
        .filter(|secret| secret.is_literal())
    {
        let (path, start) = (
            secret.dotted_path(),
            &secret.text[..secret.text.floor_char_boundary(QUOTED_BYTES_MIN)],
        );
        for violation in violations
            .iter_mut()
            .filter(|violation| is_within(&path, &violation.path))
        {
            // Any other value describes the problem in words.
            if violation.value.starts_with(['"', '{', '['])
                || (path == violation.path && violation.value.contains(start))
            {
                "[redacted]".clone_into(&mut violation.value);
            }
        }
    }
}

#[derive(Default)]
struct Finder<'d> {
    path: Vec<String>,
    found: Vec<SecretValue<'d>>,
}

impl<'d> Finder<'d> {
    /// `name` says what `value` is, and `marked` is the strongest mark of its field and of those above it.
    fn visit(&mut self, value: &'d Value, name: &str, marks: Option<&Marks>, marked: Secrecy) {
        match value {
            Value::Array(items) => {
                for (index, item) in items.iter().enumerate() {
                    self.path.push(index.to_string());
                    self.visit(item, name, marks, marked);
                    self.path.pop();
                }
            }
            Value::Object(fields) => {
                for (field, inner) in fields {
                    let marks = marks.and_then(|marks| marks.field_of(value, field));
                    let mut secrecy =
                        marked.max(marks.map_or(Secrecy::Public, |marks| marks.secrecy));
                    let label = match field.as_str() {
                        // A header, an attribute or a property.
                        "value" => {
                            if value["encrypted"] == true || value["encryptable"] == true {
                                secrecy = Secrecy::Sensitive;
                            }
                            value["name"]
                                .as_str()
                                .or(value["key"].as_str())
                                .unwrap_or_default()
                        }
                        "content" | "key" if name.eq_ignore_ascii_case("keyStore") => "keyContent",
                        field => field,
                    };
                    self.path.push(field.clone());
                    self.visit(inner, label, marks, secrecy);
                    self.path.pop();
                }
            }
            Value::String(text) if !text.is_empty() => self.scalar(text.into(), name, marked),
            Value::Number(number) => self.scalar(number.to_string().into(), name, marked),
            _ => {}
        }
    }

    fn scalar(&mut self, text: Cow<'d, str>, name: &str, marked: Secrecy) {
        let secrecy = match marked {
            Secrecy::Public
                if !SecretName::Certain.matches(name) && !text.contains("PRIVATE KEY") =>
            {
                return;
            }
            // Many cookies are preferences.
            Secrecy::Public if name.to_ascii_lowercase().ends_with("cookie") => Secrecy::Sensitive,
            Secrecy::Public => Secrecy::Secret,
            marked => marked,
        };
        self.found.push(SecretValue {
            path: self.path.clone(),
            secrecy,
            text,
        });
    }
}
