//! Pagination by page number.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use url::form_urlencoded;

use crate::{caller::Caller, input::RequestPart, response::Entity};

/// Maximum page size. Larger requests are clamped, and the response reports the actual size.
pub(crate) const PER_PAGE_MAX: u32 = 500;

/// Pagination parameters.
#[derive(Clone, Copy, Debug, Deserialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(crate) struct Paging {
    /// Number of the page, from 1.
    #[serde(default = "first")]
    #[schemars(range(min = 1, max = 1_000_000))]
    pub page: u32,
    /// Page size. At most 500 entries are returned.
    #[serde(default = "ten")]
    #[schemars(range(min = 1, max = 1_000_000))]
    pub per_page: u32,
}

const fn first() -> u32 {
    1
}

const fn ten() -> u32 {
    10
}

impl RequestPart for Paging {}

impl Paging {
    /// Returns the effective page size.
    pub(crate) fn size(self) -> u32 {
        self.per_page.min(PER_PAGE_MAX)
    }

    /// Returns the number of entries before the page.
    pub(crate) fn skip(self) -> u32 {
        (self.page - 1).saturating_mul(self.size())
    }

    /// Returns this page of a complete list, and the total count.
    pub(crate) fn of<T>(self, all: Vec<T>) -> (Vec<T>, u32) {
        let total = u32::try_from(all.len()).unwrap_or(u32::MAX);
        let number = |n: u32| usize::try_from(n).unwrap_or(usize::MAX);
        let page = all
            .into_iter()
            .skip(number(self.skip()))
            .take(number(self.size()));
        (page.collect(), total)
    }
}

/// One page of a list.
#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "PageOf{T}")]
pub(crate) struct Page<T> {
    data: Vec<T>,
    pagination: Pagination,
    links: Links,
}

/// Position of a page in its list.
#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct Pagination {
    page: u32,
    per_page: u32,
    /// Total number of pages.
    page_count: u32,
    /// Number of entries on this page.
    page_items_count: usize,
    /// Total number of entries.
    total_count: u32,
}

/// Other pages of the list, by path and query.
#[derive(Debug, Serialize, JsonSchema)]
struct Links {
    #[serde(rename = "self")]
    this: String,
    first: String,
    last: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    previous: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    next: Option<String>,
}

impl<T: Serialize + JsonSchema + Send> Entity for Page<T> {}

impl<T> Page<T> {
    pub(crate) fn new(caller: &Caller, paging: Paging, data: Vec<T>, total: u32) -> Self {
        let per_page = paging.size();
        let page_count = total.div_ceil(per_page);
        let link = |page: u32| link(&caller.target, page, per_page);
        Self {
            pagination: Pagination {
                page: paging.page,
                per_page,
                page_count,
                page_items_count: data.len(),
                total_count: total,
            },
            links: Links {
                this: caller.target.clone(),
                first: link(1),
                last: link(page_count.max(1)),
                previous: (paging.page > 1).then(|| link(paging.page - 1)),
                next: (paging.page < page_count).then(|| link(paging.page + 1)),
            },
            data,
        }
    }
}

/// Returns the request target for another page.
fn link(target: &str, page: u32, per_page: u32) -> String {
    let (path, query) = target.split_once('?').unwrap_or((target, ""));
    let others = form_urlencoded::parse(query.as_bytes())
        .filter(|(name, _)| !matches!(&**name, "page" | "perPage"));
    let query = form_urlencoded::Serializer::new(String::new())
        .extend_pairs(others)
        .append_pair("page", &page.to_string())
        .append_pair("perPage", &per_page.to_string())
        .finish();
    format!("{path}?{query}")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn slices_page_from_list() {
        let paging = |page, per_page| Paging { page, per_page };
        assert_eq!(paging(2, 2).of(vec![1, 2, 3]), (vec![3], 3));
        assert_eq!(paging(1_000_000, 1_000_000).of(vec![1]), (vec![], 1));
        assert_eq!(paging(1, 9999).size(), PER_PAGE_MAX);
    }

    #[test]
    fn link_preserves_other_parameters() {
        let target = "/apis?statuses=A%2CB&page=3&perPage=9999";
        assert_eq!(
            link(target, 4, 500),
            "/apis?statuses=A%2CB&page=4&perPage=500"
        );
        assert_eq!(link("/apis", 1, 10), "/apis?page=1&perPage=10");
    }
}
