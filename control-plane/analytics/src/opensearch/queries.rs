//! Search requests and their responses. Values are compared exactly, and never parsed as a query.

use serde_json::{Map, Value, json};
use tidegate_model::lenient_structs;
use tidegate_proto::analytics::v1::{Cell, Dimension, LogQuery, Measures, RollupQuery};
use tidegate_wire::analytics::{histogram::BINS, measures, measures::SUM_NAMES};

use crate::{
    condition::{self, Condition},
    schema,
};

/// The engines' default limit of buckets in a response. Each bin of a histogram is one.
const BUCKETS_MAX: usize = 65_535;
/// Cells per response, without histograms.
const PAGE_CELLS: usize = 5000;

fn filter(conditions: &[Condition]) -> Value {
    let any = |alternatives: Vec<Value>| json!({"bool": {"should": alternatives, "minimum_should_match": 1}});
    let clause = |condition: &Condition| match condition {
        Condition::OneOf(field, values) => json!({"terms": {*field: values}}),
        Condition::Within(field, ranges) => any(ranges
            .iter()
            .map(|(min, max)| json!({"range": {*field: {"gte": min, "lte": max}}}))
            .collect()),
        Condition::StartsWith(field, prefix) => json!({"prefix": {*field: prefix}}),
        Condition::IsSet(field) => json!({"term": {*field: true}}),
        Condition::Before(time_ms, id) => any(vec![
            json!({"range": {"time_ms": {"lt": time_ms}}}),
            json!({"range": {"id": {"lt": id}}}),
        ]),
        Condition::NotBefore(field, times) => {
            let earlier = times.iter().map(|(id, ms)| {
        json!({"bool": {"filter": [{"term": {*field: id}}, {"range": {"time_ms": {"lt": ms}}}]}})
    });
            json!({"bool": {"must_not": earlier.collect::<Value>()}})
        }
    };
    json!({"bool": {"filter": conditions.iter().map(clause).collect::<Value>()}})
}

pub(super) fn logs(query: &LogQuery) -> Value {
    let excluded: &[&str] = if query.with_details {
        &[]
    } else {
        &["attributes", "content"]
    };
    json!({
        "query": filter(&condition::of_logs(query)),
        "sort": [{"time_ms": "desc"}, {"id": "desc"}],
        "size": query.limit,
        "track_total_hits": if query.count_limit == 0 { json!(false) } else { json!(query.count_limit) },
        "_source": {"excludes": excluded},
    })
}

/// Returns how many cells a response has, unless it is the last.
pub(super) fn page_size(query: &RollupQuery) -> usize {
    if query.with_histograms {
        BUCKETS_MAX / (BINS + 2)
    } else {
        PAGE_CELLS
    }
}

/// Asks for the cells that follow the key `after`.
pub(super) fn rollups(query: &RollupQuery, after: Option<Value>) -> Value {
    let mut conditions = condition::of_rollups(query);
    conditions.extend([
        Condition::OneOf("table", vec![schema::name(query.table()).to_owned()]),
        Condition::Within(
            "time_ms",
            vec![(query.from_ms, query.to_ms.saturating_sub(1))],
        ),
    ]);
    let group = match query.group_by() {
        // A composite aggregation needs a source, and this one has one value.
        Dimension::Unspecified => "table",
        Dimension::StatusClass => "status_class",
        dimension => schema::column(dimension),
    };
    // Stored documents can lack a region.
    let mut sources = vec![json!({"group": {"terms": {"field": group, "missing_bucket": true}}})];
    if query.interval_ms > 0 {
        let interval = format!("{}ms", query.interval_ms);
        sources.push(
            json!({"time": {"date_histogram": {"field": "time_ms", "fixed_interval": interval}}}),
        );
    }
    let mut composite = json!({"sources": sources, "size": page_size(query)});
    if let Some(after) = after {
        composite["after"] = after;
    }
    let sum = |field: &str| json!({"sum": {"field": field}});
    let mut sums = Map::from_iter(SUM_NAMES.map(|name| (name.to_owned(), sum(name))));
    if query.with_histograms {
        let bins = json!({
            "terms": {"field": "histogram.bin", "size": BINS},
            "aggs": {"count": sum("histogram.count")},
        });
        let nested = json!({"nested": {"path": "histogram"}, "aggs": {"bins": bins}});
        sums.insert("histogram".to_owned(), nested);
    }
    json!({
        "query": filter(&conditions),
        "size": 0,
        "track_total_hits": false,
        "aggs": {"cells": {"composite": composite, "aggs": sums}},
    })
}

lenient_structs! {
    /// A response to [`rollups`].
    pub(super) struct RollupPage<'a> {
        pub buckets: Vec<Bucket<'a>> = "aggregations" / "cells" / "buckets",
        pub after_key: &'a Value = "aggregations" / "cells" / "after_key",
    }

    pub(super) struct Bucket<'a> {
        sums: &'a Value,
        group: &'a Value = "key" / "group",
        time_ms: Option<u64> = "key" / "time",
        bins: Vec<Bin<'a>> = "histogram" / "bins" / "buckets",
    }

    struct Bin<'a> {
        number: Option<u64> = "key",
        count: &'a Value = "count",
    }

    /// A response to [`logs`].
    pub(super) struct LogHits<'a> {
        pub hits: &'a [Value] = "hits" / "hits",
        pub total: Option<u64> = "hits" / "total" / "value",
    }
}

/// Converts one bucket of a response to [`rollups`].
pub(super) fn cell(query: &RollupQuery, bucket: &Bucket<'_>) -> Cell {
    #[expect(
        clippy::cast_possible_truncation,
        clippy::cast_sign_loss,
        reason = "sums are doubles, which hold whole numbers exactly up to 2^53"
    )]
    let sum = |sum: &Value| sum["value"].as_f64().unwrap_or(0.0) as u64;
    let mut total = Measures::default();
    measures::add_sums(&mut total, SUM_NAMES.map(|name| sum(&bucket.sums[name])));
    for bin in &bucket.bins {
        if let Some(number) = bin.number.and_then(|key| key.try_into().ok()) {
            measures::add_to_bin(&mut total, number, sum(bin.count));
        }
    }
    Cell {
        key: match bucket.group {
            _ if query.group_by() == Dimension::Unspecified => String::new(),
            Value::String(text) => text.clone(),
            Value::Null => String::new(),
            status => status.to_string(),
        },
        time_ms: bucket.time_ms.unwrap_or(0),
        measures: Some(total),
    }
}

#[cfg(test)]
mod tests {
    use tidegate_model::lenient::Lenient as _;

    use super::*;

    #[test]
    fn bucket_becomes_a_cell() {
        let bucket = json!({
            "key": {"group": 404, "time": 60_000}, "requests": {"value": 3.0}, "errors": {"value": null},
            "histogram": {"bins": {"buckets": [{"key": 7, "count": {"value": 3.0}}]}},
        });
        let response = json!({"aggregations": {"cells": {"buckets": [bucket]}}});
        let mut query = RollupQuery::default();
        query.set_group_by(Dimension::StatusClass);
        let found = cell(&query, &RollupPage::of(&response).buckets[0]);
        assert_eq!((found.key.as_str(), found.time_ms), ("404", 60_000));
        let total = found.measures.unwrap();
        assert_eq!((total.requests, total.errors), (3, 0));
        assert_eq!(total.latency_bins, [7]);
    }
}
