//! Subscriptions, as manifests of the Gravitee Kubernetes operator describe them.

use chrono::DateTime;
use serde_json::Value;

use super::{
    super::{ObjectName, SourceDocument, SubscriptionDocument, members},
    fields::Members,
};
use crate::{
    limits,
    read::{At, Findings},
    violation::{Notice, Violation},
};

pub(super) fn read(document: &Members) -> Result<SourceDocument, Vec<Violation>> {
    let whole = Value::Object(document.clone());
    let findings = Findings::default();
    let root = At::root(&whole, &findings);
    let part = |at: &At<'_>, name: &str| {
        let part = at.member(name).map(|part| part.value().clone());
        part.unwrap_or_default()
    };
    let (metadata, spec) = (part(&root, "metadata"), part(&root, "spec"));
    let metadata = At::new(&metadata, "metadata", &findings);
    let spec = At::new(&spec, "spec", &findings);
    let namespace = metadata.text("namespace", limits::NAME);
    let reference = |name: &str| {
        let named = part(&spec, name);
        let named = At::new(&named, spec.path_of(name), &findings);
        ObjectName {
            name: named.required_text("name", limits::NAME),
            namespace: named
                .text("namespace", limits::NAME)
                .or_else(|| namespace.clone()),
        }
    };
    let subscription = SubscriptionDocument {
        name: metadata.text("name", limits::NAME).unwrap_or_default(),
        api: reference("api"),
        application: reference("application"),
        plan: spec.required_text("plan", limits::NAME),
        ending_ms: spec.member("endingAt").and_then(|at| moment(&at)),
        notices: left_out(spec.value()),
    };
    findings.finish(SourceDocument::Subscription(subscription))
}

/// A time as milliseconds since 1970.
fn moment(at: &At<'_>) -> Option<u64> {
    let text = at.as_text(limits::SHORT_TEXT)?;
    let time = DateTime::parse_from_rfc3339(&text).ok();
    let ms = time.and_then(|time| u64::try_from(time.timestamp_millis()).ok());
    if ms.is_none() {
        at.fail("a time such as 2027-01-31T12:00:00Z");
    }
    ms
}

/// Remarks on what a subscription has elsewhere and not here.
fn left_out(spec: &Value) -> Vec<Notice> {
    let unknown = spec
        .as_object()
        .map(|spec| members::unknown(spec, members::SUBSCRIPTION));
    let remark = |notice: Notice| {
        let message = match notice.path.as_str() {
            "apiKeys" => {
                "left out: `tidegate key renew --subscription ID --api-key KEY` gives it such a key"
            }
            _ => "left out: a subscription has an API, an application, a plan and an end",
        };
        Notice::new("left-out", notice.path, message)
    };
    unknown.into_iter().flatten().map(remark).collect()
}

#[cfg(test)]
mod tests {
    use super::{SourceDocument, SubscriptionDocument, Violation};
    use crate::document::parse_source;

    fn read(spec: &str) -> Result<SubscriptionDocument, Vec<Violation>> {
        let text = format!(
            "apiVersion: gravitee.io/v1alpha1\nkind: Subscription\nmetadata: {{name: s}}\nspec: {spec}\n"
        );
        match parse_source("a.yaml", text.as_bytes())?.pop() {
            Some(SourceDocument::Subscription(subscription)) => Ok(subscription),
            other => panic!("{other:?}"),
        }
    }

    #[test]
    fn a_subscription_has_an_end_and_says_what_has_no_place() {
        let found = read(
            "{api: {name: a, kind: ApiV4Definition}, application: {name: b}, plan: JWT, \
             endingAt: \"2027-01-31T12:00:00Z\", apiKeys: [{key: secret-key}]}",
        )
        .unwrap();
        assert_eq!(found.ending_ms, Some(1_801_396_800_000));
        let [keys] = found.notices.as_slice() else {
            panic!("{:?}", found.notices);
        };
        assert!(keys.path == "apiKeys" && keys.message.contains("key renew"));
    }

    #[test]
    fn what_a_subscription_needs_is_said_with_its_place() {
        let places = |spec: &str| -> Vec<String> {
            let violations = read(spec).unwrap_err();
            violations.into_iter().map(|one| one.path).collect()
        };
        assert_eq!(
            places("{api: {}, endingAt: soon}"),
            [
                "spec.api.name",
                "spec.application.name",
                "spec.plan",
                "spec.endingAt"
            ]
        );
    }
}
