//! Counts, means and top lists of a time range.

use std::collections::BTreeMap;

use http::Method;
use schemars::JsonSchema;
use serde::Serialize;
use tidegate_proto::{
    admin::v1::{
        QueryAnalyticsRequest, QueryAnalyticsResponse, Statistics, StatisticsGroup,
        query_analytics_request::Order,
    },
    analytics::v1::{Dimension, StatusRange},
};
use tidegate_wire::problem::Problem;

use super::query::{Coverage, DAY_MS, Period, add_nodes, count, grouped, ratio};
use crate::{
    caller::Caller,
    input::{Input, Nothing},
    operation::Operation,
    response::{Entity, Found},
    routes::{OfApi, Operations},
};

/// The default range of an API's totals, for which Gravitee counts all that is stored.
const YEAR_MS: u64 = 365 * DAY_MS;

pub(in crate::routes) fn operations() -> Operations {
    let get = |path| (Method::GET, path);
    Ok(vec![
        Operation::new(
            "getApiAnalyticsRequestCount",
            get("/apis/{apiId}/analytics/requests-count"),
            "Counts the requests to an API, by entrypoint; by default those of a year",
            requests_count,
        )?,
        Operation::new(
            "getAverageMessagesPerRequest",
            get("/apis/{apiId}/analytics/average-messages-per-request"),
            "Returns the mean number of messages per request, by entrypoint; by default of a year",
            messages_per_request,
        )?,
        Operation::new(
            "getAverageConnectionDuration",
            get("/apis/{apiId}/analytics/average-connection-duration"),
            "Returns the mean duration of connections in milliseconds, by entrypoint; by default of a year",
            connection_duration,
        )?,
        Operation::new(
            "getResponseStatusCodes",
            get("/apis/{apiId}/analytics/response-status-ranges"),
            "Counts the responses of an API by status class and entrypoint; by default those of a year",
            api_status_ranges,
        )?,
        Operation::new(
            "getDashboardResponseStatusCodes",
            get("/analytics/response-status-ranges"),
            "Counts the responses in an environment by status class; by default those of a day",
            status_ranges,
        )?,
        Operation::new(
            "getDashboardRequestResponseTime",
            get("/analytics/request-response-time"),
            "Returns the request rate and the latency of an environment; by default of a day",
            request_response_time,
        )?,
        Operation::new(
            "getDashboardTopHits",
            get("/analytics/top-hits"),
            "Lists the APIs with the most requests; by default of a day",
            top_apis,
        )?,
        Operation::new(
            "getEnvironmentTopAppByRequestCount",
            get("/analytics/top-apps-by-request-count"),
            "Lists the applications with the most requests; by default of a day",
            top_applications,
        )?,
        Operation::new(
            "getEnvironmentTopFailedApis",
            get("/analytics/top-failed-apis"),
            "Lists the APIs with the most errors; by default of a day",
            top_failed_apis,
        )?,
    ])
}

#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct RequestsCount {
    total: Option<u64>,
    counts_by_entrypoint: BTreeMap<String, u64>,
    #[serde(flatten)]
    coverage: Coverage,
}

impl Entity for RequestsCount {}

impl From<QueryAnalyticsResponse> for RequestsCount {
    fn from(found: QueryAnalyticsResponse) -> Self {
        let counts = found.groups.iter();
        Self {
            total: known_total(&found).map(|total| total.requests),
            counts_by_entrypoint: counts.map(|one| (one.key.clone(), requests(one))).collect(),
            coverage: Coverage::from(&found),
        }
    }
}

#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct EntrypointAverages {
    /// Null if there is nothing to average.
    average: Option<f64>,
    averages_by_entrypoint: BTreeMap<String, f64>,
    #[serde(flatten)]
    coverage: Coverage,
}

impl Entity for EntrypointAverages {}

/// The values of one entrypoint.
#[derive(Clone, Copy, Debug, Default)]
struct Sample {
    sum: f64,
    count: u64,
}

impl Sample {
    fn of_messages(statistics: Statistics) -> Self {
        Self {
            sum: statistics.messages_published as f64 + statistics.messages_delivered as f64,
            count: statistics.requests,
        }
    }

    /// An entrypoint without streams has only the latencies of its requests.
    fn of_durations(statistics: Statistics) -> Self {
        let (mean, count) = match (statistics.connections_ended, statistics.latency) {
            (0, Some(latency)) => (latency.mean_ms, statistics.requests),
            (ended, _) => (statistics.mean_connection_ms, ended),
        };
        let sum = mean * count as f64;
        Self { sum, count }
    }

    fn mean(self) -> Option<f64> {
        (self.count > 0).then(|| self.sum / self.count as f64)
    }
}

impl EntrypointAverages {
    fn new(found: &QueryAnalyticsResponse, sample: fn(Statistics) -> Sample) -> Self {
        let (mut all, mut averages) = (Sample::default(), BTreeMap::new());
        for group in &found.groups {
            let sample = sample(group.total.unwrap_or_default());
            all.sum += sample.sum;
            all.count += sample.count;
            averages.extend(sample.mean().map(|mean| (group.key.clone(), mean)));
        }
        Self {
            average: all.mean(),
            averages_by_entrypoint: averages,
            coverage: found.into(),
        }
    }
}

#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct StatusRanges {
    /// Counts by the keys `100.0-200.0` to `500.0-600.0`.
    ranges: BTreeMap<String, Option<u64>>,
    /// Only for an API.
    #[serde(skip_serializing_if = "Option::is_none")]
    ranges_by_entrypoint: Option<BTreeMap<String, BTreeMap<String, u64>>>,
    #[serde(flatten)]
    coverage: Coverage,
}

impl Entity for StatusRanges {}

const STATUS_CLASSES: [u32; 5] = [1, 2, 3, 4, 5];

fn range_key(class: u32) -> String {
    format!("{class}00.0-{}00.0", class + 1)
}

fn class_count(by_class: &QueryAnalyticsResponse, class: u32) -> u64 {
    let key = format!("{class}xx");
    let group = by_class.groups.iter().find(|group| group.key == key);
    group.map_or(0, requests)
}

impl From<&QueryAnalyticsResponse> for StatusRanges {
    fn from(by_class: &QueryAnalyticsResponse) -> Self {
        let count = |class| by_class.has_data.then(|| class_count(by_class, class));
        let ranges = STATUS_CLASSES.map(|class| (range_key(class), count(class)));
        Self {
            ranges: ranges.into(),
            ranges_by_entrypoint: None,
            coverage: by_class.into(),
        }
    }
}

/// Times are the latency to the response head, in milliseconds; null without requests.
#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct RequestResponseTime {
    requests_per_second: Option<f64>,
    requests_total: Option<u64>,
    response_min_time: Option<f64>,
    response_max_time: Option<f64>,
    response_avg_time: Option<f64>,
    response_p50_time: Option<f64>,
    response_p90_time: Option<f64>,
    response_p95_time: Option<f64>,
    response_p99_time: Option<f64>,
    #[serde(flatten)]
    coverage: Coverage,
}

impl Entity for RequestResponseTime {}

impl From<QueryAnalyticsResponse> for RequestResponseTime {
    fn from(found: QueryAnalyticsResponse) -> Self {
        let total = known_total(&found);
        let latency = total.and_then(|total| total.latency);
        let seconds = found.to_ms.saturating_sub(found.from_ms) / 1000;
        Self {
            requests_per_second: total.and_then(|total| ratio(total.requests, seconds)),
            requests_total: total.map(|total| total.requests),
            response_min_time: latency.map(|one| one.min_ms),
            response_max_time: latency.map(|one| one.max_ms),
            response_avg_time: latency.map(|one| one.mean_ms),
            response_p50_time: latency.map(|one| one.p50_ms),
            response_p90_time: latency.map(|one| one.p90_ms),
            response_p95_time: latency.map(|one| one.p95_ms),
            response_p99_time: latency.map(|one| one.p99_ms),
            coverage: Coverage::from(&found),
        }
    }
}

#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "TopListOf{T}")]
struct TopList<T> {
    /// At most 1,000; the largest is first.
    data: Vec<T>,
    #[serde(flatten)]
    coverage: Coverage,
}

impl<T: Serialize + JsonSchema + Send> Entity for TopList<T> {}

/// An API or application.
#[derive(Debug, Serialize, JsonSchema)]
struct RequestHits {
    id: String,
    /// The ID, if it is deleted.
    name: String,
    count: u64,
}

#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct FailedApi {
    id: String,
    /// The ID, if it is deleted.
    name: String,
    /// The exchanges that have failed, whatever their status.
    failed_calls: u64,
    /// From 0 to 1.
    failed_calls_ratio: f64,
}

impl FailedApi {
    fn of(group: StatisticsGroup) -> Option<Self> {
        let total = group.total.filter(|total| total.errors > 0)?;
        Some(Self {
            id: group.key,
            name: group.name,
            failed_calls: total.errors,
            failed_calls_ratio: ratio(total.errors, total.requests)?,
        })
    }
}

fn known_total(found: &QueryAnalyticsResponse) -> Option<Statistics> {
    found.has_data.then(|| found.total.unwrap_or_default())
}

fn requests(group: &StatisticsGroup) -> u64 {
    group.total.unwrap_or_default().requests
}

async fn by_entrypoint(
    caller: &Caller,
    input: Input<OfApi, Period>,
) -> Result<QueryAnalyticsResponse, Problem> {
    let query = input.query.query(Some(input.path.api_id), YEAR_MS);
    count(caller, grouped(query, Dimension::Entrypoint)).await
}

async fn requests_count(
    caller: Caller,
    input: Input<OfApi, Period>,
) -> Result<Found<RequestsCount>, Problem> {
    Ok(Found(by_entrypoint(&caller, input).await?.into()))
}

async fn messages_per_request(
    caller: Caller,
    input: Input<OfApi, Period>,
) -> Result<Found<EntrypointAverages>, Problem> {
    let found = by_entrypoint(&caller, input).await?;
    Ok(Found(EntrypointAverages::new(&found, Sample::of_messages)))
}

async fn connection_duration(
    caller: Caller,
    input: Input<OfApi, Period>,
) -> Result<Found<EntrypointAverages>, Problem> {
    let found = by_entrypoint(&caller, input).await?;
    Ok(Found(EntrypointAverages::new(&found, Sample::of_durations)))
}

async fn api_status_ranges(
    caller: Caller,
    input: Input<OfApi, Period>,
) -> Result<Found<StatusRanges>, Problem> {
    let mut query = input.query.query(Some(input.path.api_id), YEAR_MS);
    let by_class = count(&caller, grouped(query.clone(), Dimension::StatusClass)).await?;
    query.to_ms = by_class.to_ms;
    let mut ranges = StatusRanges::from(&by_class);
    let by_entrypoint = ranges.ranges_by_entrypoint.insert(BTreeMap::new());
    // A query groups by only one dimension.
    for class in STATUS_CLASSES {
        if class_count(&by_class, class) == 0 {
            continue;
        }
        let (min, max) = (class * 100, class * 100 + 99);
        query.filter.get_or_insert_default().statuses = vec![StatusRange { min, max }];
        let found = count(&caller, grouped(query.clone(), Dimension::Entrypoint)).await?;
        add_nodes(&mut ranges.coverage.missing_nodes, &found.missing_nodes);
        for group in &found.groups {
            let zeros = || STATUS_CLASSES.map(|class| (range_key(class), 0)).into();
            let counts = by_entrypoint.entry(group.key.clone()).or_insert_with(zeros);
            counts.insert(range_key(class), requests(group));
        }
    }
    Ok(Found(ranges))
}

async fn status_ranges(
    caller: Caller,
    input: Input<Nothing, Period>,
) -> Result<Found<StatusRanges>, Problem> {
    let query = grouped(input.query.query(None, DAY_MS), Dimension::StatusClass);
    Ok(Found(StatusRanges::from(&count(&caller, query).await?)))
}

async fn request_response_time(
    caller: Caller,
    input: Input<Nothing, Period>,
) -> Result<Found<RequestResponseTime>, Problem> {
    let found = count(&caller, input.query.query(None, DAY_MS)).await?;
    Ok(Found(found.into()))
}

async fn top_apis(
    caller: Caller,
    input: Input<Nothing, Period>,
) -> Result<Found<TopList<RequestHits>>, Problem> {
    top_hits(&caller, input.query, Dimension::Api).await
}

async fn top_applications(
    caller: Caller,
    input: Input<Nothing, Period>,
) -> Result<Found<TopList<RequestHits>>, Problem> {
    top_hits(&caller, input.query, Dimension::Application).await
}

async fn top_hits(
    caller: &Caller,
    period: Period,
    by: Dimension,
) -> Result<Found<TopList<RequestHits>>, Problem> {
    let found = count(caller, grouped(period.query(None, DAY_MS), by)).await?;
    let hits = |group: StatisticsGroup| RequestHits {
        count: requests(&group),
        id: group.key,
        name: group.name,
    };
    Ok(Found(TopList {
        coverage: Coverage::from(&found),
        data: found.groups.into_iter().map(hits).collect(),
    }))
}

async fn top_failed_apis(
    caller: Caller,
    input: Input<Nothing, Period>,
) -> Result<Found<TopList<FailedApi>>, Problem> {
    let query = QueryAnalyticsRequest {
        order: Order::Errors.into(),
        ..grouped(input.query.query(None, DAY_MS), Dimension::Api)
    };
    let found = count(&caller, query).await?;
    Ok(Found(TopList {
        coverage: Coverage::from(&found),
        data: found.groups.into_iter().filter_map(FailedApi::of).collect(),
    }))
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use tidegate_proto::admin::v1::Latency;

    use super::*;

    fn group(key: &str, total: Statistics) -> StatisticsGroup {
        StatisticsGroup {
            key: key.to_owned(),
            total: Some(total),
            ..StatisticsGroup::default()
        }
    }

    #[test]
    fn without_reports_numbers_are_null() {
        let mut found = QueryAnalyticsResponse {
            to_ms: 60_000,
            total: Some(Statistics::default()),
            missing_nodes: vec![2],
            ..QueryAnalyticsResponse::default()
        };
        let count = json!(RequestsCount::from(found.clone()));
        assert_eq!(count["total"], json!(null));
        assert_eq!(count["missingNodes"], json!([2]));
        assert_eq!(StatusRanges::from(&found).ranges["200.0-300.0"], None);
        let times = RequestResponseTime::from(found.clone());
        assert_eq!(times.requests_per_second, None);

        found.has_data = true;
        assert_eq!(StatusRanges::from(&found).ranges["500.0-600.0"], Some(0));
        assert_eq!(RequestsCount::from(found).total, Some(0));
    }

    #[test]
    fn averages_are_weighted_by_the_entrypoints_counts() {
        let latency = Some(Latency {
            mean_ms: 10.0,
            ..Latency::default()
        });
        let polls = Statistics {
            requests: 3,
            messages_delivered: 6,
            latency,
            ..Statistics::default()
        };
        let streams = Statistics {
            requests: 1,
            messages_published: 4,
            connections_ended: 1,
            mean_connection_ms: 970.0,
            ..polls
        };
        let found = QueryAnalyticsResponse {
            groups: vec![group("http-get", polls), group("websocket", streams)],
            ..QueryAnalyticsResponse::default()
        };
        let durations = EntrypointAverages::new(&found, Sample::of_durations);
        assert_eq!(durations.average, Some(250.0));
        let messages = json!(EntrypointAverages::new(&found, Sample::of_messages));
        assert_eq!(messages["average"], 4.0);
        let expected = json!({"http-get": 2.0, "websocket": 10.0});
        assert_eq!(messages["averagesByEntrypoint"], expected);
    }
}
