//! Builds the services of this crate. A new service is added here.

use std::{fmt, sync::Arc, time::Duration};

use tidegate_consensus::Consensus;
use tidegate_control_analytics::Analytics;
use tidegate_control_auth::{
    join::JoinEndpoint,
    keys::{ClusterFile, KeyHolder, PropertyKeys, SigningKeys},
    tls::Tls,
};
use tidegate_control_distribution::edges::{EdgeDirectory, LastSeenTracker};
use tidegate_control_peers::Peers;
use tidegate_control_quota::Quotas;
use tidegate_proto::{
    admin::v1::{
        alert_service_server::AlertServiceServer, analytics_service_server::AnalyticsServiceServer,
        api_service_server::ApiServiceServer, application_service_server::ApplicationServiceServer,
        asset_service_server::AssetServiceServer, audit_service_server::AuditServiceServer,
        broadcast_service_server::BroadcastServiceServer,
        catalog_service_server::CatalogServiceServer, cluster_service_server::ClusterServiceServer,
        debug_service_server::DebugServiceServer, edge_service_server::EdgeServiceServer,
        environment_service_server::EnvironmentServiceServer,
        login_service_server::LoginServiceServer, media_service_server::MediaServiceServer,
        member_service_server::MemberServiceServer, notifier_service_server::NotifierServiceServer,
        page_service_server::PageServiceServer, quota_service_server::QuotaServiceServer,
        resource_service_server::ResourceServiceServer, review_service_server::ReviewServiceServer,
        rollout_service_server::RolloutServiceServer, score_service_server::ScoreServiceServer,
        subscription_service_server::SubscriptionServiceServer,
        token_service_server::TokenServiceServer, user_service_server::UserServiceServer,
        watch_service_server::WatchServiceServer, webhook_service_server::WebhookServiceServer,
    },
    portal::v1::{
        catalogue_service_server::CatalogueServiceServer,
        consumer_service_server::ConsumerServiceServer, inbox_service_server::InboxServiceServer,
    },
};
use tidegate_telemetry::tasks::Tasks;
use tidegate_tracer::Tracer;
use tonic::service::Routes;

use crate::{
    AuditExport, LoginSettings,
    alerts::{self, AlertService, Evaluator},
    analytics::AnalyticsService,
    apis::{ApiService, RestrictedDomains},
    applications::ApplicationService,
    assets::AssetService,
    audit,
    audit::{AuditService, AuditSettings},
    broadcasts::BroadcastService,
    catalog::CatalogService,
    cluster::{ClusterService, Rotation},
    debug::DebugService,
    edges::EdgeService,
    environments::EnvironmentService,
    inbox::{self, InboxService},
    join,
    login::LoginService,
    media::MediaService,
    members::MemberService,
    mint::SecretDeriver,
    notifiers::{self, NotifierService},
    pages::PageService,
    portal::{Admission, CatalogueService, ConsumerService, PortalSettings},
    quotas::QuotaService,
    resource::ResourceService,
    reviews::ReviewService,
    rollouts::{self, RolloutService},
    scores::ScoreService,
    store::Store,
    subscriptions::SubscriptionService,
    tokens::TokenService,
    users::{PasswordChecks, UserService},
    watch::WatchService,
    webhooks::{Leases, WebhookService, WebhookStatus, remove_closed_queues},
};

/// Maximum size of an API message: several 4 MiB documents, or the response to them.
const API_MESSAGE_BYTES_MAX: usize = 32 * 1024 * 1024;
/// Its callers need no token.
const CATALOGUE_REQUEST_BYTES_MAX: usize = 16 * 1024;

/// The parts of a node that the services depend on.
pub struct AdminParts {
    pub consensus: Consensus,
    pub edges: Arc<EdgeDirectory>,
    pub quotas: Arc<Quotas>,
    pub webhooks: WebhookStatus,
    /// `None` if the cluster stores no analytics.
    pub analytics: Option<Arc<Analytics>>,
    pub peers: Arc<Peers>,
    pub tls: Tls,
    pub cluster: Arc<ClusterFile>,
    pub keys: Arc<dyn KeyHolder>,
    pub signing: Arc<SigningKeys>,
    pub property_keys: PropertyKeys,
    pub join: JoinEndpoint,
    pub last_seen: LastSeenTracker,
    /// `None` allows every host.
    pub restricted_domains: Option<Arc<RestrictedDomains>>,
    /// Traces deployments; `None` without a collector.
    pub tracer: Option<Tracer>,
    pub audit: AuditSettings,
    /// Where broadcasts may be sent.
    pub notifications: tidegate_control_notify::Settings,
    /// Where the audit log is sent; `None` for nowhere.
    pub audit_export: Option<AuditExport>,
    pub login: LoginSettings,
    /// The longest lifetime of a new token, other than a join token.
    pub token_ttl_max: Option<Duration>,
    pub portal: PortalSettings,
}

impl fmt::Debug for AdminParts {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("AdminParts").finish_non_exhaustive()
    }
}

/// Returns all services, to be mounted behind [`tidegate_control_auth::AuthLayer`]. Response
/// streams run as tasks of `calls`, and the work of the leader and scoring as those of `tasks`.
pub fn routes(parts: AdminParts, calls: &Tasks, tasks: &Tasks) -> Routes {
    let store = Store::new(parts.consensus.clone(), parts.tracer.clone(), parts.audit);
    spawn_leader_loops(&store, &parts, tasks);
    let mint = SecretDeriver::new(Arc::clone(&parts.cluster.key));
    let edges = || Arc::clone(&parts.edges);
    let signing = || Arc::clone(&parts.signing);

    let apis = Arc::new(ApiService::new(
        store.clone(),
        edges(),
        parts.property_keys.clone(),
        calls.clone(),
        parts.restricted_domains,
    ));
    let environments = EnvironmentService {
        store: store.clone(),
        mint: mint.clone(),
        keys: parts.property_keys.clone(),
        apis: Arc::clone(&apis),
    };
    let assets = AssetServiceServer::new(AssetService::new(store.clone(), edges()))
        .max_decoding_message_size(API_MESSAGE_BYTES_MAX)
        .max_encoding_message_size(API_MESSAGE_BYTES_MAX);
    let applications = ApplicationService::new(store.clone());
    let subscriptions = SubscriptionService {
        store: store.clone(),
        mint: mint.clone(),
        keys: parts.property_keys,
        edges: edges(),
    };
    let webhooks = WebhookService(subscriptions.clone());
    let broadcasts = BroadcastService::new(store.clone(), parts.notifications);
    let rotation = Rotation::new(parts.keys, signing(), parts.tls.clone());
    let (peers, stats) = (parts.peers, parts.analytics.clone());
    let cluster = ClusterService::new(store.clone(), edges(), peers, signing(), rotation, stats);
    let tokens = TokenService::new(store.clone(), mint, parts.tls, parts.token_ttl_max);
    let debug = DebugService::new(store.clone(), edges(), signing());
    let edges = EdgeService::new(store.clone(), edges());
    let quotas = QuotaService::new(store.clone(), parts.quotas);
    let watch = WatchService::new(store.clone(), calls.clone());
    let scores = ScoreService::new(store.clone(), tasks.clone());
    let analytics = AnalyticsService::new(
        store.clone(),
        parts.analytics.clone(),
        Arc::clone(&parts.edges),
    );

    let routes = access_routes(store.clone(), parts.login);
    let routes = add_apis(routes, &store, &parts.edges, apis);
    add_portal(routes, &subscriptions, &analytics, &parts.portal)
        .add_service(
            PageServiceServer::new(PageService(store.clone()))
                .max_decoding_message_size(API_MESSAGE_BYTES_MAX),
        )
        .add_service(AlertServiceServer::new(AlertService(store)))
        .add_service(AnalyticsServiceServer::new(analytics))
        .add_service(CatalogServiceServer::new(CatalogService))
        .add_service(assets)
        .add_service(EnvironmentServiceServer::new(environments))
        .add_service(ApplicationServiceServer::new(applications))
        .add_service(SubscriptionServiceServer::new(subscriptions))
        .add_service(WebhookServiceServer::new(webhooks))
        .add_service(BroadcastServiceServer::new(broadcasts))
        .add_service(ClusterServiceServer::new(cluster))
        .add_service(TokenServiceServer::new(tokens))
        .add_service(DebugServiceServer::new(debug))
        .add_service(EdgeServiceServer::new(edges))
        .add_service(QuotaServiceServer::new(quotas))
        .add_service(WatchServiceServer::new(watch))
        .add_service(
            ScoreServiceServer::new(scores).max_decoding_message_size(API_MESSAGE_BYTES_MAX),
        )
        .add_service(join::service(parts.join, parts.last_seen))
}

/// Adds the services that deploy APIs.
fn add_apis(
    routes: Routes,
    store: &Store,
    edges: &Arc<EdgeDirectory>,
    apis: Arc<ApiService>,
) -> Routes {
    let rollouts = RolloutService {
        assets: AssetService::new(store.clone(), Arc::clone(edges)),
        store: store.clone(),
        edges: Arc::clone(edges),
        apis: Arc::clone(&apis),
    };
    let apis = ApiServiceServer::from_arc(apis)
        .max_decoding_message_size(API_MESSAGE_BYTES_MAX)
        .max_encoding_message_size(API_MESSAGE_BYTES_MAX);
    let rollouts = RolloutServiceServer::new(rollouts);
    routes.add_service(apis).add_service(rollouts)
}

/// Adds the catalogue, the media that it shows, and the service that passes consumers' calls to the operator's services.
fn add_portal(
    routes: Routes,
    subscriptions: &SubscriptionService,
    analytics: &AnalyticsService,
    settings: &PortalSettings,
) -> Routes {
    let admission = Arc::new(Admission::new(settings.rate_limit));
    let media = MediaService(subscriptions.store.clone(), Arc::clone(&admission));
    let catalogue = CatalogueService::new(subscriptions.store.clone(), settings, admission);
    let catalogue = CatalogueServiceServer::new(catalogue)
        .max_decoding_message_size(CATALOGUE_REQUEST_BYTES_MAX);
    let gateways = Arc::clone(&settings.gateways);
    let consumer = ConsumerService::new(subscriptions.clone(), analytics.clone(), gateways);
    routes
        .add_service(catalogue)
        .add_service(MediaServiceServer::new(media))
        .add_service(ConsumerServiceServer::new(consumer))
}

/// Starts the tasks that work while this node leads.
fn spawn_leader_loops(store: &Store, parts: &AdminParts, tasks: &Tasks) {
    let leases = Leases::new(
        store.clone(),
        Arc::clone(&parts.edges),
        parts.webhooks.clone(),
    );
    tasks.spawn("webhook leases", leases.run());
    tasks.spawn(
        "queue removals",
        remove_closed_queues(store.clone(), Arc::clone(&parts.edges)),
    );
    let rollouts = rollouts::Leader::new(store.clone(), Arc::clone(&parts.edges));
    tasks.spawn("rollouts", rollouts.run());
    let sources = alerts::Sources {
        store: store.clone(),
        edges: Arc::clone(&parts.edges),
        webhooks: parts.webhooks.clone(),
        quotas: Arc::clone(&parts.quotas),
        analytics: parts.analytics.clone(),
    };
    tasks.spawn("alerts", Evaluator::new(sources).run());
    if let Some(export) = parts.audit_export.clone() {
        tasks.spawn("audit export", audit::stream(store.clone(), export));
    }
    tasks.spawn("inboxes", inbox::deliver(store.clone()));
    tasks.spawn(
        "expiry notices",
        notifiers::announce_expiries(store.clone()),
    );
}

/// Returns the services for users, their rights, their notifications and the records of what they do.
fn access_routes(store: Store, login: LoginSettings) -> Routes {
    let passwords = Arc::new(PasswordChecks::new(login.rate_limit));
    let login = LoginService::new(store.clone(), Arc::clone(&passwords), login);
    Routes::new(LoginServiceServer::new(login))
        .add_service(UserServiceServer::new(UserService {
            store: store.clone(),
            passwords,
        }))
        .add_service(MemberServiceServer::new(MemberService(store.clone())))
        .add_service(ResourceServiceServer::new(ResourceService(store.clone())))
        .add_service(ReviewServiceServer::new(ReviewService(store.clone())))
        .add_service(NotifierServiceServer::new(NotifierService(store.clone())))
        .add_service(InboxServiceServer::new(InboxService(store.clone())))
        .add_service(AuditServiceServer::new(AuditService(store)))
}
