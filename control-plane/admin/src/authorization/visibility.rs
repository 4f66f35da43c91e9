//! What a caller sees of lists, definitions and events.

use std::ops::Bound;

use serde_json::Value;
use tidegate_control_access::{AccessError, Principal, Target, Visible};
use tidegate_control_notify::outbox::{NOTIFIERS, read_notifier};
use tidegate_control_score::PAGES;
use tidegate_model::{access::Action, deployed_part::is_management_field};
use tidegate_proto::admin::v1::Api;
use tidegate_state::{
    AssetKind, Collection as _, Event, Page, ReadError, ResourceKind, StateReader,
    SubscriptionRecord, query,
};

use super::kinds;
use crate::{
    AdminError,
    alerts::{self, ALERTS},
    apis::to_bytes,
    document_text,
    media::{self, MEDIA},
    notifiers, pages,
};

/// Fields of a definition that show how to call an API, and not how it is implemented.
const INTERFACE_FIELDS: &[&str] = &[
    "id",
    "name",
    "apiVersion",
    "definitionVersion",
    "type",
    "tags",
    "listeners",
    "plans",
];
const PLAN_FIELDS: &[&str] = &[
    "id",
    "name",
    "description",
    "status",
    "mode",
    "validation",
    "order",
    "tags",
    "security",
];

/// Returns one page of the visible resources, ordered by ID. `all` lists a page for a caller who
/// sees all; for another, only the visible ones are read, by `get`.
pub(crate) fn page<T>(
    visible: &Visible,
    after: Option<&str>,
    size: usize,
    all: impl FnOnce() -> Result<Page<T>, ReadError>,
    get: impl Fn(&str) -> Result<Option<T>, ReadError>,
) -> Result<Page<T>, ReadError> {
    let Visible::Only(ids) = visible else {
        return all();
    };
    let mut ids = ids.range::<str, _>((
        after.map_or(Bound::Unbounded, Bound::Excluded),
        Bound::Unbounded,
    ));
    let page: Vec<_> = ids.by_ref().take(size).collect();
    Ok(Page {
        items: page
            .iter()
            .filter_map(|id| get(id).transpose())
            .collect::<Result<_, _>>()?,
        next: ids.next().and(page.last()).map(|id| (*id).clone()),
    })
}

/// Removes endpoints, flows, properties and every other configuration from an API, unless the
/// caller may read its gateway definition.
pub(crate) fn redact(
    principal: &Principal<'_>,
    environment: &str,
    api: Api,
) -> Result<Api, AdminError> {
    if principal.may(
        &Target::api(environment, &api.id),
        "GATEWAY_DEFINITION",
        Action::Read,
    )? {
        return Ok(api);
    }
    let mut document: Value = serde_json::from_slice(&api.document).unwrap_or_default();
    retain(&mut document, |field| {
        INTERFACE_FIELDS.contains(&field)
            || (is_management_field(field) && !["members", "pages", "metadata"].contains(&field))
    });
    for plan in items(&mut document, "plans") {
        retain(plan, |field| PLAN_FIELDS.contains(&field));
        if let Some(security) = plan.get_mut("security") {
            retain(security, |field| field == "type");
        }
    }
    for entrypoint in
        items(&mut document, "listeners").flat_map(|listener| items(listener, "entrypoints"))
    {
        retain(entrypoint, |field| field == "type" || field == "qos");
    }
    let document = to_bytes(&document)?;
    Ok(Api {
        document_text: document_text::of(&document),
        document,
        feed: None,
        ..api
    })
}

fn retain(object: &mut Value, keeps: impl Fn(&str) -> bool) {
    if let Some(fields) = object.as_object_mut() {
        fields.retain(|field, _| keeps(field));
    }
}

fn items<'a>(object: &'a mut Value, field: &str) -> impl Iterator<Item = &'a mut Value> + use<'a> {
    object
        .get_mut(field)
        .and_then(Value::as_array_mut)
        .into_iter()
        .flatten()
}

/// Returns whether the caller may see the edges of an environment.
pub(crate) fn sees_edges(principal: &Principal<'_>, environment: &str) -> Result<bool, ReadError> {
    principal.may(
        &Target::in_environment(environment),
        "INSTANCE",
        Action::Read,
    )
}

/// Returns whether the caller may read a subscription, in its API or in its application.
pub(crate) fn sees_subscription(
    principal: &Principal<'_>,
    environment: &str,
    subscription: &SubscriptionRecord,
) -> Result<bool, ReadError> {
    let reads = |target| principal.may(&target, "SUBSCRIPTION", Action::Read);
    Ok(reads(Target::api(environment, &subscription.api_id))?
        || reads(Target::application(
            environment,
            &subscription.application_id,
        ))?)
}

/// The APIs and applications of an environment that a caller may read under one permission.
#[derive(Clone, Debug)]
pub(crate) struct Readable {
    pub apis: Visible,
    pub applications: Visible,
}

impl Readable {
    pub(crate) fn of(
        principal: &Principal<'_>,
        environment: &str,
        permission: &str,
    ) -> Result<Self, ReadError> {
        Ok(Self {
            apis: principal.visible_apis(environment, permission)?,
            applications: principal.visible_applications(environment, permission)?,
        })
    }
}

/// Returns whether the caller may see an event of the watched `kind`. Memberships are deleted with
/// their target, so a deletion is judged by `earlier`: what the caller could read before it.
pub(crate) fn sees_event(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    earlier: &Readable,
    kind: &str,
    event: &Event,
) -> Result<bool, ReadError> {
    let environment = &event.environment;
    let reads = |target: Target, name| principal.may(&target, name, Action::Read);
    if let Some(id) = event
        .id
        .strip_prefix("page/")
        .filter(|_| kind == PAGES.kind && !principal.is_admin())
    {
        return sees_page_event(state, principal, environment, id);
    }
    if let Some(id) = event
        .id
        .strip_prefix("media/")
        .filter(|_| kind == MEDIA.kind)
    {
        return media::may_watch(principal, environment, id);
    }
    if let Some(id) = event
        .id
        .strip_prefix("alert/")
        .filter(|_| kind == ALERTS.kind && !principal.is_admin())
        && let Some(alert) = ALERTS.get(state, environment, id)?
    {
        let alert = alerts::read_alert(&alert.value)?;
        return alerts::rights::may_read(principal, environment, &alert);
    }
    if let Some(id) = event
        .id
        .strip_prefix("notifier/")
        .filter(|_| kind == NOTIFIERS.kind && !principal.is_admin())
        && let Some(notifier) = NOTIFIERS.get(state, environment, id)?
    {
        return notifiers::rights::may_read(
            principal,
            environment,
            &read_notifier(&notifier.value)?,
        );
    }
    match event.kind {
        _ if principal.is_admin() => Ok(true),
        ResourceKind::Api if event.deleted => Ok(earlier.apis.contains(&event.id)),
        ResourceKind::Application if event.deleted => Ok(earlier.applications.contains(&event.id)),
        ResourceKind::Api => reads(Target::api(environment, &event.id), "DEFINITION"),
        ResourceKind::Application => {
            reads(Target::application(environment, &event.id), "DEFINITION")
        }
        ResourceKind::Deployment => reads(
            Target::api(environment, event.id.rsplit_once('/').unwrap_or_default().0),
            "DEFINITION",
        ),
        ResourceKind::Subscription => match query::subscription(state, environment, &event.id)? {
            Some(found) => sees_subscription(principal, environment, &found.value),
            None => reads(Target::AllApis(environment.clone()), "SUBSCRIPTION"),
        },
        ResourceKind::Asset if !sees_asset(state, principal, event)? => Ok(false),
        _ => match kinds::require(principal, environment, kind, Action::Read) {
            Err(AccessError::Read(error)) => Err(error),
            result => Ok(result.is_ok()),
        },
    }
}

/// The API and the rules of a deleted page are unknown, so only those who see every page see its events.
fn sees_page_event(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    environment: &str,
    id: &str,
) -> Result<bool, ReadError> {
    let edits = |target| pages::may_edit(principal, &target);
    Ok(
        match pages::may_read_page(state, principal, environment, id)? {
            Some(is_readable) => is_readable,
            None => {
                edits(Target::AllApis(environment.to_owned()))?
                    && edits(Target::in_environment(environment))?
            }
        },
    )
}

/// The members of a deleted asset are unknown, so its deletion is shown to all who may list the kind.
fn sees_asset(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    event: &Event,
) -> Result<bool, ReadError> {
    let (kind, id) = event.id.split_once('/').unwrap_or_default();
    let kind = [AssetKind::SharedPolicyGroup, AssetKind::Dictionary]
        .into_iter()
        .find(|known| known.name() == kind);
    let found = kind
        .map(|kind| kind.get(state, &event.environment, id))
        .transpose()?
        .flatten();
    found.map_or(Ok(true), |found| {
        super::assets::may_list(state, principal, &event.environment, &found.value)
    })
}
