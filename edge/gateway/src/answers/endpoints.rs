//! What is known of the endpoints that are watched, as much of it as one message should carry.

use std::collections::HashMap;

use tidegate_edge_core::{
    discovery::{self, DiscoveryReport, DiscoveryStatus},
    health::{self, EndpointReport as HealthReport, HealthStatus},
};
use tidegate_proto::report::v1::{DiscoveredGroup, EndpointHealth, EndpointReport};
use tidegate_sync::limits::shorten;

use crate::{data_planes::DataPlanes, node_state::NodeState};

/// Endpoints, and groups, of one report: more than anybody reads, and a few hundred kilobytes at most.
const ENTRIES_MAX: usize = 500;
/// Addresses told of one group.
const ADDRESSES_MAX: usize = 20;

/// Reports what needs attention first.
pub(super) fn report(data_plane: &DataPlanes, state: &NodeState) -> EndpointReport {
    let sides = data_plane.watched();
    let endpoints = sides.iter().flat_map(|side| health::report(&**side));
    let mut endpoints: Vec<HealthReport> = endpoints.collect();
    endpoints.sort_by_key(|endpoint| endpoint.status == HealthStatus::Up);
    let groups = sides.iter().flat_map(|side| discovery::report(&**side));
    let mut groups: Vec<DiscoveryReport> = groups.collect();
    groups.sort_by_key(|group| group.status == DiscoveryStatus::Current);
    let left_out = [endpoints.len(), groups.len()].map(|count| count.saturating_sub(ENTRIES_MAX));
    let active = state.active();
    let apis = active.iter().flat_map(|active| &active.apis);
    let names: HashMap<&str, &str> = apis
        .map(|api| (api.id.as_str(), api.name.as_str()))
        .collect();
    let name = |api: &str| shorten(names.get(api).copied().unwrap_or_default());
    let endpoints = endpoints.into_iter().take(ENTRIES_MAX);
    let groups = groups.into_iter().take(ENTRIES_MAX);
    EndpointReport {
        endpoints: endpoints
            .map(|report| endpoint(name(&report.api), report))
            .collect(),
        groups: groups
            .map(|report| group(name(&report.api), report))
            .collect(),
        left_out: count(left_out.iter().sum()),
    }
}

fn endpoint(api_name: String, report: HealthReport) -> EndpointHealth {
    EndpointHealth {
        api_id: report.api,
        api_name,
        group: shorten(&report.group),
        endpoint: shorten(&report.endpoint),
        status: report.status.as_str().to_owned(),
        since_ms: report.since_ms,
        last_error: shorten(&report.last_error),
    }
}

fn group(api_name: String, report: DiscoveryReport) -> DiscoveredGroup {
    let addresses = report.instances.iter().take(ADDRESSES_MAX);
    DiscoveredGroup {
        addresses: addresses
            .map(|instance| shorten(&instance.address))
            .collect(),
        found: count(report.instances.len()),
        api_id: report.api,
        api_name,
        group: shorten(&report.group),
        source: report.source.to_owned(),
        status: report.status.as_str().to_owned(),
        last_error: shorten(&report.cause),
        answers: report.answers,
        failures: report.failures,
    }
}

fn count(count: usize) -> u32 {
    u32::try_from(count).unwrap_or(u32::MAX)
}
