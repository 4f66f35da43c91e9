//! Finding APIs by what people know of them, in an order and by page number.

use tidegate_proto::admin::v1::{Api, ApiOrder, SearchApisRequest, SearchApisResponse};
use tidegate_state::{ApiRecord, StateReader, query};

use super::render;
use crate::{Fault, lookup, page};

/// APIs read at once.
const PAGE: usize = 500;
/// Most ids of one request.
const IDS_MAX: usize = 500;

pub(super) fn search(
    state: &dyn StateReader,
    environment: &str,
    request: &SearchApisRequest,
    revision: u64,
) -> Result<SearchApisResponse, Fault> {
    lookup::environment(state, environment)?;
    if request.ids.len() > IDS_MAX {
        return Err(Fault::field("ids", &format!("at most {IDS_MAX}")));
    }
    // What is sorted and counted is small, whatever the documents are.
    let mut found = match (request.query.as_str(), request.order()) {
        ("", ApiOrder::Unspecified | ApiOrder::Name) => by_name(state, environment)?,
        (text, order) => by_text(state, environment, &text.to_lowercase(), order)?,
    };
    found.retain(|(_, id)| request.ids.is_empty() || request.ids.contains(id));
    found.sort();
    if request.descending {
        found.reverse();
    }
    let (found, total_size) = page::numbered(found, request.skip, request.page_size);
    let apis = found.into_iter().map(|(_, id)| {
        let stored = lookup::api(state, environment, &id)?;
        Ok(Api {
            document_text: String::new(),
            ..render::api(state, environment, &stored)?
        })
    });
    Ok(SearchApisResponse {
        revision,
        apis: apis.collect::<Result<Vec<Api>, Fault>>()?,
        total_size,
    })
}

/// All APIs with what they are sorted by. Names are indexed: no document is read for that.
fn by_name(state: &dyn StateReader, environment: &str) -> Result<Vec<(String, String)>, Fault> {
    let mut found = Vec::new();
    page::each(
        |after| query::api_names(state, environment, after, PAGE),
        |(name, id)| found.push((name.to_lowercase(), id)),
    )?;
    Ok(found)
}

/// The same for those that hold a text, which takes a look at each.
fn by_text(
    state: &dyn StateReader,
    environment: &str,
    wanted: &str,
    order: ApiOrder,
) -> Result<Vec<(String, String)>, Fault> {
    let mut found = Vec::new();
    page::each(
        |after| query::apis(state, environment, after, PAGE),
        |api| {
            let record = api.value;
            if matches(&record, wanted) {
                found.push((sort_key(&record, order), record.id));
            }
        },
    )?;
    Ok(found)
}

fn matches(record: &ApiRecord, wanted: &str) -> bool {
    let texts = [&record.id, &record.name].into_iter();
    let mut texts = texts.chain(&record.claims).chain(&record.tags);
    wanted.is_empty() || texts.any(|text| text.to_lowercase().contains(wanted))
}

fn sort_key(record: &ApiRecord, order: ApiOrder) -> String {
    match order {
        ApiOrder::Path => record.claims.first().cloned().unwrap_or_default(),
        ApiOrder::Unspecified | ApiOrder::Name => record.name.to_lowercase(),
    }
}
