//! The cluster as JSON values and lines of text.

use serde_json::{Value, json};
use tidegate_proto::admin::v1 as pb;

use crate::{
    output::{Column, column, wide},
    timestamp,
};

pub(super) const MEMBER_COLUMNS: &[Column] = &[
    column("ID", "id"),
    column("ROLE", "role"),
    column("LEADER", "leader"),
    column("REACHABLE", "reachable"),
    column("REGION", "region"),
    column("REVISION", "revision"),
    column("LAG", "lag"),
    column("DISK FREE", "diskFree"),
    column("GRPC", "grpcAddress"),
    wide("RAFT", "raftAddress"),
    wide("VERSION", "version"),
    wide("LEVEL", "featureLevel"),
    wide("CLOCK AHEAD MS", "clockAheadMs"),
    wide("CERTIFICATE EXPIRES", "certificateExpiresAt"),
];

pub(super) fn member(member: &pb::Member) -> Value {
    let if_reachable = |value: Value| if member.reachable { value } else { Value::Null };
    json!({
        "id": member.id,
        "role": member.role,
        "leader": member.leader,
        "grpcAddress": member.grpc_address,
        "raftAddress": member.raft_address,
        "matchedIndex": (member.matched_index != 0).then_some(member.matched_index),
        "reachable": member.reachable,
        "region": if_reachable(json!(member.region)),
        "version": if_reachable(json!(member.version)),
        "featureLevel": if_reachable(json!(member.feature_level)),
        "revision": if_reachable(json!(member.revision)),
        "lag": if_reachable(json!(member.lag)),
        "diskFree": if_reachable(json!(size(member.disk_free_bytes))),
        "diskFreeBytes": if_reachable(json!(member.disk_free_bytes)),
        "clockAheadMs": if_reachable(json!(member.clock_ahead_ms)),
        "certificateExpiresAt": timestamp::to_text(member.certificate_ends_ms),
    })
}

pub(super) fn cluster(status: &pb::ClusterStatus) -> Value {
    json!({
        "clusterId": status.cluster_id,
        "epoch": status.epoch,
        "revision": status.revision,
        "featureLevel": status.feature_level,
        "featureLevelAvailable": status.feature_level_available,
        "leaderId": (status.leader_id != 0).then_some(status.leader_id),
        "term": status.term,
        "nodeId": status.node_id,
        "changing": status.changing,
        "version": status.version,
        "members": status.members.iter().map(member).collect::<Vec<_>>(),
    })
}

/// Returns a one-line summary of the cluster.
pub(super) fn headline(status: &pb::ClusterStatus) -> String {
    let leader = match status.leader_id {
        0 => "no leader".to_owned(),
        id => format!("node {id} leads"),
    };
    let changing = if status.changing {
        ", membership change in progress"
    } else {
        ""
    };
    format!(
        "cluster {}: epoch {}, revision {}, feature level {}, {leader}{changing}",
        status.cluster_id, status.epoch, status.revision, status.feature_level
    )
}

pub(super) fn diagnosis(diagnosis: &pb::Diagnosis) -> Value {
    let entry = |finding: &pb::Finding| {
        json!({
            "severity": severity(finding),
            "code": finding.code,
            "message": finding.message,
            "remedy": finding.remedy,
        })
    };
    let [findings, advice] = [&diagnosis.findings, &diagnosis.advice]
        .map(|list| list.iter().map(entry).collect::<Vec<_>>());
    json!({ "checks": diagnosis.checks, "findings": findings, "advice": advice })
}

/// Returns the advice under its heading, and then the findings with a summary, so that faults stay in view.
pub(super) fn diagnosis_texts(diagnosis: &pb::Diagnosis) -> Vec<String> {
    let mut texts = Vec::new();
    if !diagnosis.advice.is_empty() {
        texts.push("Before production:".to_owned());
        texts.extend(diagnosis.advice.iter().map(finding_text));
        texts.push("\nHealth of the cluster:".to_owned());
    }
    texts.extend(diagnosis.findings.iter().map(finding_text));
    let found = match diagnosis.findings.len() {
        0 => "no problems".to_owned(),
        1 => "1 problem".to_owned(),
        count => format!("{count} problems"),
    };
    texts.push(format!("{} checks, {found} found", diagnosis.checks));
    texts
}

fn finding_text(finding: &pb::Finding) -> String {
    format!(
        "{}  {}\n  {}\n  → {}",
        severity(finding),
        finding.code,
        finding.message,
        finding.remedy
    )
}

/// What is no error is a warning.
fn severity(finding: &pb::Finding) -> &'static str {
    if finding.severity() == pb::finding::Severity::Error {
        "error"
    } else {
        "warning"
    }
}

/// Formats a byte count with a binary unit.
pub(super) fn size(bytes: u64) -> String {
    const UNITS: [&str; 4] = ["GiB", "MiB", "KiB", "B"];
    let shifts = [30, 20, 10, 0];
    let largest = UNITS.into_iter().zip(shifts);
    let mut fitting = largest.filter(|(_, shift)| bytes >> shift > 0);
    let (unit, shift) = fitting.next().unwrap_or(("B", 0));
    let tenths = (u128::from(bytes) * 10) >> shift;
    match tenths % 10 {
        0 => format!("{} {unit}", tenths / 10),
        tenth => format!("{}.{tenth} {unit}", tenths / 10),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sizes_have_the_largest_unit_that_fits() {
        for (bytes, expected) in [
            (0, "0 B"),
            (1023, "1023 B"),
            (1536, "1.5 KiB"),
            (256 << 20, "256 MiB"),
            (u64::MAX, "17179869183.9 GiB"),
        ] {
            assert_eq!(size(bytes), expected);
        }
    }

    #[test]
    fn text_and_json_have_only_errors_and_warnings() {
        use pb::finding::Severity::{Error, Notice, Warning};
        let finding = |severity: pb::finding::Severity| pb::Finding {
            severity: severity.into(),
            ..pb::Finding::default()
        };
        let found = pb::Diagnosis {
            findings: [Error, Warning, Notice].map(finding).to_vec(),
            advice: vec![finding(Notice)],
            checks: 4,
        };
        let texts = diagnosis_texts(&found);
        let starts: Vec<_> = texts
            .iter()
            .filter_map(|text| text.split_whitespace().next())
            .collect();
        assert_eq!(
            starts.join(" "),
            "Before warning Health error warning warning 4"
        );
        assert_eq!(texts[6], "4 checks, 3 problems found");
        assert_eq!(diagnosis(&found)["findings"][2]["severity"], "warning");
    }

    #[test]
    fn unreachable_member_has_null_fields() {
        let silent = pb::Member {
            id: 2,
            ..pb::Member::default()
        };
        let shown = member(&silent);
        assert_eq!(shown["lag"], Value::Null);
        assert_eq!(shown["diskFree"], Value::Null);
        let responsive = pb::Member {
            reachable: true,
            ..silent
        };
        assert_eq!(member(&responsive)["lag"], 0);
    }
}
