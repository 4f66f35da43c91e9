//! Warns where the `tenants` of an API's endpoints do not fit its edges.

use std::{collections::BTreeMap, sync::Arc};

use serde_json::Value;
use tidegate_control_admin_core::{
    AdminError, CheckRule, PendingWrite, entitlement::Entitlement, write::Notices,
};
use tidegate_control_distribution::edges::EdgeDirectory;
use tidegate_model::{Api, ApiObject, Kind, Notice, NoticeCode};
use tidegate_state::{Op, op::Deploy};

/// The write rule that compares a deployment's `tenants` with those of the connected edges that receive it.
pub struct EndpointTenants(pub Option<Arc<EdgeDirectory>>);

impl EndpointTenants {
    fn warning(&self, op: &Deploy) -> Option<Notice> {
        memchr::memmem::find(&op.object, b"\"tenants\"")?;
        let object: ApiObject<Value> = serde_json::from_slice(&op.object).ok()?;
        let api = Api::from_canonical(&object.definition).ok()?;
        let entitlement = Entitlement::of_deployment(op);
        let edges = Tenants::from_iter(self.0.as_ref()?.filter_map_known(|edge| {
            (edge.connected && !edge.tenant.is_empty() && entitlement.includes(edge))
                .then(|| (edge.edge_id.clone(), edge.tenant.clone()))
        }));
        without_endpoint(&api, &edges).or_else(|| unknown_tenant(&api, &edges))
    }
}

/// The tenants of the edges that have one, by edge ID.
type Tenants = BTreeMap<String, String>;

fn without_endpoint(api: &Api, edges: &Tenants) -> Option<Notice> {
    let mut unserved = edges
        .iter()
        .filter(|(_, tenant)| !has_endpoint(api, tenant));
    let (edge, tenant) = unserved.next()?;
    let more = match unserved.count() {
        0 => String::new(),
        more => format!(" and {more} more"),
    };
    let message = format!(
        "the edge {edge} of the tenant {tenant:?}{more} cannot serve this API, whose endpoints are for other tenants"
    );
    Some(Notice::new(
        NoticeCode::TenantWithoutEndpoint,
        "endpointGroups",
        message,
    ))
}

/// Finds what looks like a mistyped tenant: a name without edges, beside an edge whose tenant is not named.
fn unknown_tenant(api: &Api, edges: &Tenants) -> Option<Notice> {
    let named = || {
        api.kafka_endpoints()
            .flat_map(|kafka| &kafka.endpoint.tenants)
    };
    let unknown = named().find(|name| edges.values().all(|tenant| tenant != *name))?;
    let unnamed = edges
        .iter()
        .filter(|(_, tenant)| named().all(|name| name != *tenant));
    let (edge, tenant) = unnamed.min_by_key(|(_, tenant)| !tenant.eq_ignore_ascii_case(unknown))?;
    let used = &api.kafka_endpoint(Some(tenant.as_str()))?.endpoint.name;
    let message = format!(
        "no connected edge has the tenant {unknown:?}, and the edge {edge} of the tenant {tenant:?} uses the endpoint {used:?}"
    );
    Some(Notice::new(
        NoticeCode::UnreachableEndpoint,
        "endpointGroups",
        message,
    ))
}

fn has_endpoint(api: &Api, tenant: &str) -> bool {
    let admits =
        |tenants: &[String]| tenants.is_empty() || tenants.iter().any(|name| name == tenant);
    api.endpoint_groups.iter().any(|group| {
        group.discovery().is_some()
            || group
                .endpoints
                .iter()
                .any(|endpoint| admits(&endpoint.tenants))
    })
}

impl CheckRule for EndpointTenants {
    fn check(&self, write: &PendingWrite<'_>, notices: &mut Notices) -> Result<(), AdminError> {
        for op in &write.prepared.ops {
            if let Op::Deploy(op) = op
                && let Some(notice) = self.warning(op)
            {
                notices.add(Kind::Api, &op.api_id, notice);
            }
        }
        Ok(())
    }
}
