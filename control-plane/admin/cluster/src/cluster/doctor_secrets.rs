//! Findings about the secrets that edges read. Only edges know their state, so each one is queried.

use std::{
    collections::{BTreeMap, BTreeSet},
    pin::pin,
    time::Duration,
};

use futures::{StreamExt as _, stream};
use tidegate_control_admin_core::Call;
use tidegate_control_distribution::edges::{EdgeDirectory, QueryError};
use tidegate_model::FindingCode;
use tidegate_proto::{
    admin::v1::{Finding, finding::Severity},
    raft::v1::PeerEdge,
    report::v1::SecretReport,
};
use tokio::time::{Instant, sleep_until};

use super::doctor::{CheckContext, CheckResult, finding, listing, names, warning};
use crate::edges::secret_report;

/// Maximum number of edges that are queried at once.
pub(super) const CONCURRENCY_MAX: usize = 256;
/// Timeout for one edge.
pub(super) const QUERY_TIMEOUT: Duration = Duration::from_secs(2);
/// Timeout for all edges together.
pub(super) const TOTAL_TIMEOUT: Duration = Duration::from_secs(3);
/// Maximum number of secrets per state with a finding of their own. An outage of a provider affects all of its secrets.
const FINDINGS_MAX: usize = 10;

/// Queries the connected edges, each listed with its node.
pub(super) async fn query(
    directory: &EdgeDirectory,
    edges: &[(u64, PeerEdge)],
    call: &Call,
) -> SecretReports {
    let end = Instant::now() + TOTAL_TIMEOUT.min(call.deadline.remaining() / 2);
    let (mut reports, mut queries) = (SecretReports::default(), Vec::new());
    for (node, edge) in edges.iter().filter(|(_, edge)| edge.connected) {
        let id = edge.edge_id.as_str();
        reports.missing.insert(id.to_owned());
        queries.push(async move {
            let deadline = end.min(Instant::now() + QUERY_TIMEOUT);
            (id, secret_report(directory, *node, id, deadline).await)
        });
    }
    let responses = stream::iter(queries).buffer_unordered(CONCURRENCY_MAX);
    let mut responses = pin!(responses.take_until(sleep_until(end)));
    while let Some((id, response)) = responses.next().await {
        match response {
            Ok(report) => reports.add(id, report),
            Err(QueryError::NotConnected) => reports.add(id, SecretReport::default()),
            Err(_no_response) => {}
        }
    }
    reports
}

pub(super) fn check(context: &CheckContext<'_>, found: &mut Vec<Finding>) -> CheckResult {
    found.extend(context.secrets.findings());
    Ok(())
}

/// What the edges have reported.
#[derive(Debug, Default)]
pub(super) struct SecretReports {
    failed: BTreeMap<String, Problem>,
    stale: BTreeMap<String, Problem>,
    unlocked: BTreeSet<String>,
    /// Edges that have not responded.
    missing: BTreeSet<String>,
}

/// One reference in one state.
#[derive(Debug, Default)]
struct Problem {
    edges: BTreeSet<String>,
    /// Age of the oldest value in use.
    age_ms: Option<u64>,
    /// The error on the first of `edges`.
    reason: String,
}

impl SecretReports {
    fn add(&mut self, edge: &str, report: SecretReport) {
        self.missing.remove(edge);
        if report.unlocked > 0 {
            self.unlocked.insert(edge.to_owned());
        }
        for secret in report.secrets {
            let problems = match secret.state.as_str() {
                "FAILED" => &mut self.failed,
                "STALE" => &mut self.stale,
                _ => continue,
            };
            let problem = problems.entry(secret.reference).or_default();
            problem.edges.insert(edge.to_owned());
            problem.age_ms = problem.age_ms.max(secret.age_ms);
            if problem.edges.first().is_some_and(|first| first == edge) {
                problem.reason = secret.last_error;
            }
        }
    }

    fn findings(&self) -> Vec<Finding> {
        let mut found = of_secrets(
            &self.failed,
            FindingCode::SecretFailed,
            "no value",
            "correct the secret, its provider or the reference; edges retry automatically, and until then an API \
             that needs it keeps its previous version or responds with 503",
        );
        found.extend(of_secrets(
            &self.stale,
            FindingCode::SecretStale,
            "a stale value",
            "restore access to the provider; edges retry automatically, and use the last value until its lease \
             expires or they restart",
        ));
        found.extend(warning(
            FindingCode::SecretsUnlocked,
            "edges cannot lock the memory of some secrets, which may be swapped to disk",
            &self.unlocked,
            "raise their RLIMIT_MEMLOCK (LimitMEMLOCK in systemd, --ulimit memlock in Docker) and restart them",
        ));
        found.extend(listing(
            Severity::Notice,
            FindingCode::SecretsUnchecked,
            "edges did not respond in time, so their secrets were not checked",
            &self.missing,
            "if this persists: tidegate edges describe EDGE",
        ));
        found
    }
}

fn of_secrets(
    problems: &BTreeMap<String, Problem>,
    code: FindingCode,
    state: &str,
    remedy: &str,
) -> Vec<Finding> {
    let message = |(reference, problem): (&String, &Problem)| {
        let edges = names(problem.edges.iter().map(String::as_str));
        let age = problem.age_ms.map(|ms| Duration::from_secs(ms / 1000));
        let age = age.map(|age| format!(", last read {} ago", humantime::format_duration(age)));
        let (age, reason) = (age.unwrap_or_default(), &problem.reason);
        format!("secret {reference} has {state} on {edges}{age}: {reason}")
    };
    let others = names(problems.keys().skip(FINDINGS_MAX).map(String::as_str));
    let others = (!others.is_empty()).then(|| format!("more secrets have {state}: {others}"));
    let messages = problems
        .iter()
        .take(FINDINGS_MAX)
        .map(message)
        .chain(others);
    messages
        .map(|message| finding(Severity::Warning, code, message, remedy))
        .collect()
}

#[cfg(test)]
mod tests {
    use tidegate_proto::report::v1::SecretStatus;

    use super::*;

    fn secret(reference: &str, state: &str, age_ms: Option<u64>, error: &str) -> SecretStatus {
        SecretStatus {
            reference: reference.to_owned(),
            state: state.to_owned(),
            age_ms,
            lease_remaining_ms: None,
            last_error: error.to_owned(),
        }
    }

    fn report(secrets: Vec<SecretStatus>, unlocked: u32) -> SecretReport {
        SecretReport {
            secrets,
            unlocked,
            omitted: 0,
        }
    }

    fn lines(reports: &SecretReports) -> Vec<String> {
        let findings = reports.findings().into_iter();
        findings
            .map(|one| format!("{}: {}", one.code, one.message))
            .collect()
    }

    #[test]
    fn groups_edges_by_reference() {
        let mut reports = SecretReports {
            missing: ["a", "b", "c"].map(String::from).into(),
            ..SecretReports::default()
        };
        let of_b = vec![
            secret("/v/db", "STALE", Some(90_500), "timeout"),
            secret("/v/gone", "FAILED", None, "not found"),
            secret("/v/new", "PENDING", None, ""),
            secret("/v/fine", "CURRENT", Some(1), ""),
        ];
        reports.add("b", report(of_b, 2));
        reports.add(
            "a",
            report(vec![secret("/v/db", "STALE", Some(5), "sealed")], 0),
        );
        assert_eq!(
            lines(&reports),
            [
                "SECRET_FAILED: secret /v/gone has no value on b: not found",
                "SECRET_STALE: secret /v/db has a stale value on a, b, last read 1m 30s ago: sealed",
                "SECRETS_UNLOCKED: edges cannot lock the memory of some secrets, which may be swapped to disk: b",
                "SECRETS_UNCHECKED: edges did not respond in time, so their secrets were not checked: c",
            ]
        );
    }

    #[test]
    fn outage_of_a_provider_gives_few_findings() {
        let failed = |number| secret(&format!("/v/{number}"), "FAILED", None, "sealed");
        let mut reports = SecretReports::default();
        reports.add("a", report((100..200).map(failed).collect(), 0));
        let lines = lines(&reports);
        assert_eq!(lines.len(), FINDINGS_MAX + 1);
        assert!(
            lines[FINDINGS_MAX].ends_with("/v/114 and 85 more"),
            "{lines:?}"
        );
    }
}
