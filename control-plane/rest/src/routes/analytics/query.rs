//! The parameters, calls and response fields that the routes share.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidegate_proto::{
    admin::v1::{
        QueryAnalyticsRequest, QueryAnalyticsResponse, SearchLogsRequest, SearchLogsResponse,
    },
    analytics::v1::{Dimension, Filter, LogFilter, LogRecord},
};
use tidegate_telemetry::clock::now_ms;
use tidegate_wire::problem::Problem;

use crate::{
    caller::Caller,
    input::{RequestPart, invalid_field},
    paging::{Page, Paging},
    response::Entity,
};

pub(super) const DAY_MS: u64 = 24 * 60 * 60 * 1000;
/// The most groups that the service returns.
pub(super) const GROUPS_MAX: u32 = 1000;
/// The most records that the service counts, and that page numbers reach.
pub(super) const RECORDS_MAX: u32 = 10_000;

#[derive(Clone, Copy, Debug, Deserialize, JsonSchema)]
pub(super) struct Period {
    /// Start, in milliseconds since 1970; 0 for the route's default.
    #[serde(default)]
    pub from: u64,
    /// End, which is excluded; 0 for now.
    #[serde(default)]
    pub to: u64,
}

impl RequestPart for Period {}

impl Period {
    /// Returns the query for the total of an API, or of the environment. Without a start it covers `default_ms`.
    pub(super) fn query(self, api: Option<String>, default_ms: u64) -> QueryAnalyticsRequest {
        let end = if self.to == 0 { now_ms() } else { self.to };
        QueryAnalyticsRequest {
            from_ms: match self.from {
                0 => end.saturating_sub(default_ms).max(1),
                from => from,
            },
            to_ms: self.to,
            filter: Some(Filter {
                apis: api.into_iter().collect(),
                ..Filter::default()
            }),
            ..QueryAnalyticsRequest::default()
        }
    }

    pub(super) fn search(self, api: Option<String>, log_filter: LogFilter) -> SearchLogsRequest {
        SearchLogsRequest {
            from_ms: self.from,
            to_ms: self.to,
            filter: Some(Filter {
                apis: api.into_iter().collect(),
                ..Filter::default()
            }),
            log_filter: Some(log_filter),
            ..SearchLogsRequest::default()
        }
    }
}

pub(super) fn grouped(query: QueryAnalyticsRequest, by: Dimension) -> QueryAnalyticsRequest {
    QueryAnalyticsRequest {
        group_by: by.into(),
        limit: GROUPS_MAX,
        ..query
    }
}

pub(super) async fn count(
    caller: &Caller,
    mut query: QueryAnalyticsRequest,
) -> Result<QueryAnalyticsResponse, Problem> {
    query.environment.clone_from(&caller.environment);
    let response = caller.analytics().query_analytics(query).await?;
    Ok(response.into_inner())
}

pub(super) async fn search(
    caller: &Caller,
    mut request: SearchLogsRequest,
) -> Result<SearchLogsResponse, Problem> {
    request.environment.clone_from(&caller.environment);
    Ok(caller.analytics().search_logs(request).await?.into_inner())
}

/// Returns one page of the matches, and their number.
pub(super) async fn search_page(
    caller: &Caller,
    request: SearchLogsRequest,
    paging: Paging,
) -> Result<SearchLogsResponse, Problem> {
    let remaining = RECORDS_MAX.saturating_sub(paging.skip());
    if remaining == 0 {
        let message = "pages reach only the newest 10,000 records: narrow the time range";
        return Err(invalid_field("page", message));
    }
    let request = SearchLogsRequest {
        skip: paging.skip(),
        page_size: paging.size().min(remaining),
        with_total_size: true,
        ..request
    };
    search(caller, request).await
}

/// Passes the matches of at most `pages_max` pages to `visit`, for what the service cannot filter or group. Returns the
/// missing nodes.
pub(super) async fn scan(
    caller: &Caller,
    mut request: SearchLogsRequest,
    pages_max: u32,
    mut visit: impl FnMut(LogRecord),
) -> Result<Vec<u64>, Problem> {
    let mut missing_nodes = Vec::new();
    for _ in 0..pages_max {
        let page = search(caller, request.clone()).await?;
        page.records.into_iter().for_each(&mut visit);
        add_nodes(&mut missing_nodes, &page.missing_nodes);
        if page.next_page_token.is_empty() {
            break;
        }
        request.page_token = page.next_page_token;
    }
    Ok(missing_nodes)
}

pub(super) fn add_nodes(nodes: &mut Vec<u64>, more: &[u64]) {
    nodes.extend(more);
    nodes.sort_unstable();
    nodes.dedup();
}

/// What a result covers.
#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
pub(super) struct Coverage {
    time_range: AnalyticsTimeRange,
    /// Whether any edge reported during the range. If none did, numbers are null and lists are empty.
    has_data: bool,
    /// Nodes that did not respond. What they store is not counted.
    pub missing_nodes: Vec<u64>,
    /// Requests of the whole environment that edges could not report.
    lost_requests: u64,
}

/// The requested range, widened to what is stored. Times are milliseconds since 1970.
#[derive(Debug, Serialize, JsonSchema)]
struct AnalyticsTimeRange {
    /// In a series, the start of the first bucket.
    from: u64,
    to: u64,
    /// In a series, the length of a bucket.
    #[serde(skip_serializing_if = "Option::is_none")]
    interval: Option<u64>,
}

impl From<&QueryAnalyticsResponse> for Coverage {
    fn from(found: &QueryAnalyticsResponse) -> Self {
        let offset = found.from_ms.checked_rem(found.interval_ms);
        Self {
            time_range: AnalyticsTimeRange {
                from: found.from_ms - offset.unwrap_or(0),
                to: found.to_ms,
                interval: (found.interval_ms > 0).then_some(found.interval_ms),
            },
            has_data: found.has_data,
            missing_nodes: found.missing_nodes.clone(),
            lost_requests: found.losses.unwrap_or_default().requests,
        }
    }
}

/// One page of logs.
#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
#[schemars(rename = "LogPageOf{T}")]
pub(super) struct LogPage<T> {
    #[serde(flatten)]
    pub page: Page<T>,
    /// Nodes that did not respond. Their records are left out.
    pub missing_nodes: Vec<u64>,
}

impl<T: Serialize + JsonSchema + Send> Entity for LogPage<T> {}

/// Rounds to the whole milliseconds of Gravitee's responses.
#[expect(
    clippy::cast_possible_truncation,
    clippy::cast_sign_loss,
    reason = "the cast saturates"
)]
pub(super) fn whole(ms: f64) -> u64 {
    ms.round() as u64
}

pub(super) fn ratio(part: u64, total: u64) -> Option<f64> {
    (total > 0).then(|| part as f64 / total as f64)
}

pub(super) fn unless_empty(text: String) -> Option<String> {
    (!text.is_empty()).then_some(text)
}
