//! Diagnoses the store of analytics, as the responding node sees it.

use tidegate_control_analytics::Analytics;
use tidegate_proto::admin::v1::{Finding, finding::Severity};

use super::doctor::finding;

pub(super) fn check(analytics: &Analytics) -> Option<Finding> {
    let message = format!(
        "expired analytics are not deleted: {}",
        analytics.retention_error()?
    );
    let remedy = "check the search engine, and that its user may monitor and delete the indices";
    Some(finding(
        Severity::Warning,
        "ANALYTICS_RETENTION_FAILED",
        message,
        remedy,
    ))
}
