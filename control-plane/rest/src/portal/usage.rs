//! The request counts and logs of the calling user's applications.

use std::collections::BTreeMap;

use http::Method;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidegate_proto::{
    admin::v1::{QueryAnalyticsRequest, SearchLogsRequest},
    analytics::v1::{Dimension, Filter, LogRecord},
};
use tidegate_wire::problem::Problem;

use super::{
    applications::OfApplication,
    list::{List, Operations, PageQuery, SIZE_MAX},
};
use crate::{
    caller::Caller,
    input::{Input, RequestPart, invalid_field},
    operation::Operation,
    response::{Entity, Found},
};

pub(super) fn operations() -> Operations {
    let counts = (Method::GET, "/applications/{applicationId}/analytics");
    let records = (Method::GET, "/applications/{applicationId}/logs");
    Ok(vec![
        Operation::new("getAnalytics", counts, "Counts requests", analytics)?,
        Operation::new("getLogs", records, "Lists requests", logs)?,
    ])
}

/// In milliseconds since 1970; 0 for the default of the gRPC method.
#[derive(Debug, Default, Deserialize, JsonSchema)]
#[serde(default)]
struct Range {
    from: u64,
    to: u64,
}

#[derive(Debug, Deserialize, JsonSchema)]
struct Count {
    #[serde(flatten)]
    range: Range,
    r#type: String,
    #[serde(default)]
    field: String,
}

impl RequestPart for Count {}

#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "lowercase")]
enum Analytics {
    Hits(u64),
    /// By the value of a field.
    Values(BTreeMap<String, u64>),
}

impl Entity for Analytics {}

#[derive(Debug, Deserialize, JsonSchema)]
struct Search {
    #[serde(flatten)]
    range: Range,
    #[serde(flatten)]
    page: PageQuery,
}

impl RequestPart for Search {}

#[derive(Debug, Serialize, JsonSchema)]
#[serde(rename_all = "camelCase")]
struct Log {
    id: String,
    timestamp: u64,
    transaction_id: String,
    api: String,
    plan: String,
    method: String,
    path: String,
    status: u32,
    /// In milliseconds.
    response_time: u64,
    request_content_length: u64,
    response_content_length: u64,
}

impl From<LogRecord> for Log {
    fn from(record: LogRecord) -> Self {
        Self {
            id: record.request_id,
            timestamp: record.time_ms,
            transaction_id: record.transaction_id,
            api: record.api_id,
            plan: record.plan_id,
            method: record.method,
            path: record.path,
            status: record.status,
            response_time: record.latency_us / 1000,
            request_content_length: record.request_bytes,
            response_content_length: record.response_bytes,
        }
    }
}

fn filter(path: OfApplication) -> Filter {
    Filter {
        applications: vec![path.application_id],
        ..Filter::default()
    }
}

async fn analytics(
    caller: Caller,
    input: Input<OfApplication, Count>,
) -> Result<Found<Analytics>, Problem> {
    let query = input.query;
    let group_by = match (&*query.r#type.to_uppercase(), &*query.field) {
        ("COUNT", _) => Dimension::Unspecified,
        ("GROUP_BY", "api") => Dimension::Api,
        ("GROUP_BY", "plan") => Dimension::Plan,
        ("GROUP_BY", "status") => Dimension::Status,
        ("GROUP_BY", _) => return Err(invalid_field("field", "expected api, plan or status")),
        _ => return Err(invalid_field("type", "expected COUNT or GROUP_BY")),
    };
    let request = QueryAnalyticsRequest {
        environment: caller.environment.clone(),
        from_ms: query.range.from,
        to_ms: query.range.to,
        filter: Some(filter(input.path)),
        group_by: group_by.into(),
        limit: SIZE_MAX,
        ..QueryAnalyticsRequest::default()
    };
    let found = caller
        .consumer()
        .query_analytics(request)
        .await?
        .into_inner();
    let groups = found.groups.into_iter();
    let values = groups.map(|group| (group.key, group.total.unwrap_or_default().requests));
    Ok(Found(match group_by {
        Dimension::Unspecified => Analytics::Hits(found.total.unwrap_or_default().requests),
        _ => Analytics::Values(values.collect()),
    }))
}

async fn logs(
    caller: Caller,
    input: Input<OfApplication, Search>,
) -> Result<Found<List<Log>>, Problem> {
    let Search { range, page } = input.query;
    let request = SearchLogsRequest {
        environment: caller.environment.clone(),
        from_ms: range.from,
        to_ms: range.to,
        filter: Some(filter(input.path)),
        skip: page.paging().skip(),
        page_size: page.paging().size(),
        with_total_size: true,
        ..SearchLogsRequest::default()
    };
    let found = caller.consumer().search_logs(request).await?.into_inner();
    let records = found.records.into_iter().map(Log::from).collect();
    Ok(page.list(records, found.total_size))
}
