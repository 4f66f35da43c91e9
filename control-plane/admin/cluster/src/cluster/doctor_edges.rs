//! Findings about the identities and settings of edges.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::{Duration, UNIX_EPOCH},
};

use tidegate_control_admin_apis::{client_address, client_address::ClientAddressUse};
use tidegate_control_admin_core::{AdminError, asset_kinds::stored_kind, paging};
use tidegate_control_admin_users::tokens::has_joined_with;
use tidegate_control_distribution::edges::listed_rejections;
use tidegate_model::{AssetKind, FindingCode};
use tidegate_proto::{
    admin::v1::{EdgeState, Finding, finding::Severity},
    raft::v1::PeerEdge,
};
use tidegate_state::{Collection as _, EnvironmentId, StateReader, TokenRecord};

use super::doctor::{CheckContext, CheckResult, listing, warning};
use crate::edges::state_of;

/// Page size when reading assets.
const PAGE: usize = 200;
/// An edge without a certificate asks for one every minute, so after this time it has stopped.
const RUNNING_MS: u64 = 3 * 60 * 1000;
/// The end of the year 9999. An edge may report any time, and a later one cannot be formatted.
pub(crate) const TIME_MS_MAX: u64 = 253_402_300_799_000;

/// Returns the edges that count as missing if they are disconnected. Revoked and rejected edges do not. Nor do those of
/// long-lived join tokens, because pods and autoscaled machines disappear all the time, unless their whole region is missing
/// together with a node.
pub(super) fn expected(
    state: &dyn StateReader,
    listed: &[PeerEdge],
    join_tokens: &[TokenRecord],
    is_complete: bool,
) -> Result<Vec<PeerEdge>, AdminError> {
    let mut admitted = Vec::new();
    for edge in listed {
        if !matches!(
            state_of(state, edge)?,
            EdgeState::Revoked | EdgeState::Rejected
        ) {
            admitted.push(edge);
        }
    }
    let connected = admitted.iter().filter(|edge| edge.connected);
    let regions: BTreeSet<String> = connected.map(|edge| edge.region.clone()).collect();
    let mut edges = Vec::new();
    for edge in admitted {
        let is_region_lost = !is_complete && !regions.contains(&edge.region);
        if edge.connected || is_region_lost || !has_joined_with(state, &edge.edge_id, join_tokens)?
        {
            edges.push(edge.clone());
        }
    }
    Ok(edges)
}

pub(super) fn identities(context: &CheckContext<'_>, found: &mut Vec<Finding>) -> CheckResult {
    let (mut revoked, mut rejected, mut duplicates) = (Vec::new(), Vec::new(), Vec::new());
    for edge in context.listed_edges {
        let is_running =
            edge.rejected && context.now_ms.saturating_sub(edge.last_seen_ms) < RUNNING_MS;
        match state_of(context.state, edge)? {
            EdgeState::Revoked if is_running => revoked.push(&edge.edge_id),
            EdgeState::Rejected => rejected.push(&edge.edge_id),
            EdgeState::Duplicate => duplicates.push(&edge.edge_id),
            _ => {}
        }
    }
    found.extend(warning(
        FindingCode::EdgesRejected,
        "the control plane rejects the settings or the identity of edges",
        rejected,
        "see the reason, then correct the edge or rejoin it with another token: tidegate edges describe EDGE",
    ));
    found.extend(warning(
        FindingCode::EdgesRevokedRunning,
        "revoked edges still run, and get no updates",
        revoked,
        "stop them, or restart them with a new bundle: tidegate token create --kind edge",
    ));
    found.extend(warning(
        FindingCode::EdgesDuplicate,
        "several processes use the identity of one edge",
        duplicates,
        "stop the copies; every edge needs its own data directory and name, and joins by itself",
    ));
    Ok(())
}

pub(super) fn client_addresses(
    context: &CheckContext<'_>,
    found: &mut Vec<Finding>,
) -> CheckResult {
    let (state, edges) = (context.state, context.edges);
    let lacking = edges.iter().filter(|edge| edge.lacks_geoip_database);
    found.extend(warning(
        FindingCode::GeoipDatabaseMissing,
        "edges without a GeoIP database respond 503 for",
        exposed(state, lacking)?,
        client_address::GEOIP_REMEDY,
    ));
    Ok(())
}

pub(super) fn listener_certificates(
    context: &CheckContext<'_>,
    found: &mut Vec<Finding>,
) -> CheckResult {
    let connected = context.edges.iter().filter(|edge| edge.connected);
    let due =
        connected.filter_map(|edge| Some((&edge.edge_id, edge.expiring_certificate.as_ref()?)));
    let (expired, expiring): (Vec<_>, Vec<_>) =
        due.partition(|(_, certificate)| certificate.ends_ms <= context.now_ms);
    for (severity, what, due) in [
        (Severity::Error, "have expired", expired),
        (Severity::Warning, "expire soon", expiring),
    ] {
        let each = due.iter().map(|(edge, certificate)| {
            let end = humantime::format_rfc3339_seconds(
                UNIX_EPOCH + Duration::from_millis(certificate.ends_ms.min(TIME_MS_MAX)),
            );
            format!("{} on {edge} ({end})", certificate.source)
        });
        found.extend(listing(
            severity,
            FindingCode::ListenerCertificateExpiry,
            &format!("certificates that edges present to clients {what}"),
            each,
            "replace the files; edges read them again within a second",
        ));
    }
    Ok(())
}

/// Lists the APIs and organisations that need a GeoIP database on one of `edges`.
fn exposed<'a>(
    state: &dyn StateReader,
    edges: impl Iterator<Item = &'a PeerEdge>,
) -> Result<Vec<String>, AdminError> {
    // One edge represents all edges with the same view.
    let mut views = BTreeMap::<&str, BTreeMap<&str, &PeerEdge>>::new();
    for edge in edges.filter(|edge| edge.connected) {
        let of_environment = views.entry(&edge.environment).or_default();
        of_environment.insert(&edge.view_id, edge);
    }
    let mut exposed = Vec::new();
    for (environment, edges) in views {
        let environment = &EnvironmentId::unchecked(environment);
        let is_exposed =
            |used: ClientAddressUse| edges.values().any(|edge| used.lacks_geoip_on(edge));
        let apis = client_address::exposed_apis(state, environment, is_exposed)?;
        exposed.extend(apis.iter().map(|name| format!("api {name:?}")));
        let mut objects = Vec::new();
        let kind = AssetKind::Organization;
        paging::for_each(
            |after| stored_kind(kind).list(state, environment, after, PAGE),
            |asset| objects.push((kind.as_str(), asset.value.id, asset.value.name)),
        )?;
        for (kind, id, name) in objects {
            let used = ClientAddressUse::find(state, environment, kind, &id)?;
            if used.is_some_and(is_exposed) {
                exposed.push(format!("{kind} {name:?}"));
            }
        }
    }
    Ok(exposed)
}

pub(super) fn behind(context: &CheckContext<'_>, found: &mut Vec<Finding>) -> CheckResult {
    found.extend(listing(
        Severity::Notice,
        FindingCode::EdgesBehind,
        "edges have not activated the latest configuration",
        edge_ids(context, |edge| {
            edge.connected && edge.active_revision < edge.published_revision
        }),
        "normal just after a deployment; otherwise: tidegate edges describe EDGE",
    ));
    found.extend(warning(
        FindingCode::EdgesGone,
        "edges seen in the last day are disconnected",
        edge_ids(context, |edge| !edge.connected),
        "if they are still running, they serve their last configuration: check their logs and their connectivity to the nodes",
    ));
    Ok(())
}

pub(super) fn rejections(context: &CheckContext<'_>, found: &mut Vec<Finding>) -> CheckResult {
    found.extend(warning(
        FindingCode::ObjectsRejected,
        "edges rejected some objects",
        edge_ids(context, |edge| listed_rejections(edge).next().is_some()),
        "see which and why: tidegate edges describe EDGE",
    ));
    Ok(())
}

pub(super) fn caches(context: &CheckContext<'_>, found: &mut Vec<Finding>) -> CheckResult {
    found.extend(warning(
        FindingCode::EdgeCacheStale,
        "edges cannot write their cache, and need a node to restart",
        edge_ids(context, |edge| edge.cache_stale),
        "free space in their data directory, or fix the cause in their CACHE alarm; they retry automatically",
    ));
    Ok(())
}

fn edge_ids<'a>(context: &CheckContext<'a>, is_affected: fn(&PeerEdge) -> bool) -> Vec<&'a str> {
    let affected = context.edges.iter().filter(|edge| is_affected(edge));
    affected.map(|edge| edge.edge_id.as_str()).collect()
}
