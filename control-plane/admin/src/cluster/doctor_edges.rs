//! Findings about the identities and settings of edges.

use std::collections::BTreeMap;

use tidegate_model::AssetKind;
use tidegate_proto::{
    admin::v1::{Diagnosis, EdgeState, Finding, finding::Severity},
    raft::v1::PeerEdge,
};
use tidegate_state::{Collection as _, StateReader, query};

use super::doctor::{finding, names};
use crate::{
    AdminError,
    assets::stored_kind,
    client_address::{self, ClientAddressUse},
    edges::state_of,
    page,
};

/// The result of each check.
pub(super) type CheckResults = [Option<Finding>; 3];

/// Page size when reading APIs and assets.
const PAGE: usize = 200;

/// Runs the checks. Also returns the edges for the other checks, without revoked and rejected ones,
/// which do not count as missing.
pub(super) fn check(
    state: &dyn StateReader,
    listed: Vec<PeerEdge>,
) -> Result<(Vec<PeerEdge>, CheckResults), AdminError> {
    let (mut edges, mut rejected, mut duplicates) = (Vec::new(), Vec::new(), Vec::new());
    for edge in listed {
        match state_of(state, &edge)? {
            EdgeState::Revoked => {}
            EdgeState::Rejected => rejected.push(edge.edge_id),
            EdgeState::Duplicate => {
                duplicates.push(edge.edge_id.clone());
                edges.push(edge);
            }
            EdgeState::Connected | EdgeState::Disconnected | EdgeState::Unspecified => {
                edges.push(edge);
            }
        }
    }
    let checked = [
        warning(
            "EDGES_REJECTED",
            "the control plane rejects the settings of edges",
            &rejected,
            "see the reason, then correct the edge or rejoin it with another token: tidegate edges describe EDGE",
        ),
        warning(
            "EDGES_DUPLICATE",
            "several processes use the identity of one edge",
            &duplicates,
            "stop the copies; every edge needs its own data directory and name, and joins by itself",
        ),
        warning(
            "CLIENT_ADDRESS_UNTRUSTED",
            "edges accept X-Forwarded-For from any client, and these rely on the client address",
            &exposed(state, &edges)?,
            client_address::REMEDY,
        ),
    ];
    Ok((edges, checked))
}

/// Adds the results to a diagnosis, most severe findings first.
pub(super) fn add(
    diagnosis: &mut Diagnosis,
    checked: impl IntoIterator<Item = impl IntoIterator<Item = Finding>>,
) {
    for result in checked {
        diagnosis.checks += 1;
        diagnosis.findings.extend(result);
    }
    let findings = &mut diagnosis.findings;
    findings.sort_by_key(|finding| std::cmp::Reverse(finding.severity));
}

fn warning(code: &str, summary: &str, found: &[String], remedy: &str) -> Option<Finding> {
    let message = format!("{summary}: {}", names(found.iter().map(String::as_str)));
    (!found.is_empty()).then(|| finding(Severity::Warning, code, message, remedy))
}

/// Lists the APIs and organisations that rely on an address that clients of some edge can forge.
fn exposed(state: &dyn StateReader, edges: &[PeerEdge]) -> Result<Vec<String>, AdminError> {
    // One edge represents all edges with the same view.
    let mut trusting = BTreeMap::<&str, BTreeMap<&str, &PeerEdge>>::new();
    for edge in edges
        .iter()
        .filter(|edge| edge.connected && edge.trusts_all_clients)
    {
        let of_environment = trusting.entry(&edge.environment).or_default();
        of_environment.insert(&edge.view_id, edge);
    }
    let mut exposed = Vec::new();
    for (environment, edges) in trusting {
        let mut objects = Vec::new();
        page::for_each(
            |after| query::apis(state, environment, after, PAGE),
            |api| objects.push(("api", api.value.id, api.value.name)),
        )?;
        let kind = AssetKind::Organization;
        page::for_each(
            |after| stored_kind(kind).list(state, environment, after, PAGE),
            |asset| objects.push((kind.as_str(), asset.value.id, asset.value.name)),
        )?;
        for (kind, id, name) in objects {
            let used = ClientAddressUse::find(state, environment, kind, &id)?;
            if used.is_some_and(|used| edges.values().any(|edge| used.is_exposed_on(edge))) {
                exposed.push(format!("{kind} {name:?}"));
            }
        }
    }
    Ok(exposed)
}
