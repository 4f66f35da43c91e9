//! The part of the suite about Kafka requests and records. It writes to files that already have other traffic.

use std::sync::Arc;

use tidegate_control_analytics::Store;
use tidegate_proto::{
    admin::v1::QueryAnalyticsRequest,
    analytics::v1::{Batch, Dimension, EdgeBatch, Measures, Rollup},
};
use tidegate_telemetry::clock::now_ms;
use tidegate_wire::analytics::measures;

use crate::{
    suite::report,
    traffic::{DAY_MS, HOUR_MS, MINUTE_MS},
};

pub(crate) async fn run(store: &Arc<dyn Store>, refresh: impl Fn()) {
    let time_ms = now_ms() - HOUR_MS;
    // Every sum has another value.
    let (mut one, mut both) = (Measures::default(), Measures::default());
    measures::add_sums(&mut one, std::array::from_fn(|index| index as u64 + 1));
    for sequence in [1, 2] {
        measures::add(&mut both, &one);
        let rollup = Rollup {
            time_ms,
            api_id: "orders".to_owned(),
            error_key: "KAFKA_INVALID_RECORD".to_owned(),
            measures: Some(one.clone()),
            ..Rollup::default()
        };
        let batch = EdgeBatch {
            environment: "kafka".to_owned(),
            edge: "kafka-1".to_owned(),
            batch: Some(Batch {
                sequence,
                time_ms,
                rollups: vec![rollup],
                ..Batch::default()
            }),
        };
        store.write(batch).await.unwrap();
    }
    refresh();
    for from_ms in [time_ms - MINUTE_MS, time_ms - 3 * DAY_MS] {
        for group_by in [Dimension::Api, Dimension::Edge, Dimension::ErrorKey] {
            let request = QueryAnalyticsRequest {
                from_ms,
                group_by: group_by.into(),
                ..QueryAnalyticsRequest::default()
            };
            let total = report(store, "kafka", &request).await.groups[0]
                .total
                .unwrap();
            assert_eq!(
                (total.errors, total.kafka.unwrap()),
                (both.errors, both.kafka.unwrap())
            );
        }
    }
}
