//! Wires the services of the gRPC and REST ports.

use std::sync::Arc;

use axum::Router;
use tidegate_control_admin::AdminParts;
use tidegate_control_auth::{
    Authenticator, EdgeAccess, Gated,
    join::JoinEndpoint,
    keys::{PropertyKeys, SigningKeys},
};
use tidegate_control_distribution::{
    edges::{Attendance, EdgeDirectory},
    sync::{self, SyncParts},
    views::Views,
};
use tidegate_control_peers::Peers;
use tidegate_control_quota::{QuotaParts, Quotas};
use tidegate_telemetry::tasks::Tasks;
use tokio::{net::TcpListener, task::JoinHandle};
use tokio_util::sync::CancellationToken;
use tonic::service::Routes;

use super::{credentials::Trust, lifecycle::Node};
use crate::health;

/// What is true right now and in no log: each node knows its part, and asks its peers for theirs.
pub(super) struct Present {
    pub(super) edges: Arc<EdgeDirectory>,
    pub(super) quotas: Arc<Quotas>,
    pub(super) peers: Arc<Peers>,
}

impl Node {
    /// Everything the gRPC port serves.
    pub(super) async fn services(
        &self,
        present: Present,
        calls: &Tasks,
        drain: &CancellationToken,
    ) -> anyhow::Result<Routes> {
        let Self {
            config,
            consensus,
            trust,
            tasks,
            ..
        } = self;
        let Present {
            edges,
            quotas,
            peers,
        } = present;
        let Trust { cluster, keys, tls } = trust;
        let signing = Arc::new(SigningKeys::new(consensus.state(), Arc::clone(keys)));
        let authenticator = Authenticator::new(Arc::new(consensus.state()));
        let property_keys = PropertyKeys::new(Arc::clone(&cluster.key));
        let views = Views::start(consensus.clone(), Arc::clone(&signing), tasks);
        let attendance = Attendance::start(consensus, &edges, tls.life(), tasks);
        let join = JoinEndpoint {
            consensus: consensus.clone(),
            authenticator: authenticator.clone(),
            tls: tls.clone(),
            cluster: Arc::clone(cluster),
            property_keys: property_keys.clone(),
        };
        let access = EdgeAccess::follow(consensus, authenticator, tls.clone(), tasks);
        let (health_service, alone) = health::service(consensus, tasks, drain).await;
        let parts = SyncParts {
            consensus: consensus.clone(),
            views,
            edges: Arc::clone(&edges),
            access: access.clone(),
            property_keys: property_keys.clone(),
            settings: sync::Settings::default(),
            streams_max: config.edges_max,
            alone,
            drain: drain.clone(),
        };
        let quota_parts = QuotaParts {
            quotas: Arc::clone(&quotas),
            access,
            drain: drain.clone(),
        };
        let admin = AdminParts {
            consensus: consensus.clone(),
            edges,
            quotas,
            peers,
            tls: tls.clone(),
            cluster: Arc::clone(cluster),
            keys: Arc::clone(keys),
            signing,
            property_keys,
            join,
            attendance,
            restricted_domains: config.restricted_domains.clone(),
        };
        Ok(tidegate_control_admin::routes(admin, calls)
            .add_service(sync::service(parts, tasks))
            .add_service(tidegate_control_quota::service(quota_parts, tasks))
            .add_service(health_service)
            .add_service(reflection().build_v1()?)
            .add_service(reflection().build_v1alpha()?))
    }

    /// Serves the REST API, whose requests become calls of `services`, and metrics and health beside it.
    pub(super) fn serve_rest(
        &self,
        listener: TcpListener,
        services: Gated<Routes>,
        metrics: Router,
        drain: &CancellationToken,
    ) -> anyhow::Result<JoinHandle<Option<()>>> {
        let admin = tidegate_rest::AdminApi::new(services);
        let router = tidegate_rest::router(&admin, self.config.rest.origins.as_ref())?;
        let router = router.merge(metrics).merge(health::router(admin));
        let serving = tidegate_rest::serve(
            listener,
            self.trust.tls.without_clients(),
            router,
            drain.clone(),
        );
        Ok(self.tasks.spawn("rest", serving))
    }
}

fn reflection() -> tonic_reflection::server::Builder<'static> {
    tonic_reflection::server::Builder::configure()
        .register_encoded_file_descriptor_set(tidegate_proto::FILE_DESCRIPTOR_SET)
        .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
        // With them clients can read what errors say in detail.
        .register_encoded_file_descriptor_set(tonic_types::pb::FILE_DESCRIPTOR_SET)
}
