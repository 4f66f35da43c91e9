//! Version 1's names for pagination.

use std::collections::BTreeMap;

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{paging::Paging, response::Entity};

/// Pagination parameters.
#[derive(Clone, Copy, Debug, Deserialize, JsonSchema)]
pub(super) struct PageQuery {
    /// Number of the page, from 1.
    #[schemars(range(min = 1, max = 1_000_000))]
    page: Option<u32>,
    /// Page size, by default 20. At most 500 entries are returned.
    #[schemars(range(min = 1, max = 1_000_000))]
    size: Option<u32>,
}

impl From<PageQuery> for Paging {
    fn from(query: PageQuery) -> Self {
        Self {
            page: query.page.unwrap_or(1),
            per_page: query.size.unwrap_or(20),
        }
    }
}

/// One page of a list.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "PageOf{T}")]
pub(super) struct Page<T> {
    data: Vec<T>,
    /// The objects that the entries refer to, by ID.
    pub metadata: BTreeMap<String, Named>,
    page: Position,
}

/// An API, plan or application.
#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct Named {
    pub id: String,
    pub name: String,
}

#[derive(Debug, Serialize, JsonSchema)]
struct Position {
    current: u32,
    per_page: u32,
    /// Number of entries on this page.
    size: usize,
    total_pages: u32,
    total_elements: u32,
}

impl<T: Serialize + JsonSchema + Send> Entity for Page<T> {}

impl<T> Page<T> {
    pub(super) fn new(paging: Paging, data: Vec<T>, total: u32) -> Self {
        let page = Position {
            current: paging.page,
            per_page: paging.size(),
            size: data.len(),
            total_pages: total.div_ceil(paging.size()),
            total_elements: total,
        };
        Self {
            data,
            metadata: BTreeMap::new(),
            page,
        }
    }
}
