//! The `managedBy` metadata, which names the manager that applies a definition from its own files,
//! such as a repository.

use serde_json::{Map, Value, json};

use crate::violation::Violation;

/// Field in which a canonical document keeps the `metadata` of a Tidegate manifest.
pub(crate) const METADATA: &str = "x-tidegate-metadata";
const MANAGER: &str = "managedBy";

/// Returns the manager of a canonical document, if any.
#[must_use]
pub fn managed_by(document: &Value) -> Option<&str> {
    declared_manager(document).filter(|manager| !manager.is_empty())
}

/// Records the manager of a canonical document that replaces `before`: `manager` if given, else the
/// one named in the document, else the previous one. An empty string in the document clears the
/// manager.
///
/// # Errors
/// Fails if the definition has a manager other than `manager` and the document does not change it.
pub fn set_manager(
    document: &mut Value,
    before: Option<&Value>,
    manager: &str,
) -> Result<(), Violation> {
    let current = declared_manager(document).or_else(|| before.and_then(managed_by));
    let current = current.unwrap_or_default().to_owned();
    if !manager.is_empty() && !current.is_empty() && current != manager {
        let expected = format!(
            "{manager}, or no manager: change `{MANAGER}` in its metadata before you take it over"
        );
        let path = format!("metadata.{MANAGER}");
        return Err(Violation::new(path, current, expected));
    }
    let manager = match manager {
        "" => current.as_str(),
        manager => manager,
    };
    if let Value::Object(fields) = document {
        write(fields, manager);
    }
    Ok(())
}

/// Removes the manager from a canonical document.
pub fn clear_manager(document: &mut Value) {
    if let Value::Object(fields) = document {
        write(fields, "");
    }
}

fn write(document: &mut Map<String, Value>, manager: &str) {
    if manager.is_empty() && !document.contains_key(METADATA) {
        return;
    }
    let metadata = document.entry(METADATA).or_insert_with(|| json!({}));
    let Value::Object(metadata) = metadata else {
        return;
    };
    if manager.is_empty() {
        metadata.shift_remove(MANAGER);
    } else {
        metadata.insert(MANAGER.to_owned(), json!(manager));
    }
    if metadata.is_empty() {
        document.shift_remove(METADATA);
    }
}

/// Returns the manager named in a document, even if empty.
fn declared_manager(document: &Value) -> Option<&str> {
    document.get(METADATA)?.get(MANAGER)?.as_str()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::{managed_by, set_manager};

    /// Returns the manager after `manager` applies a document naming `declared_manager` over one
    /// managed by `before`.
    fn outcome(
        declared_manager: Option<&str>,
        before: Option<&str>,
        manager: &str,
    ) -> Result<String, String> {
        let document = |manager: Option<&str>| match manager {
            None => json!({"name": "a"}),
            Some(manager) => json!({"name": "a", "x-tidegate-metadata": {"managedBy": manager}}),
        };
        let mut after = document(declared_manager);
        let managed = set_manager(&mut after, Some(&document(before)), manager);
        managed.map_err(|violation| violation.to_string())?;
        Ok(managed_by(&after).unwrap_or("nobody").to_owned())
    }

    #[test]
    fn a_manager_stays_until_a_document_names_another() {
        for (declared_manager, before, manager, expected) in [
            (None, None, "", "nobody"),
            (None, None, "shop", "shop"),
            (None, Some("shop"), "", "shop"),
            (None, Some("shop"), "shop", "shop"),
            (Some("shop"), None, "", "shop"),
            (Some("shop"), Some("bank"), "", "shop"),
            (Some("shop"), Some("bank"), "shop", "shop"),
            (Some(""), Some("bank"), "", "nobody"),
            (Some(""), Some("bank"), "shop", "shop"),
        ] {
            let found = outcome(declared_manager, before, manager);
            assert_eq!(
                found.as_deref(),
                Ok(expected),
                "{declared_manager:?} {before:?} {manager}"
            );
        }
    }

    #[test]
    fn rejects_implicit_takeover() {
        for (declared_manager, before) in [(None, Some("bank")), (Some("bank"), None)] {
            let error_text = outcome(declared_manager, before, "shop").unwrap_err();
            assert!(
                error_text.contains("metadata.managedBy: bank"),
                "{error_text}"
            );
        }
    }

    #[test]
    fn keeps_other_metadata_and_drops_empty() {
        let mut document = json!({"x-tidegate-metadata": {"team": "blue", "managedBy": "shop"}});
        set_manager(&mut document, None, "shop").unwrap();
        assert_eq!(document["x-tidegate-metadata"]["team"], "blue");
        let mut document = json!({"x-tidegate-metadata": {"managedBy": ""}});
        set_manager(&mut document, None, "").unwrap();
        assert_eq!(document, Value::Object(serde_json::Map::new()));
    }
}
