//! Finds the secret values of a document: by the schema's marks, and by their names where it has none.

use serde_json::Value;
use tidegate_model::{
    Kind, SecretName, Violation, lenient::Lenient as _, lenient_structs, schema::Secrecy,
    validate::is_within, without_query_values,
};

use super::marks::Marks;

/// An error that has this much of the start of a secret quotes it.
const QUOTED_BYTES_MIN: usize = 8;
/// Longer names are cut in paths, which readers copy.
const NAME_BYTES_MAX: usize = 200;

/// A string or a number that must not be shown.
pub struct SecretValue<'d> {
    /// The names and indexes that lead to it.
    pub path: &'d [String],
    /// The same, as violations write it.
    pub dotted_path: &'d str,
    /// The value in the document.
    pub value: &'d Value,
    /// Never [`Secrecy::Public`].
    pub secrecy: Secrecy,
    /// Its text, which is not empty.
    pub text: &'d str,
}

impl SecretValue<'_> {
    /// Whether it is the secret itself, rather than an expression or a reference.
    #[must_use]
    pub fn is_literal(&self) -> bool {
        is_literal(self.text)
    }
}

/// Returns whether a text stands for itself, and is no expression or reference.
#[must_use]
pub fn is_literal(text: &str) -> bool {
    !text.contains("{#") && !text.starts_with("secret://")
}

impl std::fmt::Debug for SecretValue<'_> {
    fn fmt(&self, formatter: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        formatter.write_str(self.dotted_path)
    }
}

/// Calls `visitor` with each secret value of a document of this kind.
pub fn visit_secrets(kind: Kind, document: &Value, visitor: &mut dyn FnMut(&SecretValue<'_>)) {
    let mut finder = Finder {
        path: Vec::new(),
        dotted_path: String::new(),
        visitor,
    };
    finder.visit(
        document,
        Context {
            marks: Marks::of(kind),
            ..Context::default()
        },
    );
}

/// Removes the secrets of a document from its violations.
pub fn redact_violations(kind: Kind, document: &Value, violations: &mut [Violation]) {
    if violations.is_empty() {
        return;
    }
    for violation in violations.iter_mut() {
        mask_user_info(&mut violation.value);
        violation.value = without_query_values(&violation.value);
    }
    visit_secrets(kind, document, &mut |secret| {
        if !secret.is_literal() {
            return;
        }
        let (path, start) = (
            secret.dotted_path,
            &secret.text[..secret.text.floor_char_boundary(QUOTED_BYTES_MIN)],
        );
        for violation in violations
            .iter_mut()
            .filter(|violation| is_within(path, &violation.path))
        {
            // Any other value describes the problem in words.
            if violation.value.starts_with(['"', '{', '['])
                || (path == violation.path && violation.value.contains(start))
            {
                "[redacted]".clone_into(&mut violation.value);
            }
        }
    });
}

/// Masks the user and the password of the first URL in a text.
pub fn mask_user_info(text: &mut String) {
    let Some((scheme, rest)) = text.split_once("://") else {
        return;
    };
    let authority = rest.split(['/', '?', '#', ' ']).next().unwrap_or_default();
    if let Some(at) = authority.rfind('@') {
        *text = format!("{scheme}://********{}", &rest[at..]);
    }
}

lenient_structs! {
    /// The fields beside the `value` of a header, an attribute or a property.
    #[derive(Clone, Copy)]
    struct Entry<'a> {
        name: Option<&'a str> = "name",
        key: &'a str = "key",
        encrypted: bool = "encrypted",
        encryptable: bool = "encryptable",
    }
}

/// What is known of the field that holds a value.
#[derive(Clone, Copy, Default)]
struct Context {
    marks: Option<&'static Marks>,
    /// The strongest mark of the field and of those above it.
    marked: Secrecy,
    /// What its name suggests.
    named: Secrecy,
    is_key_store: bool,
    is_encrypted: bool,
}

impl Context {
    fn of_field(self, object: &Value, name: &str) -> Self {
        let marks = self.marks.and_then(|marks| marks.field_of(object, name));
        let entry = (name == "value").then(|| Entry::of(object));
        let label = entry.map_or(name, |entry| entry.name.unwrap_or(entry.key));
        let own = match name {
            "content" | "key" if self.is_key_store => Secrecy::Secret,
            _ => marks.map_or(Secrecy::Public, |marks| marks.secrecy),
        };
        Self {
            marks,
            marked: self.marked.max(own),
            named: if !SecretName::Certain.matches(label) {
                Secrecy::Public
            } else if label.to_ascii_lowercase().ends_with("cookie") {
                // Many cookies are preferences.
                Secrecy::Sensitive
            } else {
                Secrecy::Secret
            },
            is_key_store: name.eq_ignore_ascii_case("keyStore"),
            is_encrypted: entry.is_some_and(|entry| entry.encrypted || entry.encryptable),
        }
    }

    fn secrecy(self, text: &str) -> Secrecy {
        // As in `Access-Control-Allow-Credentials` and `X-Password-Reset-Url`.
        let is_setting = matches!(text, "true" | "false")
            || text.starts_with("http://")
            || text.starts_with("https://");
        // Text in place of an object is probably what belongs inside it.
        let mut inside = self.marks.into_iter().flat_map(|marks| &marks.fields);
        let replaces_secret = inside.any(|(_, field)| field.secrecy == Secrecy::Secret);
        match self.marked {
            _ if self.is_encrypted => Secrecy::Sensitive,
            _ if text.contains("PRIVATE KEY") => Secrecy::Secret,
            Secrecy::Public if replaces_secret => self.named.max(Secrecy::Sensitive),
            Secrecy::Public if is_setting => self.named.min(Secrecy::Sensitive),
            Secrecy::Public => self.named,
            marked => marked,
        }
    }
}

struct Finder<'v> {
    path: Vec<String>,
    dotted_path: String,
    visitor: &'v mut dyn FnMut(&SecretValue<'_>),
}

impl Finder<'_> {
    fn visit(&mut self, value: &Value, context: Context) {
        match value {
            Value::Array(items) => {
                for (index, item) in items.iter().enumerate() {
                    self.enter(["[", &index.to_string(), "]"], item, context);
                }
            }
            Value::Object(fields) => {
                let dot = if self.path.is_empty() { "" } else { "." };
                for (name, field) in fields {
                    let short = &name[..name.floor_char_boundary(NAME_BYTES_MAX)];
                    self.enter([dot, short, ""], field, context.of_field(value, name));
                }
            }
            Value::String(text) if !text.is_empty() => self.scalar(value, text, context),
            Value::Number(number) => self.scalar(value, &number.to_string(), context),
            _ => {}
        }
    }

    /// `segment` is a name or an index between its punctuation.
    fn enter(&mut self, segment: [&str; 3], value: &Value, context: Context) {
        let length = self.dotted_path.len();
        self.dotted_path.extend(segment);
        self.path.push(segment[1].to_owned());
        self.visit(value, context);
        self.path.pop();
        self.dotted_path.truncate(length);
    }

    fn scalar(&mut self, value: &Value, text: &str, context: Context) {
        let secrecy = context.secrecy(text);
        if secrecy != Secrecy::Public {
            (self.visitor)(&SecretValue {
                path: &self.path,
                dotted_path: &self.dotted_path,
                value,
                secrecy,
                text,
            });
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn the_value_decides_where_the_mark_or_the_name_is_unsure() {
        let key = "-----BEGIN PRIVATE KEY-----";
        let step = |content: &str| json!({"flows": [{"request": [{"policy": "policy-generate-jwt", "configuration": {"content": content}}]}]});
        for (document, expected) in [
            (step(key), Secrecy::Secret),
            (step("/keys/a.pem"), Secrecy::Sensitive),
            (
                json!({"key": "a", "value": key, "encryptable": true}),
                Secrecy::Sensitive,
            ),
            (
                json!({"name": "Access-Control-Allow-Credentials", "value": "true"}),
                Secrecy::Sensitive,
            ),
            (
                json!({"x".repeat(100_000): {"password": 1}}),
                Secrecy::Secret,
            ),
        ] {
            let mut found = Vec::new();
            visit_secrets(Kind::Api, &document, &mut |secret| {
                assert!(secret.path[0].len() <= NAME_BYTES_MAX);
                found.push(secret.secrecy);
            });
            assert_eq!(found, [expected]);
        }
    }

    #[test]
    fn an_error_shows_no_misplaced_credential() {
        let endpoint = serde_json::json!({"type": "llm-proxy", "configuration": {"authentication": "Bearer hush"}});
        let document = serde_json::json!({"endpointGroups": [{"endpoints": [endpoint]}]});
        let mut violations = [
            Violation::new(
                "endpointGroups[0].endpoints[0].configuration.authentication",
                "\"Bearer hush\"",
                "an object",
            ),
            Violation::new("target", "\"http://user:hush@b?x\"", "a URL"),
        ];
        redact_violations(Kind::Api, &document, &mut violations);
        assert!(
            !format!("{violations:?}").contains("hush"),
            "{violations:?}"
        );
    }
}
