//! Run results and the summary table.

use std::{fmt, time::Duration};

use serde::{Deserialize, Serialize};

use crate::{timeline::TimelineSummary, workload::Totals};

/// The result of one run.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Report {
    /// Faults injected.
    pub faults: u64,
    /// Operator API calls that got a response.
    pub operations: u64,
    /// Requests through edges.
    pub requests: u64,
    /// Requests that failed.
    pub failed: u64,
    /// Acknowledged writes that were lost.
    pub lost: u64,
    /// Longest time without an acknowledged write.
    pub pause: Duration,
    /// Number of invariant violations.
    pub violated: u64,
    /// The first violations.
    pub violations: Vec<String>,
    /// Timeline of events.
    pub story: Vec<String>,
}

impl Report {
    pub(crate) fn new(totals: Totals, summary: TimelineSummary) -> Self {
        Self {
            faults: summary.faults,
            operations: totals.operations,
            requests: totals.requests,
            failed: totals.requests_failed,
            lost: totals.lost,
            pause: totals.longest_pause,
            violated: summary.violated,
            violations: summary.violations,
            story: summary.lines,
        }
    }

    /// Creates the report for a run that exited without writing one.
    #[must_use]
    pub fn missing(reason: String) -> Self {
        Self {
            violated: 1,
            violations: vec![reason],
            ..Self::default()
        }
    }
}

/// Header row of the table.
pub const HEADER: Row<&str> = Row([
    "scenario",
    "faults",
    "operations",
    "requests",
    "failed",
    "lost",
    "violated",
    "longest pause",
]);

/// One line of the table.
#[derive(Debug)]
pub struct Row<T>([T; 8]);

impl Row<String> {
    /// Creates the row for one run.
    #[must_use]
    pub fn of(scenario: &str, report: &Report) -> Self {
        Self([
            scenario.to_owned(),
            report.faults.to_string(),
            report.operations.to_string(),
            report.requests.to_string(),
            report.failed.to_string(),
            report.lost.to_string(),
            report.violated.to_string(),
            format!("{:.1} s", report.pause.as_secs_f64()),
        ])
    }
}

impl<T: fmt::Display> fmt::Display for Row<T> {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let [
            name,
            faults,
            operations,
            requests,
            failed,
            lost,
            violated,
            pause,
        ] = &self.0;
        write!(
            formatter,
            "{name:<20}{faults:>7}{operations:>12}{requests:>10}{failed:>8}{lost:>6}{violated:>10}{pause:>15}"
        )
    }
}
