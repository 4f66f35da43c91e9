//! Who manages a definition: those who apply it from files of their own, such as a repository. Its metadata names them.

use serde_json::{Map, Value, json};

use crate::violation::Violation;

/// Where a canonical document keeps what Tidegate's own manifests have in `metadata`.
pub(super) const METADATA: &str = "x-tidegate-metadata";
const MANAGER: &str = "managedBy";

/// Who manages a canonical document, if anybody does.
#[must_use]
pub fn managed_by(document: &Value) -> Option<&str> {
    named(document).filter(|manager| !manager.is_empty())
}

/// Notes who manages a canonical document that replaces `before`: `manager`, if one is given, else whom the document names,
/// else who did before. A document that names an empty text is nobody's from now on.
///
/// # Errors
/// When it is managed by somebody other than `manager`, and the document does not say that this changes.
pub fn manage(
    document: &mut Value,
    before: Option<&Value>,
    manager: &str,
) -> Result<(), Violation> {
    let so_far = named(document).or_else(|| before.and_then(managed_by));
    let so_far = so_far.unwrap_or_default().to_owned();
    if !manager.is_empty() && !so_far.is_empty() && so_far != manager {
        let expected = format!(
            "{manager}, or nobody: change `{MANAGER}` in its metadata before you take it over"
        );
        let path = format!("metadata.{MANAGER}");
        return Err(Violation::new(path, so_far, expected));
    }
    let manager = match manager {
        "" => so_far.as_str(),
        manager => manager,
    };
    if let Value::Object(members) = document {
        write(members, manager);
    }
    Ok(())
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

/// Whom a document names, be it an empty text.
fn named(document: &Value) -> Option<&str> {
    document.get(METADATA)?.get(MANAGER)?.as_str()
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, json};

    use super::{manage, managed_by};

    /// Who manages a document that names `named`, after `before` did and `manager` applies it.
    fn outcome(named: Option<&str>, before: Option<&str>, manager: &str) -> Result<String, String> {
        let document = |manager: Option<&str>| match manager {
            None => json!({"name": "a"}),
            Some(manager) => json!({"name": "a", "x-tidegate-metadata": {"managedBy": manager}}),
        };
        let mut after = document(named);
        let managed = manage(&mut after, Some(&document(before)), manager);
        managed.map_err(|violation| violation.to_string())?;
        Ok(managed_by(&after).unwrap_or("nobody").to_owned())
    }

    #[test]
    fn a_manager_stays_until_a_document_names_another() {
        for (named, before, manager, expected) in [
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
            let found = outcome(named, before, manager);
            assert_eq!(
                found.as_deref(),
                Ok(expected),
                "{named:?} {before:?} {manager}"
            );
        }
    }

    #[test]
    fn nobody_takes_over_what_another_manages_unasked() {
        for (named, before) in [(None, Some("bank")), (Some("bank"), None)] {
            let said = outcome(named, before, "shop").unwrap_err();
            assert!(said.contains("metadata.managedBy: bank"), "{said}");
        }
    }

    #[test]
    fn other_metadata_stays_and_nothing_is_left_without_any() {
        let mut document = json!({"x-tidegate-metadata": {"team": "blue", "managedBy": "shop"}});
        manage(&mut document, None, "shop").unwrap();
        assert_eq!(document["x-tidegate-metadata"]["team"], "blue");
        let mut document = json!({"x-tidegate-metadata": {"managedBy": ""}});
        manage(&mut document, None, "").unwrap();
        assert_eq!(document, Value::Object(serde_json::Map::new()));
    }
}
