//! What is wrong with the cluster, and the command that mends it.

use std::time::Duration;

use tidegate_proto::{
    admin::v1::{ClusterStatus, Diagnosis, Finding, Member, finding::Severity},
    raft::v1::PeerEdge,
};
use tidegate_state::{StateReader, TokenRecord};
use tidegate_telemetry::clock::now_ms;

use super::{doctor_edges, service::ClusterService};
use crate::{Call, Fault, has_joined_by, lasting_join_tokens};

/// Entries a member may lack without anybody being told.
const LAG_MAX: u64 = 1_000;
/// Difference of clocks from which on tokens and certificates are judged differently by different nodes.
const CLOCKS_APART_MS: u64 = 2_000;
const HOUR_MS: u64 = 60 * 60 * 1000;
/// Certificates are renewed long before only so much is left of them.
const CERTIFICATE_LEFT_MS: u64 = HOUR_MS;
/// Time that operators get to replace a join token where new edges read it.
const JOIN_TOKEN_LEFT_MS: u64 = 14 * 24 * HOUR_MS;
/// Names listed in one finding.
const NAMES_MAX: usize = 5;
/// The only remedy without a majority: every change of members needs one.
const RECOVER: &str = "bring back enough voters; if they are lost for good, stop all nodes and run on the one with the \
                       newest data: tidegate-control recover --force-new-cluster";

impl ClusterService {
    pub(super) async fn diagnosis(&self, call: &Call) -> Result<Diagnosis, Fault> {
        let status = self.status(call).await?;
        let listed = self.edges.list().await.into_iter().map(|(_, edge)| edge);
        let check = |state: &dyn StateReader| doctor_edges::check(state, listed.collect());
        let (listed, of_edges) = self.store.read_local(call, check).await?;
        // A linearizable read would fail without a leader, which is one of the things to diagnose.
        let state = self.store.consensus().state();
        let join_tokens = lasting_join_tokens(&state)?;
        let mut edges = Vec::new();
        for edge in listed {
            // Pods and autoscaled machines disappear all the time.
            if edge.connected || !has_joined_by(&state, &edge.edge_id, &join_tokens)? {
                edges.push(edge);
            }
        }
        let mut diagnosis = diagnose(&Facts {
            status: &status,
            edges: &edges,
            join_tokens: &join_tokens,
            now_ms: now_ms(),
        });
        doctor_edges::add(&mut diagnosis, of_edges);
        Ok(diagnosis)
    }
}

/// Everything that is looked at; each check tells what it finds.
const CHECKS: &[fn(&Facts<'_>, &mut Vec<Finding>)] = &[
    leader,
    quorum,
    voters,
    unfinished,
    members,
    disks,
    clocks,
    certificates,
    join_tokens,
    releases,
    edges_behind,
    edges_refusing,
    edge_caches,
];

struct Facts<'a> {
    status: &'a ClusterStatus,
    edges: &'a [PeerEdge],
    /// Long-lived ones that still have uses.
    join_tokens: &'a [TokenRecord],
    now_ms: u64,
}

impl Facts<'_> {
    fn voters(&self) -> impl Iterator<Item = &Member> {
        let members = self.status.members.iter();
        members.filter(|member| member.role == "voter")
    }
}

fn diagnose(facts: &Facts<'_>) -> Diagnosis {
    let mut findings = Vec::new();
    for check in CHECKS {
        check(facts, &mut findings);
    }
    findings.sort_by_key(|finding| std::cmp::Reverse(finding.severity));
    Diagnosis {
        findings,
        checks: u32::try_from(CHECKS.len()).unwrap_or(u32::MAX),
    }
}

pub(super) fn finding(
    severity: Severity,
    code: &str,
    message: impl Into<String>,
    remedy: impl Into<String>,
) -> Finding {
    Finding {
        severity: severity.into(),
        code: code.to_owned(),
        message: message.into(),
        remedy: remedy.into(),
    }
}

pub(super) fn names<'a>(all: impl Iterator<Item = &'a str>) -> String {
    let all: Vec<&str> = all.collect();
    let shown = all.get(..NAMES_MAX).unwrap_or(&all).join(", ");
    match all.len().saturating_sub(NAMES_MAX) {
        0 => shown,
        more => format!("{shown} and {more} more"),
    }
}

fn ids<'a>(members: impl Iterator<Item = &'a Member>) -> String {
    let ids: Vec<String> = members
        .map(|member| format!("node {}", member.id))
        .collect();
    names(ids.iter().map(String::as_str))
}

fn leader(facts: &Facts<'_>, found: &mut Vec<Finding>) {
    if facts.status.leader_id != 0 {
        return;
    }
    found.push(finding(
        Severity::Error,
        "NO_LEADER",
        "no leader: nothing can be written, edges go on with what they have",
        RECOVER,
    ));
}

fn quorum(facts: &Facts<'_>, found: &mut Vec<Finding>) {
    let voters = facts.voters().count();
    let alive = facts.voters().filter(|voter| voter.reachable).count();
    let dead = ids(facts.voters().filter(|voter| !voter.reachable));
    let needed = voters / 2 + 1;
    if alive >= voters || voters == 0 {
        return;
    }
    let remedy = "bring it back, or replace it: tidegate cluster replace NODE --with NEW. If it runs and was off while the \
                  authority was rotated, stop it and give it a copy of another node's cluster.key";
    let message =
        format!("{alive} of {voters} voters answer, {needed} are needed; {dead} is silent");
    if alive < needed {
        found.push(finding(Severity::Error, "NO_QUORUM", message, RECOVER));
    } else if alive == needed {
        let message = format!("{message}; one more failure stops all writes");
        found.push(finding(
            Severity::Warning,
            "QUORUM_AT_RISK",
            message,
            remedy,
        ));
    } else {
        found.push(finding(Severity::Warning, "VOTER_SILENT", message, remedy));
    }
}

fn voters(facts: &Facts<'_>, found: &mut Vec<Finding>) {
    let count = facts.voters().count();
    if count == 1 {
        found.push(finding(
            Severity::Notice,
            "ONE_VOTER",
            "there is one voter: without it nothing can be written, and its disk is the only one",
            "add two nodes and promote them: tidegate cluster add HOST:PORT, tidegate cluster promote NODE",
        ));
    } else if count.is_multiple_of(2) && count > 0 {
        let message = format!("{count} voters survive no more failures than {}", count - 1);
        let remedy = "promote one more, or demote one: tidegate cluster promote|demote NODE";
        found.push(finding(Severity::Notice, "EVEN_VOTERS", message, remedy));
    }
}

fn unfinished(facts: &Facts<'_>, found: &mut Vec<Finding>) {
    if facts.status.changing {
        found.push(finding(
            Severity::Warning,
            "CHANGE_UNFINISHED",
            "a change of voters is under way or was cut off; until it is finished writes need both majorities",
            "if it stays: tidegate cluster repair",
        ));
    }
}

fn members(facts: &Facts<'_>, found: &mut Vec<Finding>) {
    let silent = |member: &&Member| member.role != "voter" && !member.reachable;
    let learners = ids(facts.status.members.iter().filter(silent));
    if !learners.is_empty() {
        let message = format!("{learners} does not answer");
        let remedy = "start it, or let it go: tidegate cluster remove NODE";
        found.push(finding(
            Severity::Warning,
            "LEARNER_SILENT",
            message,
            remedy,
        ));
    }
    for member in facts
        .status
        .members
        .iter()
        .filter(|member| member.lag > LAG_MAX)
    {
        let message = format!("node {} is {} entries behind", member.id, member.lag);
        let remedy = "it catches up by itself unless its disk or network is too slow; see its log";
        found.push(finding(Severity::Warning, "MEMBER_BEHIND", message, remedy));
    }
}

fn disks(facts: &Facts<'_>, found: &mut Vec<Finding>) {
    for member in facts
        .status
        .members
        .iter()
        .filter(|member| member.reachable)
    {
        let (free, reserve) = (member.disk_free_bytes, member.disk_reserve_bytes);
        let free_mib = free >> 20;
        if free < reserve {
            let message = format!(
                "the disk of node {} is nearly full ({free_mib} MiB free): it takes no writes as leader",
                member.id
            );
            let remedy = if member.leader {
                "free some space; until then: tidegate cluster transfer-leader"
            } else {
                "free some space"
            };
            found.push(finding(Severity::Error, "DISK_FULL", message, remedy));
        } else if free < reserve.saturating_add(member.snapshot_bytes) {
            let message = format!(
                "the disk of node {} has {free_mib} MiB left, too few for the next Raft snapshot: its log grows until it \
                 can be made",
                member.id
            );
            let needed_mib = reserve.saturating_add(member.snapshot_bytes) >> 20;
            let remedy = format!("free some space, until {needed_mib} MiB are left");
            found.push(finding(
                Severity::Warning,
                "SNAPSHOT_NO_ROOM",
                message,
                remedy,
            ));
        } else if free < reserve.saturating_mul(4) {
            let message = format!("the disk of node {} has {free_mib} MiB left", member.id);
            let remedy = format!("free some space; writes end at {} MiB", reserve >> 20);
            found.push(finding(Severity::Warning, "DISK_LOW", message, remedy));
        }
    }
}

fn clocks(facts: &Facts<'_>, found: &mut Vec<Finding>) {
    for member in &facts.status.members {
        let apart = member.clock_ahead_ms.unsigned_abs();
        if apart > CLOCKS_APART_MS {
            let side = if member.clock_ahead_ms > 0 {
                "ahead of"
            } else {
                "behind"
            };
            let message = format!(
                "the clock of node {} is {} s {side} that of node {}",
                member.id,
                apart / 1000,
                facts.status.node_id
            );
            let remedy = "synchronise the clocks (NTP): dates of tokens, keys and certificates depend on them";
            found.push(finding(Severity::Warning, "CLOCKS_APART", message, remedy));
        }
    }
}

fn certificates(facts: &Facts<'_>, found: &mut Vec<Finding>) {
    let members = facts.status.members.iter();
    for member in members.filter(|member| member.certificate_ends_ms != 0) {
        let left_ms = member.certificate_ends_ms.saturating_sub(facts.now_ms);
        if left_ms > CERTIFICATE_LEFT_MS {
            continue;
        }
        let (severity, what) = match left_ms {
            0 => (Severity::Error, "has expired"),
            _ => (Severity::Warning, "ends soon and was not renewed"),
        };
        let message = format!("the certificate of node {} {what}", member.id);
        let remedy =
            "nodes renew theirs by themselves: its log says under CERTIFICATE why it did not";
        found.push(finding(severity, "CERTIFICATE_ENDS", message, remedy));
    }
}

fn join_tokens(facts: &Facts<'_>, found: &mut Vec<Finding>) {
    for token in facts.join_tokens {
        let left_ms = token.expires_ms.unwrap_or(u64::MAX);
        let left_ms = left_ms.saturating_sub(facts.now_ms);
        if left_ms > JOIN_TOKEN_LEFT_MS {
            continue;
        }
        let TokenRecord { id, name, .. } = token;
        let ends = match left_ms / HOUR_MS {
            0 => "has ended, or is about to".to_owned(),
            hours => {
                let left = Duration::from_secs(hours * 3600);
                format!("ends in {}", humantime::format_duration(left))
            }
        };
        let message = format!("the join token {id} ({name}) {ends}: it lets in nobody after that");
        let remedy = format!(
            "put another bundle where new edges find this one (tidegate token create), then: tidegate token revoke {id}"
        );
        found.push(finding(
            Severity::Warning,
            "JOIN_TOKEN_ENDS",
            message,
            remedy,
        ));
    }
}

fn releases(facts: &Facts<'_>, found: &mut Vec<Finding>) {
    let status = facts.status;
    let mut versions: Vec<&str> = status
        .members
        .iter()
        .filter(|member| member.reachable)
        .map(|member| member.version.as_str())
        .collect();
    versions.sort_unstable();
    versions.dedup();
    if versions.len() > 1 {
        let message = format!("the nodes run different releases: {}", versions.join(", "));
        let remedy = "finish the upgrade, one node after the other";
        found.push(finding(Severity::Notice, "MIXED_RELEASES", message, remedy));
    } else if status.feature_level_available > status.feature_level {
        let message = format!(
            "all nodes have feature level {}, the cluster uses {}",
            status.feature_level_available, status.feature_level
        );
        let remedy = "when no downgrade is wanted any more: tidegate cluster raise-level";
        found.push(finding(
            Severity::Notice,
            "LEVEL_AVAILABLE",
            message,
            remedy,
        ));
    }
}

fn edges_behind(facts: &Facts<'_>, found: &mut Vec<Finding>) {
    let is_behind =
        |edge: &&PeerEdge| edge.connected && edge.active_revision < edge.published_revision;
    let behind = names(
        facts
            .edges
            .iter()
            .filter(is_behind)
            .map(|edge| edge.edge_id.as_str()),
    );
    if !behind.is_empty() {
        let message = format!("edges have not taken the newest configuration: {behind}");
        let remedy = "normal for a moment after a deployment; else: tidegate edges describe EDGE";
        found.push(finding(Severity::Notice, "EDGES_BEHIND", message, remedy));
    }
    let gone = facts.edges.iter().filter(|edge| !edge.connected);
    let gone = names(gone.map(|edge| edge.edge_id.as_str()));
    if !gone.is_empty() {
        let message = format!("edges were here today and are not connected: {gone}");
        let remedy = "if they still run, they serve what they had: look at their logs and their way to the nodes";
        found.push(finding(Severity::Warning, "EDGES_GONE", message, remedy));
    }
}

fn edges_refusing(facts: &Facts<'_>, found: &mut Vec<Finding>) {
    let refusing = facts.edges.iter().filter(|edge| !edge.nacks.is_empty());
    let refusing = names(refusing.map(|edge| edge.edge_id.as_str()));
    if !refusing.is_empty() {
        let message = format!("edges could not use some objects: {refusing}");
        let remedy = "see which and why: tidegate edges describe EDGE";
        found.push(finding(
            Severity::Warning,
            "OBJECTS_REFUSED",
            message,
            remedy,
        ));
    }
}

fn edge_caches(facts: &Facts<'_>, found: &mut Vec<Finding>) {
    let stale = facts.edges.iter().filter(|edge| edge.cache_stale);
    let stale = names(stale.map(|edge| edge.edge_id.as_str()));
    if !stale.is_empty() {
        let message =
            format!("edges cannot write their cache, and need a node to restart: {stale}");
        let remedy = "free space in their data directory, or fix what their CACHE alarm names; they retry by themselves";
        found.push(finding(
            Severity::Warning,
            "EDGE_CACHE_STALE",
            message,
            remedy,
        ));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW_MS: u64 = 1_800_000_000_000;

    fn healthy() -> ClusterStatus {
        let member = |id| Member {
            id,
            role: "voter".to_owned(),
            leader: id == 1,
            reachable: true,
            version: "1".to_owned(),
            disk_free_bytes: 100 << 30,
            disk_reserve_bytes: 256 << 20,
            certificate_ends_ms: NOW_MS + 24 * HOUR_MS,
            ..Member::default()
        };
        ClusterStatus {
            leader_id: 1,
            node_id: 1,
            feature_level: 2,
            feature_level_available: 2,
            members: (1..=3).map(member).collect(),
            ..ClusterStatus::default()
        }
    }

    fn findings(status: &ClusterStatus, edges: &[PeerEdge], ends: &[u64]) -> Vec<Finding> {
        let token = |ends_ms: &u64| TokenRecord {
            id: "t1".to_owned(),
            expires_ms: Some(*ends_ms),
            ..TokenRecord::default()
        };
        let join_tokens: Vec<TokenRecord> = ends.iter().map(token).collect();
        let facts = Facts {
            status,
            edges,
            join_tokens: &join_tokens,
            now_ms: NOW_MS,
        };
        diagnose(&facts).findings
    }

    #[test]
    fn a_join_token_that_waits_for_newcomers_is_named_before_and_after_it_ends() {
        let of = |ends_ms| findings(&healthy(), &[], &[ends_ms]);
        assert!(of(NOW_MS + JOIN_TOKEN_LEFT_MS + 1).is_empty());
        for (ends_ms, expected) in [
            (NOW_MS + 50 * HOUR_MS, "ends in 2days 2h"),
            (NOW_MS - HOUR_MS, "has ended"),
        ] {
            let found = of(ends_ms);
            assert_eq!(found[0].code, "JOIN_TOKEN_ENDS");
            assert!(found[0].message.contains(expected), "{found:?}");
            assert!(found[0].remedy.ends_with("revoke t1"), "{found:?}");
        }
    }

    #[test]
    fn nothing_is_found_where_nothing_is_wrong() {
        let findings = findings(&healthy(), &[], &[]);
        assert!(findings.is_empty(), "{findings:?}");
    }

    #[test]
    fn each_trouble_has_a_name_and_a_remedy() {
        let check = |change: fn(&mut ClusterStatus), expected: &[&str]| {
            let mut status = healthy();
            change(&mut status);
            let findings = findings(&status, &[], &[]);
            let codes: Vec<&str> = findings.iter().map(|one| one.code.as_str()).collect();
            assert_eq!(codes, expected);
            assert!(findings.iter().all(|one| !one.remedy.is_empty()));
        };
        check(|status| status.leader_id = 0, &["NO_LEADER"]);
        check(
            |status| status.members[2].reachable = false,
            &["QUORUM_AT_RISK"],
        );
        check(
            |status| {
                status.members[1].reachable = false;
                status.members[2].reachable = false;
            },
            &["NO_QUORUM"],
        );
        check(
            |status| {
                status.members.pop();
            },
            &["EVEN_VOTERS"],
        );
        check(|status| status.members.truncate(1), &["ONE_VOTER"]);
        check(|status| status.changing = true, &["CHANGE_UNFINISHED"]);
        check(|status| status.members[1].lag = 5_000, &["MEMBER_BEHIND"]);
        check(
            |status| status.members[1].disk_free_bytes = 0,
            &["DISK_FULL"],
        );
        check(
            |status| status.members[1].disk_free_bytes = 500 << 20,
            &["DISK_LOW"],
        );
        check(
            |status| status.members[1].snapshot_bytes = 100 << 30,
            &["SNAPSHOT_NO_ROOM"],
        );
        check(
            |status| status.members[1].clock_ahead_ms = -90_000,
            &["CLOCKS_APART"],
        );
        check(
            |status| status.members[1].certificate_ends_ms = NOW_MS + HOUR_MS / 2,
            &["CERTIFICATE_ENDS"],
        );
        check(
            |status| status.feature_level_available = 3,
            &["LEVEL_AVAILABLE"],
        );
        check(
            |status| "2".clone_into(&mut status.members[1].version),
            &["MIXED_RELEASES"],
        );
        check(
            |status| {
                "learner".clone_into(&mut status.members[2].role);
                status.members[2].reachable = false;
            },
            &["LEARNER_SILENT", "EVEN_VOTERS"],
        );
    }

    #[test]
    fn edges_are_named_and_many_are_counted() {
        let edge = |number: u64, connected| PeerEdge {
            edge_id: format!("e{number}"),
            connected,
            active_revision: 5,
            published_revision: 5 + number,
            ..PeerEdge::default()
        };
        let edges: Vec<PeerEdge> = (0..9).map(|number| edge(number, number != 8)).collect();
        let findings = findings(&healthy(), &edges, &[]);
        assert_eq!(findings[0].code, "EDGES_GONE");
        assert!(
            findings[0].message.ends_with("e8"),
            "{}",
            findings[0].message
        );
        assert!(
            findings[1].message.ends_with("e5 and 2 more"),
            "{}",
            findings[1].message
        );
    }
}
