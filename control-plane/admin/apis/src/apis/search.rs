//! Lists and searches of the APIs that a caller may read.

use tidegate_control_access::Principal;
use tidegate_control_admin_core::{
    AdminError, DraftSummary, authorization::visibility, lookup, paging, paging::Page,
};
use tidegate_model::{access::Permission, tags::fold};
use tidegate_proto::admin::v1::{
    Api, ApiOrder, ApiState, DeploymentState, ListApisRequest, ListApisResponse, SearchApisRequest,
    SearchApisResponse,
};
use tidegate_state::{ApiRecord, EnvironmentId, Resource, StateReader, query};

use super::render;
use crate::{categories, review_state};

/// Page size when reading APIs.
const PAGE: usize = 500;
/// Maximum number of IDs per request.
const IDS_MAX: usize = 500;

pub(super) fn list(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    environment: &EnvironmentId,
    request: &ListApisRequest,
    revision: u64,
) -> Result<ListApisResponse, AdminError> {
    let page = Page::parse(
        request.page_size,
        &request.page_token,
        &["apis", environment],
    )?;
    lookup::environment(state, environment)?;
    let (visible, after) = (
        principal.visible_apis(environment, Permission::Definition)?,
        page.after_id()?,
    );
    let all = || query::apis(state, environment, after.as_deref(), page.size);
    let found = visibility::page(&visible, after.as_deref(), page.size, all, |id| {
        query::api(state, environment, &id.into())
    })?;
    let apis = found
        .items
        .iter()
        .map(|api| summary(state, environment, api));
    Ok(ListApisResponse {
        revision,
        apis: apis.collect::<Result<_, AdminError>>()?,
        next_page_token: page.next(found.next.as_deref()),
    })
}

/// Searches with sorting and offset pagination.
pub(super) fn search(
    state: &dyn StateReader,
    principal: &Principal<'_>,
    environment: &EnvironmentId,
    request: &SearchApisRequest,
    revision: u64,
) -> Result<SearchApisResponse, AdminError> {
    lookup::environment(state, environment)?;
    if request.ids.len() > IDS_MAX {
        return Err(AdminError::field("ids", &format!("at most {IDS_MAX}")));
    }
    // Sort and count only keys and IDs, which are small whatever the document size.
    let mut found = match (request.query.as_str(), request.order()) {
        ("", ApiOrder::Unspecified | ApiOrder::Name) => by_name(state, environment)?,
        _ => by_text(state, environment, request)?,
    };
    let visible = principal.visible_apis(environment, Permission::Definition)?;
    found.retain(|(_, id)| {
        visible.contains(id) && (request.ids.is_empty() || request.ids.contains(id))
    });
    let mut found = filter(state, environment, request, found)?;
    found.sort();
    if request.descending {
        found.reverse();
    }
    let (found, total_size) = paging::by_offset(found, request.skip, request.page_size);
    let apis = found.into_iter().map(|(_, id)| {
        let stored = lookup::api(state, environment, &id)?;
        if request.omit_documents {
            return summary(state, environment, &stored);
        }
        Ok(Api {
            document_text: String::new(),
            ..render::api_for(state, principal, environment, &stored)?
        })
    });
    Ok(SearchApisResponse {
        revision,
        apis: apis.collect::<Result<Vec<Api>, AdminError>>()?,
        total_size,
    })
}

/// Renders an API for a list: the documents of 500 APIs would not fit into one message.
fn summary(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    stored: &Resource<ApiRecord>,
) -> Result<Api, AdminError> {
    Ok(Api {
        document: Default::default(),
        document_text: String::new(),
        feed: None,
        ..render::api(state, environment, stored)?
    })
}

/// Keeps the APIs that have the requested values. Without a filter it reads none.
fn filter(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    request: &SearchApisRequest,
    found: Vec<(String, String)>,
) -> Result<Vec<(String, String)>, AdminError> {
    let texts = [
        &request.r#type,
        &request.tag,
        &request.review_state,
        &request.category,
    ];
    if texts.iter().all(|text| text.is_empty())
        && request.state == 0
        && request.deployment_state == 0
    {
        return Ok(found);
    }
    let mut kept = Vec::new();
    for (key, id) in found {
        let stored = lookup::api(state, environment, &id)?;
        let api = &stored.value;
        // The cheapest checks come first.
        let is_kept = (request.state == 0 || api.started == (request.state() == ApiState::Started))
            && (request.tag.is_empty()
                || api.tags.iter().any(|tag| fold(tag) == fold(&request.tag)))
            && (request.category.is_empty()
                || categories::contains(state, environment, &request.category, api)?)
            && (request.r#type.is_empty()
                || DraftSummary::of(api)?
                    .kind
                    .eq_ignore_ascii_case(&request.r#type))
            && (request.review_state.is_empty()
                || review_state::state_name(state, environment, &stored)?
                    .eq_ignore_ascii_case(&request.review_state))
            && (request.deployment_state == 0
                || deployment_state(state, environment, &stored)? == request.deployment_state());
        kept.extend(is_kept.then_some((key, id)));
    }
    Ok(kept)
}

/// Parses the definitions only if the draft is not the very document that was deployed.
fn deployment_state(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    stored: &Resource<ApiRecord>,
) -> Result<DeploymentState, AdminError> {
    let api = &stored.value;
    Ok(
        match query::deployment(state, environment, &api.id, api.deployed_number)? {
            None => DeploymentState::NeedRedeploy,
            Some(live) if live.document_hash == blake3::hash(&api.document).as_bytes()[..] => {
                DeploymentState::Deployed
            }
            Some(_) => render::api(state, environment, stored)?.deployment_state(),
        },
    )
}

/// Returns the sort key and ID of every API, from the name index, without reading documents.
fn by_name(
    state: &dyn StateReader,
    environment: &EnvironmentId,
) -> Result<Vec<(String, String)>, AdminError> {
    let mut found = Vec::new();
    paging::for_each(
        |after| query::api_names(state, environment, after, PAGE),
        |(name, id)| found.push((name.to_lowercase(), id)),
    )?;
    Ok(found)
}

/// Returns the sort key and ID of every API that contains the query. Scans all APIs.
fn by_text(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    request: &SearchApisRequest,
) -> Result<Vec<(String, String)>, AdminError> {
    let (needle, mut found) = (request.query.to_lowercase(), Vec::new());
    paging::for_each(
        |after| query::apis(state, environment, after, PAGE),
        |api| {
            let record = api.value;
            if matches(&record, &needle)
                || (request.in_descriptions && is_described_by(&record, &needle))
            {
                found.push((sort_key(&record, request.order()), record.id.into()));
            }
        },
    )?;
    Ok(found)
}

fn matches(record: &ApiRecord, needle: &str) -> bool {
    let others = [&record.name]
        .into_iter()
        .chain(&record.claims)
        .chain(&record.tags);
    let mut texts = others.map(String::as_str).chain([record.id.as_str()]);
    needle.is_empty() || texts.any(|text| text.to_lowercase().contains(needle))
}

fn is_described_by(record: &ApiRecord, needle: &str) -> bool {
    DraftSummary::of(record).is_ok_and(|draft| {
        draft
            .labels
            .iter()
            .chain([&draft.description])
            .any(|text| text.to_lowercase().contains(needle))
    })
}

fn sort_key(record: &ApiRecord, order: ApiOrder) -> String {
    match order {
        ApiOrder::Path => record.claims.first().cloned().unwrap_or_default(),
        ApiOrder::Unspecified | ApiOrder::Name => record.name.to_lowercase(),
    }
}
