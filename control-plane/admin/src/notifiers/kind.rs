//! The hooks of the kind `Notifier`.

use serde_json::Value;
use tidegate_control_notify::outbox::{NOTIFIERS, read_notifier};
use tidegate_model::{
    Violation,
    document::PlainKind,
    notifier::{NOTIFIER, Notifier},
};
use tidegate_sealing::{SealingKey, is_sealed};
use tidegate_state::{Applications, Collection as _, DocumentRecord, StateReader};
use tidegate_webhook::{Credential, SigningSecret};

use crate::{
    AdminError, PreparedWrite, alerts, lookup,
    resource::{self, plain::PlainHooks},
};

/// Notifiers per environment. Every write that has an event reads all of them.
pub(super) const NOTIFIERS_MAX: usize = 256;

pub(crate) struct Notifiers;

impl PlainHooks for Notifiers {
    fn definition(&self) -> &'static PlainKind {
        &NOTIFIER
    }

    fn level(&self) -> u32 {
        NOTIFIERS.level
    }

    fn seal(&self, key: &SealingKey, id: &str, canonical: &mut Value) -> Result<(), AdminError> {
        let Some(field) = canonical.pointer_mut("/webhook/secret") else {
            return Ok(());
        };
        let (secret, credential) = (
            field.as_str().unwrap_or_default(),
            Credential::NotifierSecret(id),
        );
        let invalid = |expected: &str| AdminError::field("webhook.secret", expected);
        if is_sealed(secret) {
            let opened = credential.open(key, secret);
            return opened.map(drop).map_err(|_foreign| {
                invalid(
                    "the secret itself: this value was encrypted for another notifier or cluster",
                )
            });
        }
        secret
            .parse::<SigningSecret>()
            .map_err(|expected| invalid(&expected.to_string()))?;
        *field = credential.seal(key, secret)?.into();
        Ok(())
    }

    fn on_put(
        &self,
        state: &dyn StateReader,
        _decision: &mut PreparedWrite,
        environment: &str,
        before: Option<&DocumentRecord>,
        record: &DocumentRecord,
    ) -> Result<(), AdminError> {
        if before.is_none() {
            resource::check_count(state, environment, NOTIFIERS, NOTIFIERS_MAX)?;
        }
        // A misspelt name would silently select nothing.
        let notifier = read_notifier(record)?;
        for (index, name) in notifier.apis.iter().enumerate() {
            let found = lookup::api(state, environment, name).map(drop);
            found.map_err(|error| unknown(error, format!("apis[{index}]"), name))?;
        }
        for (index, name) in notifier.applications.iter().enumerate() {
            let found = resource::find(state, environment, Applications, name).map(drop);
            found.map_err(|error| unknown(error, format!("applications[{index}]"), name))?;
        }
        Ok(())
    }

    fn on_delete(
        &self,
        state: &dyn StateReader,
        _decision: &mut PreparedWrite,
        environment: &str,
        record: &DocumentRecord,
    ) -> Result<(), AdminError> {
        alerts::reject_named_notifier(state, environment, record)
    }
}

/// Returns the notifiers of an environment, each with its ID.
pub(crate) fn read_all(
    state: &dyn StateReader,
    environment: &str,
) -> Result<Vec<(String, Notifier)>, AdminError> {
    // Concurrent writes can exceed the limit by a few.
    let stored = NOTIFIERS.list(state, environment, None, 2 * NOTIFIERS_MAX)?;
    let read = |record: DocumentRecord| Ok((record.id.clone(), read_notifier(&record)?));
    stored
        .items
        .into_iter()
        .map(|one| read(one.value))
        .collect()
}

fn unknown(error: AdminError, path: String, name: &str) -> AdminError {
    match error {
        AdminError::NotFound { kind, .. } => Violation::new(
            path,
            format!("{name:?}"),
            format!("the ID or name of an {kind}"),
        )
        .into(),
        other => other,
    }
}
