//! Counts health checks for analytics, and logs those that change the state of an endpoint.

use std::{sync::Arc, time::Duration};

use super::{WatchSource, health_report::CheckedEndpoint};
use crate::{
    access_log::AccessRecord,
    analytics::{Dimensions, RecordKind, Recorder},
    clock::now_ms,
    health::HealthStatus,
    outcome::Outcome,
};

/// Records the checks of one data plane.
pub(super) struct CheckRecorder {
    pub(super) recorder: Recorder,
    pub(super) plane: Arc<dyn WatchSource>,
}

impl CheckRecorder {
    /// Records a check. `failure` is its cause, if it has failed.
    pub(super) fn record(
        &self,
        checked: &CheckedEndpoint,
        (before, after): (HealthStatus, HealthStatus),
        failure: Option<&String>,
        duration: Duration,
    ) {
        if !self.plane.has_analytics(&checked.api) {
            return;
        }
        let dimensions = Dimensions {
            api: checked.api.as_str(),
            endpoint: checked.endpoint.as_str(),
            ..Dimensions::default()
        };
        let outcome = failure.map_or(Outcome::Success, |_| Outcome::Failed);
        let counted = self
            .recorder
            .count(&dimensions, outcome, Some(duration), now_ms());
        // Not sampled: a history of states must be complete, and the schedule limits its rate.
        if before == after || !self.recorder.logs() {
            return;
        }
        let mut record = counted.record(Box::new(AccessRecord {
            api_id: Some(dimensions.api.into()),
            endpoint: Some(checked.endpoint.clone()),
            error_message: failure.cloned(),
            ..AccessRecord::default()
        }));
        record.kind = RecordKind::Health;
        record.attributes = vec![
            ("previous-state", before.as_str().to_owned()),
            ("state", after.as_str().to_owned()),
            ("group", checked.group.clone()),
        ];
        self.recorder.log(record);
    }
}
