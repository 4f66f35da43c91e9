//! The faults and the recent traffic of each API, truncated to fit one message.

use std::collections::{BTreeMap, HashMap};

use prost::Message as _;
use tidegate_edge_core::{
    data_plane::ServingFault,
    discovery::DiscoveryStatus,
    health::HealthStatus,
    watch::{WatchSource, discovery_report, health_report},
};
use tidegate_edge_secrets::SecretState;
use tidegate_model::{ObjectKind, SECRET_PENDING, SECRET_UNAVAILABLE};
use tidegate_proto::report::v1::{
    ActiveCluster, ApiFault, ApiReport, HealthReport, RolloutReport, api_fault::Kind,
};
use tidegate_sync::{edge::ObjectRejection, limits::shorten};
use tidegate_telemetry::masking::masked;

use super::endpoints::count;
use crate::{activation::Activation, node_state::NodeState};

/// Room for the traffic of about 20,000 APIs.
const BYTES_MAX: usize = 1024 * 1024;
/// Maximum number of faults per API.
const FAULTS_MAX: usize = 8;

/// Builds the report. It may wait for a compilation.
pub(super) fn report(
    activation: &Activation,
    state: &NodeState,
    only_clusters: bool,
) -> HealthReport {
    let mut reports = Reports::default();
    reports.add_clusters(activation);
    if !only_clusters {
        reports.add_traffic_and_faults(activation, state);
    }
    let mut apis: Vec<_> = reports.0.into_values().collect();
    apis.sort_by_key(|api| {
        let traffic = api.traffic.as_ref();
        api.faults.is_empty()
            && traffic.is_none_or(|traffic| {
                traffic.failed + traffic.shed + traffic.slow + traffic.abandoned == 0
            })
    });
    let (all, mut bytes) = (apis.len(), 0);
    apis.retain(|api| {
        bytes += api.encoded_len();
        bytes <= BYTES_MAX
    });
    HealthReport {
        omitted: count(all - apis.len()),
        apis,
        is_withheld: state.active().is_some_and(|active| active.is_withheld),
    }
}

/// Adds what the counts cannot show: the clients of a failing Kafka cluster make too few requests.
pub(super) fn add_cluster_faults(activation: &Activation, report: &mut RolloutReport) {
    let planes = activation.data_planes().iter();
    for plane in planes.filter(|plane| !plane.clusters().is_empty()) {
        let mut faults = BTreeMap::from_iter(plane.faults());
        for counts in report
            .rollouts
            .iter_mut()
            .filter(|counts| counts.asset_kind.is_empty())
        {
            counts.cluster_fault = match faults.remove(&counts.api_id) {
                Some(ServingFault::Unreachable(cause)) => Some(fault(Kind::Endpoint, cause, true)),
                Some(ServingFault::Endpoint(cause)) => Some(fault(Kind::Endpoint, cause, false)),
                Some(ServingFault::NoListener | ServingFault::Record(_)) | None => None,
            };
        }
    }
}

#[derive(Default)]
struct Reports(BTreeMap<String, ApiReport>);

impl Reports {
    fn of(&mut self, api: &str) -> &mut ApiReport {
        self.0.entry(api.to_owned()).or_insert_with(|| ApiReport {
            api_id: api.to_owned(),
            ..ApiReport::default()
        })
    }

    fn add(&mut self, api: &str, kind: Kind, message: String) {
        let faults = &mut self.of(api).faults;
        if faults.len() < FAULTS_MAX {
            faults.push(fault(kind, message, false));
        }
    }

    fn add_traffic_and_faults(&mut self, activation: &Activation, state: &NodeState) {
        for (api, traffic) in state.traffic.sums() {
            self.of(&api).traffic = Some(traffic);
        }
        self.add_serving_faults(activation);
        let rejections = activation.rejections().borrow().clone();
        for rejection in rejections.iter().flat_map(|(_, all)| all) {
            self.add_rejection(rejection, activation);
        }
        self.add_stale_secrets(activation);
        self.add_key_faults(activation);
        for outage in state.outages.current() {
            self.add(&outage.api, Kind::Endpoint, outage.message);
        }
        if let Some(outage) = state.redis_outage.load_full() {
            for (api, cause) in outage.affected() {
                let message = format!("Redis does not count its limits: {cause}");
                self.add(&api, Kind::Endpoint, message);
            }
        }
        for source in activation.data_planes().watched() {
            self.add_endpoints(&*source);
        }
        let planes = activation.data_planes().iter();
        for (api, note) in planes.flat_map(|plane| plane.notes()) {
            self.add(&api, Kind::Note, note);
        }
    }

    fn add_clusters(&mut self, activation: &Activation) {
        for plane in activation.data_planes().iter() {
            for (api, cluster) in plane.clusters() {
                self.of(&api).cluster = Some(ActiveCluster {
                    endpoint: cluster.endpoint,
                    cluster_id: shorten(&cluster.cluster_id.unwrap_or_default()),
                    changed_ms: cluster.changed_ms,
                });
            }
        }
    }

    fn add_serving_faults(&mut self, activation: &Activation) {
        let mut without_listener = HashMap::<String, Vec<&str>>::new();
        for plane in activation.data_planes().iter() {
            for (api, found) in plane.faults() {
                match found {
                    ServingFault::NoListener => {
                        without_listener.entry(api).or_default().push(plane.name());
                    }
                    ServingFault::Unreachable(cause) => {
                        self.of(&api)
                            .faults
                            .push(fault(Kind::Endpoint, cause, true));
                    }
                    ServingFault::Endpoint(cause) => self.add(&api, Kind::Endpoint, cause),
                    ServingFault::Record(cause) => self.add(&api, Kind::Record, cause),
                }
            }
        }
        // A listener for one of an API's protocols is enough.
        for (api, protocols) in without_listener {
            let mut planes = activation.data_planes().iter();
            self.of(&api).has_no_listener =
                planes.all(|plane| protocols.contains(&plane.name()) || !plane.has_api(&api));
        }
    }

    fn add_rejection(&mut self, rejection: &ObjectRejection, activation: &Activation) {
        let ObjectRejection {
            id,
            path,
            message,
            kept_deployment,
            ..
        } = rejection;
        let kind = match rejection.code.as_str() {
            SECRET_PENDING | SECRET_UNAVAILABLE => Kind::Secret,
            _ => Kind::Rejected,
        };
        match rejection.kind.parse::<ObjectKind>() {
            Ok(ObjectKind::Api) => {
                let located = if message.starts_with(path.as_str()) {
                    message.clone()
                } else {
                    format!("{path}: {message}")
                };
                let kept =
                    kept_deployment.map(|number| format!("; deployment {number} still runs"));
                let message = format!("{located}{}", kept.unwrap_or_default());
                // After a bad change of a shared resource, the same deployment runs on as it was compiled before.
                let mut planes = activation.data_planes().iter();
                let is_served = kept_deployment.is_some() || planes.any(|plane| plane.has_api(id));
                let faults = &mut self.of(id).faults;
                faults.insert(0, fault(kind, message, !is_served));
                faults.truncate(FAULTS_MAX);
            }
            // A rejected candidate ends its rollout, and nodes know which APIs a certificate serves.
            Ok(ObjectKind::Subscription) | Err(_) => {}
            Ok(shared) => {
                // The cause may name the APIs and secrets of other teams.
                for api in activation.users_of(&(shared, id.clone())) {
                    self.add(
                        &api,
                        kind,
                        format!(
                            "it uses the {} {id}, which is rejected; `tidegate edges` has the cause",
                            rejection.kind
                        ),
                    );
                }
            }
        }
    }

    fn add_stale_secrets(&mut self, activation: &Activation) {
        let statuses = activation.secrets().store.statuses().into_iter();
        let stale = statuses.filter(|status| status.state == SecretState::Stale);
        let errors: HashMap<_, _> = stale
            .filter_map(|status| Some((status.path, status.error?)))
            .collect();
        if errors.is_empty() {
            return;
        }
        for (api, secrets) in activation.bound_secrets() {
            if let Some((path, error)) = secrets
                .iter()
                .find_map(|secret| errors.get_key_value(&secret.path))
            {
                let message = format!("secret {path}: {error}; its last value is used");
                self.add(&api, Kind::Secret, message);
            }
        }
    }

    fn add_key_faults(&mut self, activation: &Activation) {
        for (api, secrets) in activation.bound_secrets() {
            for key in secrets.keys() {
                if let Some(error) = key.fault() {
                    self.add(
                        &api,
                        Kind::Secret,
                        format!("encryption key {}: {error}", key.path()),
                    );
                }
            }
        }
    }

    fn add_endpoints(&mut self, source: &dyn WatchSource) {
        for check in health_report::report(source) {
            if check.status == HealthStatus::Down {
                let message = format!(
                    "{} fails its health check: {}",
                    check.endpoint, check.last_error
                );
                self.add(&check.api, Kind::Endpoint, message);
            }
        }
        for ejection in source.ejected() {
            let message = format!("{} is ejected: {}", ejection.endpoint, ejection.cause);
            self.add(&ejection.api, Kind::Endpoint, message);
        }
        for discovery in discovery_report::report(source) {
            let problem = match discovery.status == DiscoveryStatus::Current {
                true if discovery.instances.is_empty() => "finds no endpoint".to_owned(),
                false if !discovery.cause.is_empty() => format!("fails: {}", discovery.cause),
                _ => continue,
            };
            self.add(
                &discovery.api,
                Kind::Endpoint,
                format!("the discovery of {} {problem}", discovery.group),
            );
        }
    }
}

fn fault(kind: Kind, message: String, is_fatal: bool) -> ApiFault {
    ApiFault {
        kind: kind.into(),
        message: shorten(&masked(message)),
        is_fatal,
    }
}
