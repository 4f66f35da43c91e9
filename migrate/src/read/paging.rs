//! Reads whole lists.
//!
//! Gravitee pages by offset, and sorts by fields that are not unique. A concurrent change or a tie can therefore hide an entry
//! between two pages, and that entry would count as deleted.

use std::collections::{BTreeMap, BTreeSet};

use serde::Deserialize;
use serde_json::Value;
use url::Url;

use super::{
    client::Client,
    error::{Cause, RequestError},
    response::{Fetched, Identified, decode, responses},
};

/// The page size of each pass. The sizes differ, so that the pages end at other entries.
const PAGE_SIZES: [usize; 4] = [200, 187, 173, 151];

#[derive(Clone, Copy)]
pub(super) enum Paging {
    /// The response is one array.
    None,
    V1,
    V2,
}

/// The entries of a list, by ID.
pub(super) type Entries = BTreeMap<String, Value>;

#[derive(Deserialize)]
struct Page {
    data: Vec<Value>,
    #[serde(alias = "page")]
    pagination: Totals,
}

responses! {
    struct Totals {
        #[serde(alias = "pageCount")]
        total_pages: usize,
        #[serde(alias = "totalCount")]
        total_elements: usize,
    }
}

impl Client {
    pub(super) async fn list(&self, url: &Url, paging: Paging) -> Fetched<Entries> {
        let mut entries = Entries::new();
        self.list_into(url, paging, &mut entries).await?;
        Ok(entries)
    }

    /// Fills the empty `entries`. After an error it has those that were seen.
    pub(super) async fn list_into(
        &self,
        url: &Url,
        paging: Paging,
        entries: &mut Entries,
    ) -> Fetched<()> {
        let mut seen = BTreeSet::new();
        if matches!(paging, Paging::None) {
            return add(url, self.get(url).await?, entries, &mut seen);
        }
        let mut previous = BTreeSet::new();
        let mut previous_total = None;
        for size in PAGE_SIZES {
            let mut number = 1;
            let total = loop {
                let page = self.page(url, paging, number, size).await?;
                let is_last = page.data.is_empty() || number >= page.pagination.total_pages;
                add(url, page.data, entries, &mut seen)?;
                if is_last {
                    break page.pagination.total_elements;
                }
                number += 1;
            };
            // Passes confirm and complete each other while they can be views of the same list.
            let is_same_list =
                previous_total == Some(total) && seen.union(&previous).count() <= total;
            if is_same_list {
                seen.append(&mut previous);
            }
            if seen.len() == total && (is_same_list || number == 1) {
                entries.retain(|id, _| seen.contains(id));
                return Ok(());
            }
            previous = std::mem::take(&mut seen);
            previous_total = Some(total);
        }
        Err(RequestError::new(url, Cause::Inconsistent))
    }

    /// Returns the newest entry of a history in version 2 of the management API, which lists that entry first.
    pub(super) async fn newest(&self, url: &Url) -> Fetched<Option<Value>> {
        Ok(self
            .page(url, Paging::V2, 1, 1)
            .await?
            .data
            .into_iter()
            .next())
    }

    async fn page(&self, url: &Url, paging: Paging, number: usize, size: usize) -> Fetched<Page> {
        let size_name = if matches!(paging, Paging::V1) {
            "size"
        } else {
            "perPage"
        };
        let mut url = url.clone();
        url.query_pairs_mut()
            .append_pair("page", &number.to_string())
            .append_pair(size_name, &size.to_string());
        self.get(&url).await
    }
}

fn add(
    url: &Url,
    page: Vec<Value>,
    entries: &mut Entries,
    seen: &mut BTreeSet<String>,
) -> Fetched<()> {
    for entry in page {
        let Identified { id } = decode(url, &entry)?;
        seen.insert(id.clone());
        entries.insert(id, entry);
    }
    Ok(())
}
