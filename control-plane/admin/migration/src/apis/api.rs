//! Stores an API with its pages, and deploys the version that Gravitee runs.

use std::collections::BTreeSet;

use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use tidegate_control_admin_core::{
    AdminError,
    definition::{PlanStage, plan_id, plans_of, set_fields, text},
    lookup,
};
use tidegate_control_admin_portal::pages::all_of;
use tidegate_migration_item::{
    ApiBody, Body, CONTENT_FIELDS, Deployed, Exposure, Item, Withdrawal,
};
use tidegate_model::{ErrorCode, Kind, NoticeCode, deployed_part::deployed_part};
use tidegate_state::{ApiId, PlanId, ResourceKind, op::DeleteApi, query};

use super::{
    assets, documents, media, pages, protection, restrict,
    stored::{self, opened},
};
use crate::importer::{Context, Importer};

pub(crate) struct Apis;

/// What the last run has brought.
#[derive(Default, Serialize, Deserialize)]
struct Memo {
    exposure: Exposure,
    /// The hashes of the files.
    media: BTreeSet<String>,
    /// When Gravitee deployed the version that is deployed here.
    deployed_ms: Option<u64>,
}

impl Memo {
    fn of(cx: &Context<'_>) -> Result<Self, AdminError> {
        Option::<Self>::deserialize(&cx.memo)
            .map(Option::unwrap_or_default)
            .map_err(|error| {
                AdminError::Internal(format!("the migration record of {}: {error}", cx.key))
            })
    }
}

impl Importer for Apis {
    fn local_id(&self, item: &Item) -> String {
        item.key.id.clone()
    }

    fn observe(&self, cx: &mut Context<'_>, id: &str) -> Result<Option<Value>, AdminError> {
        let Some(api) = query::api(&cx.after, cx.environment, &ApiId::unchecked(id))? else {
            return Ok(None);
        };
        cx.write
            .require_revision(ResourceKind::Api, cx.environment, id, api.revision);
        let (record, key) = (api.value, cx.files.keys.key(cx.environment)?);
        let draft = opened(lookup::document(&record)?, id, &key);
        let deployed = stored::deployed_document(cx, id, record.deployed_number)?
            .map(|document| opened(deployed_part(&document), id, &key));
        let pages = all_of(&cx.after, cx.environment, &record.id)?;
        Ok(Some(
            json!({"draft": draft, "deployed": deployed, "started": record.started, "pages": pages}),
        ))
    }

    fn steps(&self) -> u32 {
        2
    }

    fn put(&self, cx: &mut Context<'_>, item: &Item, step: u32) -> Result<(), AdminError> {
        let (id, body) = (item.key.id.as_str(), body_of(item)?);
        if step == 0 {
            let before = Memo::of(cx)?;
            let now = Memo {
                exposure: body.exposure.clone(),
                media: media::hashes(&body.draft.0),
                deployed_ms: before.deployed_ms,
            };
            cx.memo = json!(now);
            store(cx, id, first_version(body), body)?;
            stored::claim_listeners(cx, id)?;
            pages::delete_unlisted(cx, id)?;
            return before
                .media
                .difference(&now.media)
                .try_for_each(|hash| media::delete(cx, id, hash));
        }
        let mut memo = Memo::of(cx)?;
        // Gravitee has purged the event of a deployment that an earlier run has brought.
        if body.deployed == Deployed::Unknown
            && body.exposure.is_started
            && body.deployed_ms.is_some()
            && body.deployed_ms == memo.deployed_ms
        {
            return Ok(());
        }
        memo.deployed_ms = body.deployed_ms.filter(|_| body.deployed.is_deployable());
        cx.memo = json!(memo);
        if !body.deployed.is_deployable() {
            return stored::stop(cx, id);
        }
        assets::require_deployed(cx, &item.needs)?;
        let mut document = lookup::document(&stored::get(cx, id)?)?;
        set_state(&mut document, body.exposure.is_started);
        documents::deploy(cx, Kind::Api, &document)?;
        if matches!(body.deployed, Deployed::Earlier(_)) {
            let result = store(cx, id, body.draft.0.clone(), body);
            documents::report_draft(cx, result)?;
        }
        Ok(())
    }

    fn restrict(&self, cx: &mut Context<'_>, id: &str, item: &Item) -> Result<(), AdminError> {
        narrow(cx, id, body_of(item)?.exposure.clone())
    }

    fn withdraw(
        &self,
        cx: &mut Context<'_>,
        id: &str,
        withdrawal: &Withdrawal,
    ) -> Result<(), AdminError> {
        let known = match withdrawal {
            Withdrawal::Api(known) => known,
            Withdrawal::Listeners => return stored::release_listeners(cx, id),
            _ => return Err(documents::wrong_body()),
        };
        let mut now = Memo::of(cx)?.exposure;
        now.is_started &= !known.is_stopped;
        now.is_published &= !known.is_unpublished;
        now.is_public &= !known.is_private;
        if let Some(open) = &known.open_plans {
            now.plans.retain(|id, _| open.contains(id));
        }
        narrow(cx, id, now)
    }

    fn missing_protections(
        &self,
        cx: &Context<'_>,
        item: &Item,
    ) -> Result<Vec<String>, AdminError> {
        match &item.body {
            Body::Api(body) => protection::missing(cx, body.running_version(), &item.needs),
            _ => Ok(Vec::new()),
        }
    }

    fn clear_merged(&self, body: &mut Body) {
        if let Body::Api(body) = body {
            (body.exposure.is_started, body.deployed_ms) = (false, None);
        }
    }

    fn resume(&self, cx: &mut Context<'_>, id: &str) -> Result<(), AdminError> {
        stored::start(cx, id)
    }

    fn close(&self, cx: &mut Context<'_>, id: &str) -> Result<(), AdminError> {
        restrict::close(cx, id)
    }

    fn stop(&self, cx: &mut Context<'_>, id: &str) -> Result<(), AdminError> {
        stored::stop(cx, id)
    }

    fn remove(&self, cx: &mut Context<'_>, id: &str) -> Result<(), AdminError> {
        let op = DeleteApi {
            environment: cx.environment.clone(),
            id: ApiId::unchecked(id),
        };
        stored::write(cx, op.into())
    }
}

fn narrow(cx: &mut Context<'_>, id: &str, now: Exposure) -> Result<(), AdminError> {
    let mut memo = Memo::of(cx)?;
    restrict::narrow(cx, id, &memo.exposure, &now)?;
    memo.exposure = now;
    cx.memo = json!(memo);
    Ok(())
}

fn body_of(item: &Item) -> Result<&ApiBody, AdminError> {
    match &item.body {
        Body::Api(body) => Ok(body),
        _ => Err(documents::wrong_body()),
    }
}

/// Returns the version to deploy, with the pages, or else the draft.
fn first_version(body: &ApiBody) -> Value {
    let Deployed::Earlier(earlier) = &body.deployed else {
        return body.draft.0.clone();
    };
    let mut document = earlier.0.clone();
    if let Value::Object(fields) = &mut document {
        fields.extend(
            CONTENT_FIELDS
                .into_iter()
                .filter_map(|field| Some((field.to_owned(), body.draft.0.get(field)?.clone()))),
        );
    }
    document
}

/// Stores a version as the draft. It neither starts nor stops an existing API.
fn store(
    cx: &mut Context<'_>,
    id: &str,
    mut document: Value,
    body: &ApiBody,
) -> Result<(), AdminError> {
    require_free_plan_ids(cx, id, &document)?;
    match stored::find(cx, id)? {
        Some(record) => keep_removed_plans(&mut document, &lookup::document(&record)?, body),
        None => set_state(&mut document, false),
    }
    set_fields(&mut document, &json!({"id": id}));
    for notice in documents::store(cx, Kind::Api, &document)?.notices {
        // The command has reported what does not depend on this cluster.
        match NoticeCode::parse(&notice.code) {
            // A position in the item is not that in Gravitee.
            Some(NoticeCode::PageLeftOut) => cx.needs_work(
                &notice.code,
                "pages",
                format!("{} {}", entry_name(&document, &notice.path), notice.message),
            ),
            Some(
                NoticeCode::HostRestricted | NoticeCode::NoTerms | NoticeCode::PlanStaysClosed,
            ) => cx.differs(&notice.code, &notice.path, notice.message),
            _ => {}
        }
    }
    Ok(())
}

/// Names the page or file at a path such as `pages[2]`.
fn entry_name(document: &Value, path: &str) -> String {
    let pointer = format!("/{}", path.trim_end_matches(']').replace('[', "/"));
    let name = document
        .pointer(&pointer)
        .and_then(|entry| text(entry, "name").or(text(entry, "fileName")));
    format!("{:?}", name.unwrap_or(path))
}

/// `apply` would give such a plan another ID, and its subscriptions would not find it.
fn require_free_plan_ids(cx: &Context<'_>, id: &str, document: &Value) -> Result<(), AdminError> {
    for plan in plans_of(document)
        .iter()
        .filter_map(|plan| PlanId::parse(plan_id(plan)?).ok())
    {
        if let Some(holder) = query::api_of_plan(&cx.after, cx.environment, &plan)?
            && holder.value.id.as_str() != id
        {
            let message = format!(
                "the API {:?} has the plan ID {plan}: delete that copy, and run again",
                holder.value.name
            );
            return Err(AdminError::Exists {
                code: ErrorCode::PlanIdTaken,
                message,
            });
        }
    }
    Ok(())
}

/// Keeps the plans that only the stored draft has, without serving them. One with subscriptions could not be removed.
fn keep_removed_plans(document: &mut Value, before: &Value, body: &ApiBody) {
    let Some(Value::Array(plans)) = document.get_mut("plans") else {
        return;
    };
    for old in plans_of(before) {
        if plans.iter().all(|plan| plan_id(plan) != plan_id(old)) {
            let is_open = plan_id(old).is_some_and(|id| body.exposure.plans.contains_key(id));
            let mut plan = old.clone();
            // They may name tags and shared policy groups that are gone too.
            set_fields(&mut plan, &json!({"flows": [], "tags": []}));
            let stage = if is_open {
                PlanStage::Staging
            } else {
                PlanStage::Closed
            };
            stage.write(&mut plan);
            plans.push(plan);
        }
    }
}

fn set_state(document: &mut Value, is_started: bool) {
    let state = if is_started { "started" } else { "stopped" };
    set_fields(document, &json!({"state": state}));
}
