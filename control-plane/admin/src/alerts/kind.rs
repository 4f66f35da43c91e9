//! The hooks of the kind `Alert`. A stored alert has the IDs of its API and its notifiers, so it survives renames.

use bytes::Bytes;
use serde_json::Value;
use tidegate_control_access::decode;
use tidegate_control_notify::outbox::{NOTIFIERS, read_notifier};
use tidegate_model::{
    Violation,
    alert::{ALERT, Alert},
    document::PlainKind,
};
use tidegate_state::{Collection as _, DocumentRecord, ResourceKind, StateReader, key, level};

use super::{ALERTS, read_alert, rights::may_read, stored::read_all};
use crate::{
    AdminError, PreparedWrite,
    lookup::{self, existing},
    notifiers::Notifiers,
    resource::{
        self, Request,
        plain::{Plain, PlainHooks, Viewer},
    },
};

/// Alerts per environment. The leader evaluates all of them every 10 seconds.
const ALERTS_MAX: usize = 500;
/// Alerts per API, so that one team does not use up those of the environment.
const API_ALERTS_MAX: usize = 20;

pub(crate) struct Alerts;

impl PlainHooks for Alerts {
    fn definition(&self) -> &'static PlainKind {
        &ALERT
    }

    fn level(&self) -> u32 {
        ALERTS.level
    }

    fn resolve(
        &self,
        Request {
            state,
            principal,
            environment,
            ..
        }: Request<'_>,
        before: Option<&Value>,
        document: &mut Value,
    ) -> Result<(), AdminError> {
        let read = |document: &Value| Alert::read(document).map_err(AdminError::Invalid);
        // Two teams may choose the same name. A diff would show the stored alert.
        if let Some(before) = before
            && !may_read(principal, environment, &read(before)?)?
        {
            let expected = "a name and an ID that no alert of another team has";
            return Err(Violation::new("name", &document["name"], expected).into());
        }
        let alert = read(document)?;
        let unknown = |path: String, name: &str, what: &str| {
            Violation::new(
                path,
                format!("{name:?}"),
                format!("the ID or name of {what}"),
            )
        };
        if let Some(name) = &alert.api {
            let found = existing(lookup::api(state, environment, name))?;
            let found = found.ok_or_else(|| unknown("api".to_owned(), name, "an API"))?;
            document["api"] = found.value.id.into();
        }
        for (index, name) in alert.notifiers.iter().enumerate() {
            let found = existing(resource::find(state, environment, Plain(&Notifiers), name))?;
            let found =
                found.ok_or_else(|| unknown(format!("notifiers[{index}]"), name, "a notifier"))?;
            if !read_notifier(&found.value)?.covers(document["api"].as_str()) {
                let what = "a notifier of the environment, or of the alert's own API";
                return Err(unknown(format!("notifiers[{index}]"), name, what).into());
            }
            document["notifiers"][index] = found.value.id.into();
        }
        Ok(())
    }

    fn owners(&self, environment: &str, document: &Value) -> Vec<Bytes> {
        let api = document["api"].as_str();
        Vec::from_iter(api.map(|id| key::resource(ResourceKind::Api, environment, id)))
    }

    /// Shows the API and the notifiers by their current names.
    fn view(
        &self,
        Viewer {
            state,
            principal,
            environment,
            ..
        }: Viewer<'_>,
        record: &DocumentRecord,
    ) -> Result<Option<String>, AdminError> {
        let alert = read_alert(record)?;
        if !may_read(principal, environment, &alert)? {
            return Ok(None);
        }
        let mut document: Value = decode(record)?;
        if let Some(id) = &alert.api {
            document["api"] = lookup::api(state, environment, id)?.value.name.into();
        }
        for (index, id) in alert.notifiers.iter().enumerate() {
            if let Some(notifier) = NOTIFIERS.get(state, environment, id)? {
                document["notifiers"][index] = notifier.value.name.into();
            }
        }
        Ok(Some(document.to_string()))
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
            resource::check_count(state, environment, ALERTS, ALERTS_MAX)?;
        }
        let alert = read_alert(record)?;
        if alert.region.is_some() || alert.repeat_every.is_some() {
            resource::check_level(
                state,
                "an alert with a region or a repetition",
                level::MONITORING,
            )?;
        }
        if alert.condition.is_about_webhooks() {
            resource::check_level(state, "an alert on webhooks", level::MONITORING)?;
        }
        let is_new_to_api = before.is_none_or(|before| before.owners != record.owners);
        if let Some(api) = record.owners.first().filter(|_| is_new_to_api) {
            let others = ALERTS.owned_by(state, environment, api, None, API_ALERTS_MAX)?;
            if others.items.len() >= API_ALERTS_MAX {
                let message = format!("an API has at most {API_ALERTS_MAX} alerts");
                return Err(AdminError::precondition("LIMIT", message));
            }
        }
        Ok(())
    }
}

/// Rejects the deletion of a notifier that an alert names, which would then fire unnoticed. An alert that is written
/// concurrently keeps the ID, and skips it.
pub(crate) fn reject_named_notifier(
    state: &dyn StateReader,
    environment: &str,
    notifier: &DocumentRecord,
) -> Result<(), AdminError> {
    let alerts = read_all(state, environment)?;
    let naming = alerts
        .iter()
        .find(|stored| stored.alert.notifiers.contains(&notifier.id));
    naming.map_or(Ok(()), |stored| {
        let message = format!(
            "the alert {:?} names the notifier {:?}; change the alert first",
            stored.name, notifier.name
        );
        Err(AdminError::precondition("NOTIFIER_IN_USE", message))
    })
}
