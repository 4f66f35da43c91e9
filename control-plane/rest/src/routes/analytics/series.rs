//! Latency and statuses over time.

use std::collections::BTreeMap;

use http::Method;
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};
use tidegate_proto::{
    admin::v1::{QueryAnalyticsRequest, QueryAnalyticsResponse, StatisticsGroup},
    analytics::v1::Dimension,
};
use tidegate_wire::problem::Problem;

use super::query::{Coverage, DAY_MS, Period, count, whole};
use crate::{
    caller::Caller,
    input::{Input, Nothing, RequestPart},
    operation::Operation,
    response::{Entity, Found},
    routes::{OfApi, Operations},
};

/// The most groups with a series that the service returns.
const SERIES_MAX: u32 = 20;

pub(in crate::routes) fn operations() -> Operations {
    let get = |path| (Method::GET, path);
    Ok(vec![
        Operation::new(
            "getResponseTimeOverTime",
            get("/apis/{apiId}/analytics/response-time-over-time"),
            "Returns the mean latency of an API over time; by default of a day",
            |caller, input: Input<OfApi, Buckets>| {
                latencies(caller, input.query.query(Some(input.path.api_id)))
            },
        )?,
        Operation::new(
            "getResponseStatusOvertime",
            get("/apis/{apiId}/analytics/response-status-overtime"),
            "Counts the responses of an API by status over time; by default of a day",
            |caller, input: Input<OfApi, Buckets>| {
                statuses(caller, input.query.query(Some(input.path.api_id)))
            },
        )?,
        Operation::new(
            "getEnvironmentResponseTimeOverTime",
            get("/analytics/response-time-over-time"),
            "Returns the mean latency of an environment over time; by default of a day",
            |caller, input: Input<Nothing, Buckets>| latencies(caller, input.query.query(None)),
        )?,
        Operation::new(
            "getEnvironmentResponseStatusOvertime",
            get("/analytics/response-status-overtime"),
            "Counts the responses in an environment by status over time; by default of a day",
            |caller, input: Input<Nothing, Buckets>| statuses(caller, input.query.query(None)),
        )?,
    ])
}

#[derive(Clone, Copy, Debug, Deserialize, JsonSchema)]
pub(super) struct Buckets {
    #[serde(flatten)]
    period: Period,
    /// Length of a bucket in milliseconds; 0 for at most 100 buckets. It is rounded up to what is stored, and to make at
    /// most 1,000.
    #[serde(default)]
    interval: u64,
}

impl RequestPart for Buckets {}

impl Buckets {
    pub(super) fn query(self, api: Option<String>) -> QueryAnalyticsRequest {
        QueryAnalyticsRequest {
            with_series: true,
            interval_ms: self.interval,
            ..self.period.query(api, DAY_MS)
        }
    }
}

#[derive(Debug, Serialize, JsonSchema)]
pub(super) struct LatencySeries {
    /// The mean of each bucket in milliseconds; null in a gap, and without requests.
    data: Vec<Option<u64>>,
    #[serde(flatten)]
    coverage: Coverage,
}

impl Entity for LatencySeries {}

impl From<QueryAnalyticsResponse> for LatencySeries {
    fn from(found: QueryAnalyticsResponse) -> Self {
        let buckets = found.buckets.iter();
        let means = buckets.map(|one| Some(whole(one.statistics?.latency?.mean_ms)));
        Self {
            data: means.collect(),
            coverage: Coverage::from(&found),
        }
    }
}

#[derive(Debug, Serialize, JsonSchema)]
struct StatusSeries {
    /// For each of the 20 most frequent statuses, its count in each bucket; null in a gap.
    data: BTreeMap<String, Vec<Option<u64>>>,
    #[serde(flatten)]
    coverage: Coverage,
}

impl Entity for StatusSeries {}

impl From<QueryAnalyticsResponse> for StatusSeries {
    fn from(found: QueryAnalyticsResponse) -> Self {
        let series = |group: &StatisticsGroup| {
            let counts = group.buckets.iter();
            let counts = counts.map(|one| Some(one.statistics?.requests));
            (group.key.clone(), counts.collect())
        };
        // Connections and the bytes of open streams have no status.
        let statuses = found.groups.iter().filter(|group| group.key != "0");
        Self {
            data: statuses.map(series).collect(),
            coverage: Coverage::from(&found),
        }
    }
}

pub(super) async fn latencies(
    caller: Caller,
    query: QueryAnalyticsRequest,
) -> Result<Found<LatencySeries>, Problem> {
    Ok(Found(count(&caller, query).await?.into()))
}

async fn statuses(
    caller: Caller,
    query: QueryAnalyticsRequest,
) -> Result<Found<StatusSeries>, Problem> {
    let query = QueryAnalyticsRequest {
        group_by: Dimension::Status.into(),
        limit: SERIES_MAX,
        ..query
    };
    Ok(Found(count(&caller, query).await?.into()))
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use tidegate_proto::admin::v1::{Latency, Statistics, StatisticsBucket};

    use super::*;

    #[test]
    fn gaps_are_null_and_the_range_starts_with_the_first_bucket() {
        let busy = Statistics {
            requests: 4,
            latency: Some(Latency {
                mean_ms: 11.5,
                ..Latency::default()
            }),
            ..Statistics::default()
        };
        let statistics = [Some(busy), None, Some(Statistics::default())];
        let buckets = statistics.into_iter().zip(1..);
        let buckets = buckets.map(|(statistics, minute)| StatisticsBucket {
            time_ms: minute * 60_000,
            statistics,
        });
        let group = StatisticsGroup {
            key: "200".to_owned(),
            buckets: buckets.collect(),
            ..StatisticsGroup::default()
        };
        let found = QueryAnalyticsResponse {
            from_ms: 70_000,
            to_ms: 190_000,
            interval_ms: 60_000,
            buckets: group.buckets.clone(),
            groups: vec![group],
            ..QueryAnalyticsResponse::default()
        };
        let latencies = json!(LatencySeries::from(found.clone()));
        assert_eq!(latencies["data"], json!([12, null, null]));
        let range = json!({"from": 60_000, "to": 190_000, "interval": 60_000});
        assert_eq!(latencies["timeRange"], range);
        let statuses = json!(StatusSeries::from(found));
        assert_eq!(statuses["data"], json!({"200": [4, null, 0]}));
    }
}
