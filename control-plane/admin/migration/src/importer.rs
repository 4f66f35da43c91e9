//! What the driver needs from each kind of object, and the transaction that it gives them.

use std::sync::Arc;

use prost::Message as _;
use serde_json::Value;
use tidegate_control_admin_apply::{apply, domains::RestrictedDomains};
use tidegate_control_admin_core::{
    AdminError, PreparedWrite, WriteCall, dry_run, registry::Registry,
};
use tidegate_control_credentials::keys::PropertyKeys;
use tidegate_control_rights::Principal;
use tidegate_migration_item::{Body, Item, ItemKey, Withdrawal};
use tidegate_proto::admin::v1::{ApplyRequest, ApplyResponse, ApplyResult, Notice, SourceDocument};
use tidegate_state::{EnvironmentId, Overlay, StateReader, query};

use crate::record::{Records, Source};

/// The label of the deployments that a migration makes.
const LABEL: &str = "migration";

/// Stores the objects of one kind. Each `id` is the object's ID here.
pub(crate) trait Importer: Send + Sync {
    /// Returns the ID under which the item is stored.
    fn local_id(&self, item: &Item) -> String;

    /// Returns what a person can edit, with sealed values opened, or `None` if there is no such object. It has no revisions,
    /// times or memberships. Also adds preconditions on what it has read.
    fn observe(&self, cx: &mut Context<'_>, id: &str) -> Result<Option<Value>, AdminError>;

    /// Returns the number of transactions in which an item is stored.
    fn steps(&self) -> u32 {
        1
    }

    /// Prepares one of those transactions. The object exists after the first.
    fn put(&self, cx: &mut Context<'_>, item: &Item, step: u32) -> Result<(), AdminError>;

    /// Takes away the access that `item` does not give, and changes nothing else.
    fn restrict(&self, cx: &mut Context<'_>, id: &str, item: &Item) -> Result<(), AdminError>;

    /// Takes away what a withdrawal names.
    fn withdraw(
        &self,
        cx: &mut Context<'_>,
        id: &str,
        _withdrawal: &Withdrawal,
    ) -> Result<(), AdminError> {
        self.close(cx, id)
    }

    /// Names the protections of `item` that the running version of the object lacks, or may lack.
    fn missing_protections(
        &self,
        _cx: &Context<'_>,
        _item: &Item,
    ) -> Result<Vec<String>, AdminError> {
        Ok(Vec::new())
    }

    /// Clears the fields whose changes reach an edited object too, and so conflict with no edit.
    fn clear_merged(&self, _body: &mut Body) {}

    /// Brings an edited object those changes that neither `restrict` nor `resume` brings.
    fn merge(&self, _cx: &mut Context<'_>, _item: &Item) -> Result<(), AdminError> {
        Ok(())
    }

    /// Makes an object active again, if it can be, and changes nothing else.
    fn resume(&self, _cx: &mut Context<'_>, _id: &str) -> Result<(), AdminError> {
        Ok(())
    }

    /// Takes away all access, in a way that a later `put` can undo.
    fn close(&self, cx: &mut Context<'_>, id: &str) -> Result<(), AdminError>;

    /// Takes away the access that depends on the later steps of a put, and keeps what the first has stored.
    fn stop(&self, cx: &mut Context<'_>, id: &str) -> Result<(), AdminError> {
        self.close(cx, id)
    }

    /// Deletes a closed object, or ends it for good.
    fn remove(&self, cx: &mut Context<'_>, id: &str) -> Result<(), AdminError>;
}

/// What a node needs to apply files.
#[derive(Clone)]
pub(crate) struct FileSettings {
    pub registry: Registry,
    pub keys: PropertyKeys,
    pub domains: Option<Arc<RestrictedDomains>>,
}

/// One transaction about one object.
pub(crate) struct Context<'a> {
    /// The state with all that has been merged.
    pub after: Overlay<&'a dyn StateReader>,
    pub write: PreparedWrite,
    pub principal: &'a Principal<'a>,
    pub files: &'a FileSettings,
    pub call: &'a WriteCall,
    pub environment: &'a EnvironmentId,
    pub source: &'a Source,
    pub key: &'a ItemKey,
    /// What the importer keeps between runs, at first null. It is stored in clear.
    pub memo: Value,
    /// Whether the object was edited here before this transaction.
    pub is_edited: bool,
    pub notices: Vec<Notice>,
    pub problems: Vec<Notice>,
}

impl Context<'_> {
    /// Adds a write that was prepared on `after`.
    pub(crate) fn merge(&mut self, more: PreparedWrite) -> Result<(), AdminError> {
        dry_run::merge(&mut self.after, &mut self.write, more)
    }

    /// Adds what `apply` would write for a manifest or an export. It starts no rollout, and allows breaking changes.
    pub(crate) fn apply(
        &mut self,
        document: &Value,
        deploy: bool,
    ) -> Result<ApplyResult, AdminError> {
        let request = ApplyRequest {
            documents: vec![SourceDocument {
                name: format!("{}.json", self.key.kind),
                content: document.to_string().into(),
            }],
            deploy,
            label: LABEL.to_owned(),
            adopt: true,
            skip_rollout: true,
            allow_breaking: true,
            ..ApplyRequest::default()
        };
        let (environment, key) = (
            self.environment.clone(),
            self.files.keys.key(self.environment)?,
        );
        let mut parsed = apply::parse(
            self.files.registry,
            environment,
            key,
            &request,
            self.call.seed(),
            query::feature_level(&self.after)?,
        )?;
        if let Some(domains) = &self.files.domains {
            parsed = parsed.restricted(domains)?;
        }
        let write = apply::prepare(&self.after, self.principal, &parsed)?;
        let response = ApplyResponse::decode(write.response.clone()).ok();
        self.merge(write)?;
        response
            .and_then(|response| response.results.into_iter().next())
            .ok_or_else(|| AdminError::Internal("a document has no result".to_owned()))
    }

    /// Returns the ID here of a migrated object that still exists.
    pub(crate) fn resolve(&self, key: &ItemKey) -> Result<Option<String>, AdminError> {
        let found = self.records().get(&self.after, key)?;
        Ok(found
            .filter(|stored| stored.object.is_some())
            .map(|stored| stored.record.local_id))
    }

    /// Reports that the object behaves differently than in Gravitee.
    pub(crate) fn differs(&mut self, code: &str, path: &str, message: impl Into<String>) {
        self.notices.push(notice(code, path, message));
    }

    /// Reports that a part of the object was left behind. The next run stores the object again.
    pub(crate) fn needs_work(&mut self, code: &str, path: &str, message: impl Into<String>) {
        self.problems.push(notice(code, path, message));
    }

    pub(crate) fn records(&self) -> Records<'_> {
        Records {
            source: self.source,
            environment: self.environment,
        }
    }
}

/// Returns a finding for the report.
pub(crate) fn notice(code: &str, path: &str, message: impl Into<String>) -> Notice {
    Notice {
        code: code.to_owned(),
        path: path.to_owned(),
        message: message.into(),
        ..Notice::default()
    }
}
