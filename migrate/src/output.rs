//! What translation produces: the items to write, and what the operator should know about them.

use serde::Serialize;
use tidegate_migration_item::{Item, ItemKey};

/// How much attention a finding needs. An object without findings moves unchanged.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Severity {
    /// The object moves, but behaves differently.
    Differs,
    /// The object, or a part of it, stays closed until the operator acts.
    NeedsWork,
}

/// One way in which an object does not move unchanged.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Finding {
    /// The object. A report has it in the finding's entry.
    #[serde(skip)]
    pub key: ItemKey,
    /// How much attention it needs.
    pub severity: Severity,
    /// The kind of finding, in kebab case. Reports group by it.
    pub code: String,
    /// The field, or empty for the whole object.
    pub path: String,
    /// The cause and the remedy. It contains no secret.
    pub message: String,
}

impl Finding {
    /// Creates a finding.
    pub fn new(
        key: &ItemKey,
        severity: Severity,
        code: &str,
        path: &str,
        message: impl Into<String>,
    ) -> Self {
        Self {
            key: key.clone(),
            severity,
            code: code.to_owned(),
            path: path.to_owned(),
            message: message.into(),
        }
    }
}

/// The result of translation.
#[derive(Clone, Debug, Default)]
pub struct Output {
    /// The items to write.
    pub items: Vec<Item>,
    /// The findings of all objects.
    pub findings: Vec<Finding>,
    /// Whether the encryption secret has decrypted a property.
    pub is_secret_verified: bool,
}

impl Output {
    /// Reports that an object moves, but behaves differently.
    pub fn differs(&mut self, key: &ItemKey, code: &str, path: &str, message: impl Into<String>) {
        self.findings
            .push(Finding::new(key, Severity::Differs, code, path, message));
    }

    /// Reports that an object, or a part of it, stays closed until the operator acts.
    pub fn needs_work(
        &mut self,
        key: &ItemKey,
        code: &str,
        path: &str,
        message: impl Into<String>,
    ) {
        self.findings
            .push(Finding::new(key, Severity::NeedsWork, code, path, message));
    }
}
