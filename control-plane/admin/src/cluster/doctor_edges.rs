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
    Fault,
    assets::stored_kind,
    client_address::{self, Use},
    edges::state_of,
    page,
};

/// The result of each check.
pub(super) type Checked = [Option<Finding>; 3];

/// APIs and assets read at once.
const PAGE: usize = 200;

/// Runs the checks. Also returns the edges that other checks should see: revoked and rejected ones are not missing.
pub(super) fn check(
    state: &dyn StateReader,
    listed: Vec<PeerEdge>,
) -> Result<(Vec<PeerEdge>, Checked), Fault> {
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
            "see why, then correct the edge or let it join with another token: tidegate edges describe EDGE",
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
pub(super) fn add(diagnosis: &mut Diagnosis, checked: Checked) {
    for result in checked {
        diagnosis.checks += 1;
        diagnosis.findings.extend(result);
    }
    let findings = &mut diagnosis.findings;
    findings.sort_by_key(|finding| std::cmp::Reverse(finding.severity));
}

fn warning(code: &str, what: &str, found: &[String], remedy: &str) -> Option<Finding> {
    let message = format!("{what}: {}", names(found.iter().map(String::as_str)));
    (!found.is_empty()).then(|| finding(Severity::Warning, code, message, remedy))
}

/// Lists the APIs and organisations that rely on an address that clients of some edge can forge.
fn exposed(state: &dyn StateReader, edges: &[PeerEdge]) -> Result<Vec<String>, Fault> {
    // One edge stands for all with the same view.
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
        page::each(
            |after| query::apis(state, environment, after, PAGE),
            |api| objects.push(("api", api.value.id, api.value.name)),
        )?;
        let kind = AssetKind::Organization;
        page::each(
            |after| stored_kind(kind).list(state, environment, after, PAGE),
            |asset| objects.push((kind.as_str(), asset.value.id, asset.value.name)),
        )?;
        for (kind, id, name) in objects {
            let used = Use::find(state, environment, kind, &id)?;
            if used.is_some_and(|used| edges.values().any(|edge| used.is_exposed_on(edge))) {
                exposed.push(format!("{kind} {name:?}"));
            }
        }
    }
    Ok(exposed)
}
