//! Keeps a reader from testing guesses of a secret. Encryption is deterministic, so a diff would confirm the right one.

use serde_json::Value;
use tidegate_model::{Kind, Notice, NoticeCode};
use tidegate_sealing::is_sealed;

use crate::masks::ignore_secrets;

/// Whether the secrets that a document has in plain text are compared with the stored ones.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SealedValues {
    Compared,
    /// Only for a document that is never stored.
    Hidden,
}

impl SealedValues {
    /// If they are hidden, replaces each value that was encrypted from `written` with the `stored` one, or with a placeholder.
    pub fn apply(
        self,
        sealed: &mut Value,
        written: &Value,
        stored: Option<&Value>,
    ) -> Option<Notice> {
        (self == Self::Hidden && hide(sealed, Some(written), stored) > 0).then(not_compared)
    }

    /// Like [`Self::apply`], for the secrets that are stored in plain text.
    pub fn apply_to_plain_text(
        self,
        kind: Kind,
        document: &mut Value,
        stored: Option<&Value>,
    ) -> Option<Notice> {
        (self == Self::Hidden && ignore_secrets(kind, document, stored)).then(not_compared)
    }
}

fn not_compared() -> Notice {
    let message = "secrets in plain text are not compared with the stored ones";
    Notice::new(NoticeCode::SecretsNotCompared, "", message)
}

/// Returns the number of replaced values.
fn hide(value: &mut Value, written: Option<&Value>, stored: Option<&Value>) -> usize {
    match value {
        Value::String(text)
            if is_sealed(text) && written.and_then(Value::as_str) != Some(text.as_str()) =>
        {
            *text = match stored
                .and_then(Value::as_str)
                .filter(|stored| is_sealed(stored))
            {
                Some(stored) => stored.to_owned(),
                None => format!("{}:hidden", text.rsplit_once(':').unwrap_or_default().0),
            };
            1
        }
        Value::Array(items) => items
            .iter_mut()
            .enumerate()
            .map(|(index, item)| {
                hide(
                    item,
                    written.and_then(|written| written.get(index)),
                    stored.and_then(|stored| stored.get(index)),
                )
            })
            .sum(),
        Value::Object(fields) => fields
            .iter_mut()
            .map(|(name, field)| {
                hide(
                    field,
                    written.and_then(|written| written.get(name)),
                    stored.and_then(|stored| stored.get(name)),
                )
            })
            .sum(),
        _ => 0,
    }
}
