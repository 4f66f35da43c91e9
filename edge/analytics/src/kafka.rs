//! Converts the counts of Kafka connections to their wire format.

use tidegate_edge_core::{
    analytics::{KafkaOutcomes, KafkaUsage},
    outcome::Outcome,
};
use tidegate_proto::analytics::v1::{KafkaCounts, KafkaRecordCounts, KafkaRequestCounts};

/// Returns the counts of requests, without records.
#[must_use]
pub fn kafka_requests(outcomes: &KafkaOutcomes) -> KafkaCounts {
    let [produce, fetch] = [outcomes.produce, outcomes.fetch].map(|counts| {
        Some(KafkaRequestCounts {
            requests: counts.iter().sum(),
            errors: counts[Outcome::Failed as usize],
            rejected: counts[Outcome::Rejected as usize],
            client_errors: counts[Outcome::ClientError as usize],
            abandoned: counts[Outcome::Abandoned as usize],
        })
    });
    KafkaCounts {
        produce,
        fetch,
        records: None,
    }
}

pub(crate) fn kafka_counts(usage: &KafkaUsage) -> KafkaCounts {
    let [passed, changed, filtered, rejected, unreadable] = usage.records;
    KafkaCounts {
        records: Some(KafkaRecordCounts {
            passed,
            changed,
            filtered,
            rejected,
            unreadable,
        }),
        ..kafka_requests(&usage.requests)
    }
}
