//! Reads what APIs share: the organisation's flows, shared policy groups, dictionaries and categories.

use std::collections::BTreeMap;

use serde_json::Value;
use tidegate_migration_item::{ItemKind, Secret};
use url::Url;

use super::{
    client::{route, with_query},
    paging::Paging,
    reader::Reader,
    response::{Fetched, Identified, Time, decode, responses},
};
use crate::source::{Category, Dictionary, Organization, SharedGroup};

const EVENTS_PER_PAGE: usize = 100;
/// The period is required. It ends with the year 2999.
const UNDEPLOYMENTS: &str = "type=UNPUBLISH_DICTIONARY&from=0&to=32503680000000";

responses! {
    struct EventPage {
        content: Vec<Event>,
    }
    struct Event {
        properties: EventProperties,
        created_at: Time,
    }
    struct EventProperties {
        dictionary_id: String,
    }
    struct CategoryResponse {
        key: String,
        name: String,
        description: String,
        order: i32,
        hidden: bool,
    }
    struct DictionaryResponse {
        key: String,
        name: String,
    }
    #[serde(rename_all = "camelCase")]
    struct SharedGroupResponse {
        cross_id: String,
        name: String,
        lifecycle_state: String,
    }
}

pub(super) async fn organization(reader: &Reader<'_>) -> Fetched<Organization> {
    let document = reader.client.document(&reader.organization).await?;
    let Identified { id } = decode(&reader.organization, &document)?;
    Ok(Organization {
        id,
        document: Secret(document),
    })
}

pub(super) async fn categories(reader: &Reader<'_>) -> Vec<Category> {
    let url = route(&reader.v1, &["configuration", "categories"]);
    let listed = reader.list(ItemKind::Category, &url, Paging::None).await;
    reader
        .each(ItemKind::Category, listed, |id, entry| {
            std::future::ready(category(&url, id, &entry))
        })
        .await
}

fn category(list: &Url, id: String, entry: &Value) -> Fetched<Category> {
    let category: CategoryResponse = decode(list, entry)?;
    Ok(Category {
        id,
        key: category.key,
        name: category.name,
        description: category.description,
        order: u32::try_from(category.order).unwrap_or(0),
        is_hidden: category.hidden,
    })
}

pub(super) async fn dictionaries(reader: &Reader<'_>) -> Fetched<Vec<Dictionary>> {
    let url = route(&reader.v1, &["configuration", "dictionaries"]);
    let listed = reader.client.list(&url, Paging::None).await?;
    let mut all = reader
        .each(ItemKind::Dictionary, listed, |id, _| {
            dictionary(reader, &url, id)
        })
        .await;
    if !all.is_empty() {
        let times = undeployments(reader).await?;
        for one in &mut all {
            one.undeployed_ms = times.get(&one.id).copied().flatten();
        }
    }
    Ok(all)
}

/// Returns when each dictionary was last undeployed. The dictionary itself then looks as if it had been deployed.
async fn undeployments(reader: &Reader<'_>) -> Fetched<BTreeMap<String, Option<u64>>> {
    let mut times = BTreeMap::new();
    // This list counts its pages from 0, and has the newest event first.
    for number in 0_u32.. {
        let query = format!("{UNDEPLOYMENTS}&size={EVENTS_PER_PAGE}&page={number}");
        let url = with_query(route(&reader.v1, &["platform", "events"]), &query);
        let page: EventPage = reader.client.get(&url).await?;
        let is_last = page.content.len() < EVENTS_PER_PAGE;
        for event in page.content {
            times
                .entry(event.properties.dictionary_id)
                .or_insert(event.created_at.0);
        }
        if is_last {
            break;
        }
    }
    Ok(times)
}

async fn dictionary(reader: &Reader<'_>, list: &Url, id: String) -> Fetched<Dictionary> {
    let url = route(list, &[&id]);
    let document = reader.client.document(&url).await?;
    let DictionaryResponse { key, name } = decode(&url, &document)?;
    Ok(Dictionary {
        id,
        key,
        name,
        undeployed_ms: None,
        document: Secret(document),
    })
}

pub(super) async fn shared_groups(reader: &Reader<'_>) -> Vec<SharedGroup> {
    let kind = ItemKind::SharedPolicyGroup;
    let url = route(&reader.v2, &["shared-policy-groups"]);
    let listed = reader.list(kind, &url, Paging::V2).await;
    reader
        .each(kind, listed, |id, _| shared_group(reader, &url, id))
        .await
}

async fn shared_group(reader: &Reader<'_>, list: &Url, id: String) -> Fetched<SharedGroup> {
    let url = route(list, &[&id]);
    let draft = reader.client.document(&url).await?;
    let SharedGroupResponse { cross_id, name, .. } = decode(&url, &draft)?;
    // Deploying and undeploying each add an entry to the history; editing does not.
    let url = route(&url, &["histories"]);
    let mut deployed = None;
    if let Some(newest) = reader.client.newest(&url).await? {
        let version: SharedGroupResponse = decode(&url, &newest)?;
        deployed = version
            .lifecycle_state
            .eq_ignore_ascii_case("DEPLOYED")
            .then_some(Secret(newest));
    }
    Ok(SharedGroup {
        id,
        cross_id,
        name,
        draft: Secret(draft),
        deployed,
    })
}
