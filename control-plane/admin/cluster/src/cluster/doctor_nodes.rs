//! Findings about the nodes: their quorum, regions, disks, clocks and certificates.

use std::collections::BTreeSet;

use tidegate_model::FindingCode;
use tidegate_proto::admin::v1::{Finding, Member, finding::Severity};

use super::doctor::{CheckContext, CheckResult, HOUR_MS, finding, ids};

/// Maximum replication lag, in entries, that is not reported.
const LAG_MAX: u64 = 1_000;
/// Clock skew above which nodes may disagree on the validity of tokens and certificates.
const CLOCK_SKEW_MAX_MS: u64 = 2_000;
/// Warning threshold for certificate expiry. Renewal normally happens much earlier.
const CERTIFICATE_WARNING_MS: u64 = HOUR_MS;
/// The only remedy without a quorum, since every membership change needs one.
const RECOVER: &str = "this node may only be cut off, so ask a node of another region first; otherwise restart enough \
 voters. If they are permanently lost, stop all nodes and run on the one with the newest data: tidegate-control recover --force-new-cluster";

pub(super) fn leader(context: &CheckContext<'_>, found: &mut Vec<Finding>) -> CheckResult {
    if context.status.leader_id != 0 {
        return Ok(());
    }
    found.push(finding(
        Severity::Error,
        FindingCode::NoLeader,
        "no leader: writes are unavailable, and edges keep serving their current configuration",
        RECOVER,
    ));
    Ok(())
}

pub(super) fn quorum(context: &CheckContext<'_>, found: &mut Vec<Finding>) -> CheckResult {
    let voters = context.voters().count();
    let alive = context.voters().filter(|voter| voter.reachable).count();
    let dead = ids(context.voters().filter(|voter| !voter.reachable));
    let needed = voters / 2 + 1;
    if alive >= voters || voters == 0 {
        return Ok(());
    }
    let remedy = "restart it, or replace it: tidegate cluster replace NODE --with NEW. If it is running but \
     was down during a CA rotation, stop it and give it a copy of another node's \
     cluster.key";
    let message = format!(
        "{alive} of {voters} voters are reachable, {needed} are needed; unreachable: {dead}"
    );
    if alive < needed {
        found.push(finding(
            Severity::Error,
            FindingCode::NoQuorum,
            message,
            RECOVER,
        ));
    } else if alive == needed {
        let message = format!("{message}; one more failure stops all writes");
        found.push(finding(
            Severity::Warning,
            FindingCode::QuorumAtRisk,
            message,
            remedy,
        ));
    } else {
        found.push(finding(
            Severity::Warning,
            FindingCode::VoterUnreachable,
            message,
            remedy,
        ));
    }
    Ok(())
}

pub(super) fn voters(context: &CheckContext<'_>, found: &mut Vec<Finding>) -> CheckResult {
    let count = context.voters().count();
    if count == 1 {
        found.push(finding(
            Severity::Notice,
            FindingCode::OneVoter,
            "there is only one voter: if it fails, writes stop, and its disk has the only copy of the data",
            "add two nodes and promote them: tidegate cluster add HOST:PORT, tidegate cluster promote NODE",
        ));
    } else if count.is_multiple_of(2) && count > 0 {
        let message = format!(
            "{count} voters tolerate no more failures than {}",
            count - 1
        );
        let remedy = "promote one more, or demote one: tidegate cluster promote|demote NODE";
        found.push(finding(
            Severity::Notice,
            FindingCode::EvenVoters,
            message,
            remedy,
        ));
    }
    Ok(())
}

/// Names each region whose loss stops writes, if nodes run in several. An unreachable node has no known region.
pub(super) fn majority(context: &CheckContext<'_>, found: &mut Vec<Finding>) -> CheckResult {
    let regions = context
        .status
        .members
        .iter()
        .map(|member| member.region.as_str());
    let regions: BTreeSet<_> = regions.filter(|region| !region.is_empty()).collect();
    if regions.len() < 2 {
        return Ok(());
    }
    let voters = context.voters().count();
    for region in regions {
        let here = context
            .voters()
            .filter(|voter| voter.region == region)
            .count();
        if here * 2 >= voters {
            let code = FindingCode::MajorityInOneRegion;
            let message = format!(
                "the region {region} has {here} of {voters} voters: its loss stops all writes, and no edge can join then"
            );
            found.push(finding(Severity::Notice, code, message, code.remedy()));
        }
    }
    Ok(())
}

pub(super) fn membership_change(
    context: &CheckContext<'_>,
    found: &mut Vec<Finding>,
) -> CheckResult {
    if context.status.changing {
        found.push(finding(
            Severity::Warning,
            FindingCode::ChangeUnfinished,
            "a membership change is in progress or was interrupted; until it finishes, writes need both majorities",
            "if this persists: tidegate cluster repair",
        ));
    }
    Ok(())
}

pub(super) fn members(context: &CheckContext<'_>, found: &mut Vec<Finding>) -> CheckResult {
    let is_unreachable = |member: &&Member| member.role != "voter" && !member.reachable;
    let learners = ids(context.status.members.iter().filter(is_unreachable));
    if !learners.is_empty() {
        let message = format!("unreachable: {learners}");
        let remedy = "start it, or remove it: tidegate cluster remove NODE";
        found.push(finding(
            Severity::Warning,
            FindingCode::LearnerUnreachable,
            message,
            remedy,
        ));
    }
    for member in context
        .status
        .members
        .iter()
        .filter(|member| member.lag > LAG_MAX)
    {
        let message = format!("node {} is {} entries behind", member.id, member.lag);
        let remedy = "it catches up by itself unless its disk or network is too slow; see its log";
        found.push(finding(
            Severity::Warning,
            FindingCode::MemberBehind,
            message,
            remedy,
        ));
    }
    Ok(())
}

pub(super) fn disks(context: &CheckContext<'_>, found: &mut Vec<Finding>) -> CheckResult {
    for member in context
        .status
        .members
        .iter()
        .filter(|member| member.reachable)
    {
        let (free, reserve) = (member.disk_free_bytes, member.disk_reserve_bytes);
        let free_mib = free >> 20;
        if free < reserve {
            let message = format!(
                "the disk of node {} is nearly full ({free_mib} MiB free): it rejects writes as leader",
                member.id
            );
            let remedy = if member.leader {
                "free some space; until then: tidegate cluster transfer-leader"
            } else {
                "free some space"
            };
            found.push(finding(
                Severity::Error,
                FindingCode::DiskFull,
                message,
                remedy,
            ));
        } else if free < reserve.saturating_add(member.snapshot_bytes) {
            let message = format!(
                "the disk of node {} has {free_mib} MiB left, not enough for the next Raft \
                 snapshot: its log grows until there is space",
                member.id
            );
            let needed_mib = reserve.saturating_add(member.snapshot_bytes) >> 20;
            let remedy = format!("free some space, until {needed_mib} MiB are available");
            found.push(finding(
                Severity::Warning,
                FindingCode::SnapshotNoRoom,
                message,
                remedy,
            ));
        } else if free < reserve.saturating_mul(4) {
            let message = format!("the disk of node {} has {free_mib} MiB left", member.id);
            let remedy = format!("free some space; writes stop at {} MiB", reserve >> 20);
            found.push(finding(
                Severity::Warning,
                FindingCode::DiskLow,
                message,
                remedy,
            ));
        }
    }
    Ok(())
}

pub(super) fn clocks(context: &CheckContext<'_>, found: &mut Vec<Finding>) -> CheckResult {
    for member in &context.status.members {
        let skew_ms = member.clock_ahead_ms.unsigned_abs();
        if skew_ms > CLOCK_SKEW_MAX_MS {
            let side = if member.clock_ahead_ms > 0 {
                "ahead of"
            } else {
                "behind"
            };
            let message = format!(
                "the clock of node {} is {} s {side} that of node {}",
                member.id,
                skew_ms / 1000,
                context.status.node_id
            );
            let remedy = "synchronise the clocks (NTP): the validity of tokens, keys and certificates depends on them";
            found.push(finding(
                Severity::Warning,
                FindingCode::ClockSkew,
                message,
                remedy,
            ));
        }
    }
    Ok(())
}

pub(super) fn certificates(context: &CheckContext<'_>, found: &mut Vec<Finding>) -> CheckResult {
    let members = context.status.members.iter();
    for member in members.filter(|member| member.certificate_ends_ms != 0) {
        let left_ms = member.certificate_ends_ms.saturating_sub(context.now_ms);
        if left_ms > CERTIFICATE_WARNING_MS {
            continue;
        }
        let (severity, what) = match left_ms {
            0 => (Severity::Error, "has expired"),
            _ => (Severity::Warning, "expires soon and was not renewed"),
        };
        let message = format!("the certificate of node {} {what}", member.id);
        let remedy = "nodes renew their certificates automatically: see the CERTIFICATE alarm in its log for the cause";
        found.push(finding(
            severity,
            FindingCode::NodeCertificateExpiry,
            message,
            remedy,
        ));
    }
    Ok(())
}
