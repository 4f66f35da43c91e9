//! Findings about what is left to upgrade.

use std::collections::BTreeMap;

use tidegate_model::{FindingCode, release::numbers};
use tidegate_proto::admin::v1::{Finding, Member, finding::Severity};

use super::doctor::{CheckContext, CheckResult, finding, ids, listing};

pub(super) fn nodes(context: &CheckContext<'_>, found: &mut Vec<Finding>) -> CheckResult {
    let status = context.status;
    let mut releases = BTreeMap::<_, Vec<&Member>>::new();
    for member in status.members.iter().filter(|member| member.reachable) {
        releases
            .entry((member.feature_level, &member.version))
            .or_default()
            .push(member);
    }
    if releases.len() > 1 {
        let each = releases.iter().map(|((level, version), members)| {
            format!(
                "{version} with feature level {level} on {}",
                ids(members.iter().copied())
            )
        });
        let message = format!(
            "the nodes run different releases: {}",
            each.collect::<Vec<_>>().join("; ")
        );
        let remedy = "finish the upgrade, one node at a time";
        found.push(finding(
            Severity::Notice,
            FindingCode::MixedReleases,
            message,
            remedy,
        ));
    } else if status.feature_level_available > status.feature_level {
        let message = format!(
            "all nodes have feature level {}, the cluster uses {}",
            status.feature_level_available, status.feature_level
        );
        let remedy = "once you no longer need to downgrade: tidegate cluster raise-level";
        found.push(finding(
            Severity::Notice,
            FindingCode::LevelAvailable,
            message,
            remedy,
        ));
    }
    Ok(())
}

pub(super) fn edges(context: &CheckContext<'_>, found: &mut Vec<Finding>) -> CheckResult {
    let newest = context
        .status
        .members
        .iter()
        .map(|member| numbers(&member.version))
        .max()
        .unwrap_or_default();
    let older = context
        .edges
        .iter()
        .filter(|edge| edge.connected && numbers(&edge.version) < newest);
    found.extend(listing(
        Severity::Notice,
        FindingCode::EdgesOutdated,
        "edges run an older release than the nodes",
        older.map(|edge| format!("{} ({})", edge.edge_id, edge.version)),
        "upgrade them, relays first; to list all versions: tidegate edges",
    ));
    Ok(())
}
