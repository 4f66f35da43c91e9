//! Lists as Gravitee's portal API pages them.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use crate::{
    input::RequestPart,
    operation::Operation,
    paging::Paging,
    response::{Entity, Found},
};

/// A list of operations, or a schema compilation error.
pub(super) type Operations = Result<Vec<Operation>, jsonschema::ValidationError<'static>>;

/// The most entries that a call of the gRPC services returns.
pub(super) const SIZE_MAX: u32 = 500;

/// The requested page of a list.
#[derive(Clone, Copy, Debug, Deserialize, JsonSchema)]
#[serde(default)]
pub(super) struct PageQuery {
    /// From 1.
    #[schemars(range(min = 1, max = 1_000_000))]
    page: u32,
    /// At most 500 entries are returned, also for -1. With 0 there is only the total.
    #[schemars(range(min = -1, max = 1_000_000))]
    size: i32,
}

impl Default for PageQuery {
    fn default() -> Self {
        Self { page: 1, size: 10 }
    }
}

impl RequestPart for PageQuery {}

#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct List<T> {
    data: Vec<T>,
    metadata: Metadata,
}

impl<T: Serialize + JsonSchema + Send> Entity for List<T> {}

#[derive(Debug, Serialize, JsonSchema)]
struct Metadata {
    data: Total,
    pagination: Pagination,
}

#[derive(Debug, Serialize, JsonSchema)]
struct Total {
    total: u32,
}

#[derive(Debug, Serialize, JsonSchema)]
struct Pagination {
    current_page: u32,
    size: usize,
    total: u32,
    total_pages: u32,
}

impl PageQuery {
    pub(super) fn paging(self) -> Paging {
        Paging {
            page: self.page,
            per_page: u32::try_from(self.size).unwrap_or(SIZE_MAX),
        }
    }

    /// Returns this page of a complete list.
    pub(super) fn of<T>(self, all: impl IntoIterator<Item = T>) -> Found<List<T>> {
        let (data, total) = self.paging().of(all.into_iter().collect());
        self.list(data, total)
    }

    /// Returns `data` as this page of a list of `total` entries.
    pub(super) fn list<T>(self, mut data: Vec<T>, total: u32) -> Found<List<T>> {
        let size = self.paging().size();
        data.truncate(size as usize);
        let pagination = Pagination {
            current_page: self.page,
            size: data.len(),
            total,
            total_pages: total.div_ceil(size.max(1)),
        };
        let metadata = Metadata {
            data: Total { total },
            pagination,
        };
        Found(List { data, metadata })
    }
}

/// Returns a name such as `api-key` as Gravitee's enums have it: `API_KEY`.
pub(super) fn constant(name: &str) -> String {
    name.to_uppercase().replace('-', "_")
}
