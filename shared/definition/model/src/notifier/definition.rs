//! The `Notifier` resource.

use serde_json::Value;

use super::webhook::notifier_webhook;
use super::{Event, EventType, Named, Webhook};
use crate::schema::{
    Shape::{self, List, Text},
    TEXTS, flag, object, one_of,
};
use crate::{
    Kind, Violation,
    document::PlainKind,
    limits,
    read::{JsonCursor, Label as _, ViolationCollector},
};

const FILTER_ITEMS_MAX: usize = 500;
const EVENT: Shape = one_of::<EventType>();
const RECIPIENTS_MAX: usize = 50;
/// RFC 5321 §4.5.3.1.3, without the brackets.
const ADDRESS_CHARS_MAX: usize = 254;

/// The names and the validation of the kind.
pub const NOTIFIER: PlainKind = PlainKind {
    kind: Kind::Notifier,
    validate: |spec| {
        let collector = ViolationCollector::default();
        let at = JsonCursor::root(spec, &collector);
        at.reject_undeclared(notifier::SHAPE);
        Notifier::read_at(&at);
        collector.finish(()).err().unwrap_or_default()
    },
};

/// Selects events, and names where they are sent. An empty list selects all.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Notifier {
    /// The API that it belongs to, and whose events alone it gets: ID or name, and the ID once it is stored.
    pub api: Option<String>,
    /// The types of events. A broadcast is selected only if its type is listed.
    pub events: Vec<EventType>,
    /// The APIs, by ID or name.
    pub apis: Vec<String>,
    /// The applications, by ID or name.
    pub applications: Vec<String>,
    /// Whether it selects no event, and so reports only the alerts that name it.
    pub only_when_named: bool,
    /// Whether it sends nothing.
    pub is_suspended: bool,
    /// Where the events go.
    pub channel: Channel,
}

/// Where a notifier sends its events.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Channel {
    /// To these e-mail addresses.
    Email(Vec<String>),
    /// To a URL.
    Webhook(Box<Webhook>),
}

impl Notifier {
    /// Reads a canonical document.
    ///
    /// # Errors
    /// Lists every violation.
    pub fn read(document: &Value) -> Result<Self, Vec<Violation>> {
        let collector = ViolationCollector::default();
        let notifier = Self::read_at(&JsonCursor::root(document, &collector));
        collector.finish(notifier)?.ok_or_else(Vec::new)
    }

    fn read_at(at: &JsonCursor<'_>) -> Option<Self> {
        let event = |item: JsonCursor<'_>| {
            let event = item.value().as_str().and_then(EventType::from_label);
            if event.is_none() {
                item.fail(EventType::names());
            }
            event
        };
        let only_when_named = at.is_set(notifier::onlyWhenNamed);
        for list in ["events", "apis", "applications"].map(|name| at.field(name)) {
            let has_items = |list: &JsonCursor<'_>| list.value().get(0).is_some();
            if let Some(list) = list.filter(|list| only_when_named && has_items(list)) {
                list.fail("no list: with onlyWhenNamed the notifier selects no event");
            }
        }
        let api = at.text("api", limits::NAME);
        if let Some(apis) = at
            .field("apis")
            .filter(|apis| api.is_some() && apis.value().get(0).is_some())
        {
            apis.fail("api or apis, not both");
        }
        Some(Self {
            api,
            only_when_named,
            is_suspended: at.is_set(notifier::suspended),
            events: at
                .list("events", FILTER_ITEMS_MAX)
                .into_iter()
                .filter_map(event)
                .collect(),
            apis: at.texts("apis", FILTER_ITEMS_MAX, limits::NAME),
            applications: at.texts("applications", FILTER_ITEMS_MAX, limits::NAME),
            channel: read_channel(at)?,
        })
    }

    /// Whether it may get the events of the API with the ID `api`, or with `None` those of the environment.
    #[must_use]
    pub fn covers(&self, api: Option<&str>) -> bool {
        self.api.is_none() || self.api.as_deref() == api
    }

    /// Whether it reports an event.
    #[must_use]
    pub fn selects(&self, event: &Event) -> bool {
        let lists = |names: &[String], resource: Option<&Named>| {
            names.is_empty()
                || resource.is_some_and(|resource| {
                    names.contains(&resource.id) || names.contains(&resource.name)
                })
        };
        let is_implied = self.events.is_empty() && event.event != EventType::Message;
        !self.only_when_named
            && self.covers(event.api.as_ref().map(|api| api.id.as_str()))
            && (is_implied || self.events.contains(&event.event))
            && lists(&self.apis, event.api.as_ref())
            && lists(&self.applications, event.application.as_ref())
    }
}

fn read_channel(at: &JsonCursor<'_>) -> Option<Channel> {
    match (at.field("email"), at.field("webhook")) {
        (Some(email), None) => {
            email.fields()?;
            email.reject_undeclared(notifier_email::SHAPE);
            let recipients = email.list("to", RECIPIENTS_MAX);
            if recipients.is_empty() {
                email.missing("to", "a list of e-mail addresses");
            }
            Some(Channel::Email(
                recipients.iter().filter_map(read_address).collect(),
            ))
        }
        (None, Some(webhook)) => Some(Channel::Webhook(Box::new(Webhook::read(&webhook)?))),
        (Some(_), Some(webhook)) => {
            webhook.fail("email or webhook, not both");
            None
        }
        (None, None) => {
            at.missing("email", "email or webhook");
            None
        }
    }
}

fn read_address(at: &JsonCursor<'_>) -> Option<String> {
    let address = at.as_text(ADDRESS_CHARS_MAX)?;
    let is_atom = |atom: &str, symbols: &str| {
        !atom.is_empty()
            && atom
                .chars()
                .all(|c| c.is_alphanumeric() || symbols.contains(c))
    };
    let is_valid = address.split_once('@').is_some_and(|(user, domain)| {
        user.split('.')
            .all(|atom| is_atom(atom, "!#$%&'*+-/=?^_`{|}~"))
            && domain.split('.').all(|label| is_atom(label, "-"))
    });
    if !is_valid {
        at.fail("one e-mail address, such as team@example.org");
    }
    Some(address)
}

object! {
    notifier {
        /// The ID or name of the API that the notifier belongs to, and whose events alone it gets.
        api: Text,
        /// The events to report. By default all are, except broadcasts.
        events: List(&EVENT),
        /// The IDs or names of the APIs whose events are reported. By default all are.
        apis: TEXTS,
        /// The same for applications.
        applications: TEXTS,
        /// Whether the notifier reports only the alerts that name it.
        onlyWhenNamed: flag(false),
        /// Whether the notifier sends nothing.
        suspended: flag(false),
        /// The recipients of e-mail. A notifier has either this field or `webhook`.
        email: notifier_email::SHAPE,
        /// The URL that gets the events, and the form of its requests.
        webhook: notifier_webhook::SHAPE,
    }

    notifier_email {
        /// The addresses.
        to: TEXTS.required(),
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn violations_name_the_field() {
        for (spec, path) in [
            (json!({}), "email"),
            (json!({"email": {"to": []}}), "email.to"),
            (
                json!({"email": {"to": ["a@example.org\r\nBcc: b@example.org"]}}),
                "email.to[0]",
            ),
            (
                json!({"email": {"to": ["a@example.org"]}, "events": ["API_BURNT"]}),
                "events[0]",
            ),
            (
                json!({"email": {"to": ["a@example.org"]}, "api": "Orders", "apis": ["Shop"]}),
                "apis",
            ),
            (
                json!({"webhook": {"url": "https://example.org"}}),
                "webhook.secret",
            ),
            (json!({"email": {}, "webhook": {}}), "webhook"),
            (
                json!({"email": {"to": ["a@example.org"]}, "onlyWhenNamed": true, "apis": ["Orders"]}),
                "apis",
            ),
        ] {
            let paths: Vec<_> = (NOTIFIER.validate)(&spec)
                .into_iter()
                .map(|found| found.path)
                .collect();
            assert_eq!(paths, [path], "{spec}");
        }
    }

    #[test]
    fn every_filter_must_select_an_event() {
        let event = json!({"event": "API_DEPLOYED", "environment": "DEFAULT", "timestamp": 1, "actor": "admin", "api": {"id": "1", "name": "Orders"}});
        let event: Event = serde_json::from_value(event).unwrap();
        for (mut spec, is_selected) in [
            (json!({}), true),
            (json!({"onlyWhenNamed": true}), false),
            (
                json!({"events": ["api-deployed"], "apis": ["Orders"]}),
                true,
            ),
            (json!({"apis": ["1"]}), true),
            (json!({"api": "1"}), true),
            (json!({"api": "Orders"}), false),
            (json!({"apis": ["Other"]}), false),
            (
                json!({"apis": ["Orders"], "events": ["API_STOPPED"]}),
                false,
            ),
            (json!({"applications": ["shop"]}), false),
        ] {
            spec["email"] = json!({"to": ["team@example.org"]});
            assert_eq!(
                Notifier::read(&spec).unwrap().selects(&event),
                is_selected,
                "{spec}"
            );
        }
    }
}
