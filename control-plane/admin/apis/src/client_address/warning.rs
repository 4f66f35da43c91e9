//! The deployment warning about a client address that cannot be located.

use serde_json::Value;
use tidegate_control_admin_core::{AdminError, entitlement::Entitlement, lookup, render};
use tidegate_control_distribution::edges::EdgeDirectory;
use tidegate_model::{AssetKind, NoticeCode, lenient::Lenient as _, outline::DeployedObject};
use tidegate_proto::{
    admin::v1::{ApplyResult, Notice},
    raft::v1::PeerEdge,
};
use tidegate_state::{EnvironmentId, RolloutSubject, StateReader, query};

use super::scan;

/// Remedy of `doctor` for an edge that cannot locate addresses.
pub const GEOIP_REMEDY: &str = "set --geoip-database on the edges";

/// A deployed API or asset that locates the client address.
#[derive(Debug)]
pub struct ClientAddressUse {
    entitlement: Entitlement,
}

impl ClientAddressUse {
    /// Examines the newest deployed object of this kind and ID. For an API that includes the shared policy
    /// groups it runs.
    pub fn find(
        state: &dyn StateReader,
        environment: &EnvironmentId,
        kind: &str,
        id: &str,
    ) -> Result<Option<Self>, AdminError> {
        Profile::read(state, environment, kind, id)?
            .map_or(Ok(None), |profile| profile.usage(state, environment))
    }

    /// Examines the object that an applied document deployed.
    pub fn of_result(
        state: &dyn StateReader,
        environment: &EnvironmentId,
        result: &ApplyResult,
    ) -> Result<Option<Self>, AdminError> {
        if result.deployment.is_none() {
            return Ok(None);
        }
        let mut assets = AssetKind::ALL.into_iter();
        let asset = assets.find(|kind| kind.manifest_kind() == result.kind);
        let kind = asset.map_or("api", AssetKind::as_str);
        Self::find(state, environment, kind, &result.id)
    }

    /// Returns whether its requests fail on `edge` for lack of a database.
    pub fn lacks_geoip_on(&self, edge: &PeerEdge) -> bool {
        edge.connected && edge.lacks_geoip_database && self.entitlement.includes(edge)
    }
}

/// What a deployed object itself says about its use of the client address.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Profile {
    needs_geoip: bool,
    /// The IDs of the shared policy groups that it runs.
    groups: Vec<String>,
    entitlement: Entitlement,
}

impl Profile {
    /// Returns `None` for an object that cannot locate the address, whatever any group does.
    pub(super) fn read(
        state: &dyn StateReader,
        environment: &EnvironmentId,
        kind: &str,
        id: &str,
    ) -> Result<Option<Self>, AdminError> {
        let candidate = match RolloutSubject::of_object(kind, id) {
            Some(subject) => query::live(state, environment, &subject.candidate_kind(), id)?,
            None => None,
        };
        let Some(live) = candidate.or(query::live(state, environment, kind, id)?) else {
            return Ok(None);
        };
        let object = lookup::encoded_object(state, &live.value.object_hash)?;
        let object: Value = serde_json::from_slice(&object).unwrap_or_default();
        let deployed = DeployedObject::of(&object);
        let definition = deployed.definition;
        if deployed.started == Some(false) {
            return Ok(None);
        }
        let needs_geoip = scan::needs_geoip(definition);
        let groups = deployed.groups.as_object().into_iter().flatten();
        let groups: Vec<_> = groups
            .filter_map(|(_, id)| id.as_str().map(str::to_owned))
            .collect();
        Ok((needs_geoip || !groups.is_empty()).then(|| Self {
            needs_geoip,
            groups,
            entitlement: Entitlement::new(environment, live.value),
        }))
    }

    /// Adds what the groups do.
    pub(super) fn usage(
        &self,
        state: &dyn StateReader,
        environment: &EnvironmentId,
    ) -> Result<Option<ClientAddressUse>, AdminError> {
        let mut needs_geoip = self.needs_geoip;
        for group in &self.groups {
            let kind = AssetKind::SharedPolicyGroup.as_str();
            needs_geoip |= ClientAddressUse::find(state, environment, kind, group)?.is_some();
        }
        Ok(needs_geoip.then(|| ClientAddressUse {
            entitlement: self.entitlement.clone(),
        }))
    }
}

/// Returns the warnings for a deployment. Other nodes are queried only if `usage` is set.
pub async fn warnings(edges: &EdgeDirectory, usage: Option<ClientAddressUse>) -> Vec<Notice> {
    let Some(usage) = usage else {
        return Vec::new();
    };
    let Some(edges) = name_edges(edges, &usage).await else {
        return Vec::new();
    };
    let message = format!("a step needs a GeoIP database, so its requests get 503 on {edges}");
    let notice = tidegate_model::Notice::new(NoticeCode::GeoipDatabaseMissing, "", message);
    vec![render::notice(&notice)]
}

async fn name_edges(edges: &EdgeDirectory, usage: &ClientAddressUse) -> Option<String> {
    let found = edges
        .filter_map(|edge| usage.lacks_geoip_on(edge).then(|| edge.edge_id.clone()))
        .await;
    let first = found.iter().min()?;
    Some(match found.len() - 1 {
        0 => format!("edge {first}"),
        more => format!("edge {first} and {more} more"),
    })
}
