//! The health checks of an API's endpoints.

use std::collections::BTreeMap;

use http::Method;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidegate_proto::{
    admin::v1::{QueryAnalyticsRequest, QueryAnalyticsResponse, SearchLogsRequest, Statistics},
    analytics::v1::{Dimension, LogFilter, LogRecord, LogType},
};
use tidegate_wire::problem::Problem;

use super::{
    query::{
        Coverage, DAY_MS, LogPage, Period, RECORDS_MAX, count, grouped, ratio, scan, search_page,
        unless_empty, whole,
    },
    series::{Buckets, latencies},
};
use crate::{
    caller::Caller,
    input::{Input, RequestPart},
    operation::Operation,
    paging::{Page, Paging},
    response::{Entity, Found},
    routes::{OfApi, Operations},
    timestamp::Timestamp,
};

/// The service's maximum page size.
const PAGE_SIZE: u32 = 1000;

pub(in crate::routes) fn operations() -> Operations {
    let get = |path| (Method::GET, path);
    Ok(vec![
        Operation::new(
            "getApiAvailability",
            get("/apis/{apiId}/health/availability"),
            "Returns the share of successful health checks, from 0 to 1; by default of a day",
            |caller, input| summarise(caller, input, availability),
        )?,
        Operation::new(
            "getApiHealthAverageResponseTime",
            get("/apis/{apiId}/health/average-response-time"),
            "Returns the mean latency of health checks in milliseconds; by default of a day",
            |caller, input| summarise(caller, input, mean_latency),
        )?,
        Operation::new(
            "getApiHealthAverageResponseTimeOvertime",
            get("/apis/{apiId}/health/average-response-time-overtime"),
            "Returns the mean latency of health checks over time; by default of a day",
            |caller, input: Input<OfApi, Buckets>| {
                let query = input.query.query(Some(input.path.api_id));
                latencies(caller, of_checks(query))
            },
        )?,
        Operation::new(
            "getApiHealthLogs",
            get("/apis/{apiId}/health/logs"),
            "Lists the health checks that changed the state of an endpoint, newest first",
            logs,
        )?,
    ])
}

#[derive(Debug, Deserialize, JsonSchema)]
struct Grouping {
    #[serde(flatten)]
    period: Period,
    /// What to group by; `endpoint` by default.
    #[serde(default)]
    field: HealthField,
}

impl RequestPart for Grouping {}

#[derive(Clone, Copy, Debug, Default, Deserialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
enum HealthField {
    #[default]
    Endpoint,
    Gateway,
}

#[derive(Debug, Serialize, JsonSchema)]
#[schemars(rename = "HealthSummary_{T}")]
struct HealthSummary<T> {
    /// Null without checks.
    global: Option<T>,
    /// By the name of the endpoint or edge.
    group: BTreeMap<String, T>,
    #[serde(flatten)]
    coverage: Coverage,
}

impl<T: Serialize + JsonSchema + Send> Entity for HealthSummary<T> {}

impl<T> HealthSummary<T> {
    fn new(found: &QueryAnalyticsResponse, measure: fn(Statistics) -> Option<T>) -> Self {
        let groups = found.groups.iter();
        let groups = groups.filter_map(|one| Some((one.key.clone(), measure(one.total?)?)));
        Self {
            global: found.total.and_then(measure),
            group: groups.collect(),
            coverage: found.into(),
        }
    }
}

/// Has four decimals, as Gravitee's does.
fn availability(checks: Statistics) -> Option<f64> {
    let passed = checks.requests.saturating_sub(checks.errors);
    ratio(passed, checks.requests).map(|share| (share * 10_000.0).round() / 10_000.0)
}

fn mean_latency(checks: Statistics) -> Option<u64> {
    checks.latency.map(|latency| whole(latency.mean_ms))
}

fn of_checks(query: QueryAnalyticsRequest) -> QueryAnalyticsRequest {
    QueryAnalyticsRequest {
        health: true,
        ..query
    }
}

async fn summarise<T>(
    caller: Caller,
    input: Input<OfApi, Grouping>,
    measure: fn(Statistics) -> Option<T>,
) -> Result<Found<HealthSummary<T>>, Problem> {
    let by = match input.query.field {
        HealthField::Endpoint => Dimension::Endpoint,
        HealthField::Gateway => Dimension::Edge,
    };
    let query = input.query.period.query(Some(input.path.api_id), DAY_MS);
    let found = count(&caller, of_checks(grouped(query, by))).await?;
    Ok(Found(HealthSummary::new(&found, measure)))
}

#[derive(Debug, Deserialize, JsonSchema)]
struct HealthLogFilter {
    #[serde(flatten)]
    paging: Paging,
    #[serde(flatten)]
    period: Period,
    /// Only checks that passed, or only those that failed.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    #[schemars(with = "bool")]
    success: Option<bool>,
}

impl RequestPart for HealthLogFilter {}

#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct HealthCheckLog {
    id: String,
    timestamp: Timestamp,
    endpoint_name: String,
    /// Name of the edge.
    gateway_id: String,
    /// In milliseconds.
    response_time: u64,
    success: bool,
    /// A check has one step.
    steps: [HealthCheckStep; 1],
}

#[derive(Debug, Serialize, JsonSchema)]
struct HealthCheckStep {
    name: &'static str,
    success: bool,
    /// Why it failed.
    #[serde(skip_serializing_if = "Option::is_none")]
    message: Option<String>,
}

impl From<LogRecord> for HealthCheckLog {
    fn from(record: LogRecord) -> Self {
        Self {
            id: record.id,
            timestamp: Timestamp(record.time_ms),
            endpoint_name: record.endpoint,
            gateway_id: record.edge,
            response_time: whole(record.latency_us as f64 / 1000.0),
            success: !record.failed,
            steps: [HealthCheckStep {
                name: "default-step",
                success: !record.failed,
                message: unless_empty(record.error_message),
            }],
        }
    }
}

async fn logs(
    caller: Caller,
    input: Input<OfApi, HealthLogFilter>,
) -> Result<Found<LogPage<HealthCheckLog>>, Problem> {
    let (paging, success) = (input.query.paging, input.query.success);
    let filter = LogFilter {
        types: vec![LogType::Health.into()],
        only_failed: success == Some(false),
        ..LogFilter::default()
    };
    let request = input.query.period.search(Some(input.path.api_id), filter);
    let ((records, total), missing_nodes) = if success == Some(true) {
        // The service selects only failures.
        let request = SearchLogsRequest {
            page_size: PAGE_SIZE,
            ..request
        };
        let mut passed = Vec::new();
        let keep = |record: LogRecord| passed.extend((!record.failed).then_some(record));
        let missing_nodes = scan(&caller, request, RECORDS_MAX / PAGE_SIZE, keep).await?;
        (paging.of(passed), missing_nodes)
    } else {
        let found = search_page(&caller, request, paging).await?;
        ((found.records, found.total_size), found.missing_nodes)
    };
    let logs = records.into_iter().map(HealthCheckLog::from).collect();
    Ok(Found(LogPage {
        page: Page::new(&caller, paging, logs, total),
        missing_nodes,
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn availability_is_unknown_without_checks() {
        let checks = |requests, errors| Statistics {
            requests,
            errors,
            ..Statistics::default()
        };
        assert_eq!(availability(checks(3, 1)), Some(0.6667));
        assert_eq!(availability(checks(3, 3)), Some(0.0));
        assert_eq!(availability(checks(0, 0)), None);
    }
}
