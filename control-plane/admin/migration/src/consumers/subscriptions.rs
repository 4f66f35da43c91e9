//! Stores subscriptions. The memo lists the keys that came from Gravitee.

use serde::Deserialize as _;
use serde_json::{Value, json};
use tidegate_control_admin_core::{AdminError, lookup};
use tidegate_control_admin_subscriptions::subscriptions::import::{
    Import, ImportedKeys, LeftBehind, editable_fields, resume, withdraw,
};
use tidegate_migration_item::{Body, Item, SubscriptionBody, SubscriptionState, Withdrawal};
use tidegate_model::ErrorCode;
use tidegate_state::{ResourceKind, SubscriptionId, query};

use crate::importer::{Context, Importer};

/// The importer of subscriptions.
pub(crate) struct Subscriptions;

impl Importer for Subscriptions {
    fn local_id(&self, item: &Item) -> String {
        item.key.id.clone()
    }

    fn observe(&self, cx: &mut Context<'_>, id: &str) -> Result<Option<Value>, AdminError> {
        let stored =
            query::subscription(&cx.after, cx.environment, &SubscriptionId::unchecked(id))?;
        let revision = stored.as_ref().map_or(0, |stored| stored.revision);
        cx.write
            .require_revision(ResourceKind::Subscription, cx.environment, id, revision);
        stored
            .map(|stored| editable_fields(&cx.files.keys, cx.environment, &stored.value))
            .transpose()
    }

    fn put(&self, cx: &mut Context<'_>, item: &Item, _step: u32) -> Result<(), AdminError> {
        let mut keys = ImportedKeys::deserialize(&cx.memo).unwrap_or_default();
        let (write, left_behind) = import(cx, item)?
            .put(&cx.files.keys, &mut keys)
            .map_err(explain_missing_plan)?;
        cx.memo = json!(keys);
        for part in left_behind {
            report(cx, part);
        }
        cx.merge(write)
    }

    fn restrict(&self, cx: &mut Context<'_>, id: &str, item: &Item) -> Result<(), AdminError> {
        let keys = ImportedKeys::deserialize(&cx.memo).unwrap_or_default();
        let write = import(cx, item)?.restrict(&keys)?;
        let before = unrevoked_keys(cx, id)?;
        cx.merge(write)?;
        let after = unrevoked_keys(cx, id)?;
        for key in before.iter().filter(|key| !after.contains(key)) {
            cx.differs(
                "subscription-state",
                "keys",
                format!("this run has withdrawn key {key}, as Gravitee has"),
            );
        }
        Ok(())
    }

    fn withdraw(
        &self,
        cx: &mut Context<'_>,
        id: &str,
        withdrawal: &Withdrawal,
    ) -> Result<(), AdminError> {
        let &Withdrawal::Subscription { state, ending_ms } = withdrawal else {
            return self.close(cx, id);
        };
        let body = SubscriptionBody {
            state,
            ending_ms,
            ..SubscriptionBody::default()
        };
        let import = Import {
            state: &cx.after,
            environment: cx.environment,
            id,
            body: &body,
        };
        // The keys are unknown, so none counts as gone.
        let write = import.restrict(&ImportedKeys::new())?;
        cx.merge(write)
    }

    fn clear_merged(&self, body: &mut Body) {
        if let Body::Subscription(body) = body {
            body.state = SubscriptionState::default();
            for key in &mut body.keys {
                key.revoked_ms = None;
            }
        }
    }

    fn resume(&self, cx: &mut Context<'_>, id: &str) -> Result<(), AdminError> {
        let write = resume(&cx.after, cx.environment, id)?;
        cx.merge(write)
    }

    fn close(&self, cx: &mut Context<'_>, id: &str) -> Result<(), AdminError> {
        let write = withdraw(&cx.after, cx.environment, id, SubscriptionState::Paused)?;
        cx.merge(write)
    }

    fn remove(&self, cx: &mut Context<'_>, id: &str) -> Result<(), AdminError> {
        let write = withdraw(&cx.after, cx.environment, id, SubscriptionState::Closed)?;
        cx.merge(write)
    }
}

fn unrevoked_keys(cx: &Context<'_>, id: &str) -> Result<Vec<String>, AdminError> {
    let keys = lookup::subscription(&cx.after, cx.environment, id)?
        .value
        .keys;
    Ok(keys
        .into_iter()
        .filter(|key| key.revoked_ms.is_none())
        .map(|key| key.id)
        .collect())
}

fn explain_missing_plan(error: AdminError) -> AdminError {
    match error {
        AdminError::NotFound {
            kind: "plan", name, ..
        } => {
            let message = format!(
                "its plan {name} has not moved, because its API was edited here or needs work: see to that API, and run again"
            );
            AdminError::precondition(ErrorCode::NotFound, message)
        }
        other => other,
    }
}

fn import<'a>(cx: &'a Context<'_>, item: &'a Item) -> Result<Import<'a>, AdminError> {
    let Body::Subscription(body) = &item.body else {
        return Err(AdminError::field("item.body", "a subscription"));
    };
    Ok(Import {
        state: &cx.after,
        environment: cx.environment,
        id: &item.key.id,
        body,
    })
}

fn report(cx: &mut Context<'_>, part: LeftBehind) {
    let remedy = "replace and revoke it in Gravitee";
    match part {
        LeftBehind::Subscription => cx.needs_work("subscription-stays-closed", "status", "the subscription is closed or rejected in Tidegate, which is final; close it in Gravitee, and subscribe again"),
        LeftBehind::RevokedKey(id) => cx.needs_work("key-stays-revoked", "keys", format!("key {id} is revoked here, which is final; {remedy}")),
        LeftBehind::TakenKey(id) => cx.needs_work("key-taken", "keys", format!("key {id} is left out, because another subscription has it; {remedy}")),
    }
}
