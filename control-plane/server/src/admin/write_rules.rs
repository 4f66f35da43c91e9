//! The rules that every write passes.

use std::sync::Arc;

use tidegate_control_admin_apis::{
    apis::messaging::ConsumerGroupScope,
    assets::{DictionariesInUse, DictionaryReads, ExpandedApis},
    conversations::RevokedIds,
    deployments::{FeatureLevels, ListenerServers},
    impact::ChangeImpact,
    isolation::{Owners, TeamIsolation, UsedIds},
    rollouts::{GatesNeedAnalytics, RolloutEnds},
};
use tidegate_control_admin_certificates::{
    CertificateChecks, HostClaims, PublishCertificates, TagCoverage,
};
use tidegate_control_admin_cluster::tenants::{EndpointTenants, PublishSwitchTimes};
use tidegate_control_admin_core::{
    audit_settings::AuditSettings,
    write_rules::{Authorization, WriteRules},
};
use tidegate_control_admin_gateways::{PublishRoutes, RoutingImpact, RoutingNames};
use tidegate_control_admin_governance::{
    audit::AuditRecords, restricted_tags::TagRestrictions, reviews::RequiredReviews,
    scores::MinimumScore,
};
use tidegate_control_admin_kafka::{KafkaNotices, KafkaSwitches, MovedTopics, WavesByTenant};
use tidegate_control_admin_monitoring::{
    notifiers::{Notifications, NotifierSuspension},
    renames::FollowRenames,
};
use tidegate_control_admin_users::{administrators::LastAdministrator, registration::ApprovalMail};
use tidegate_control_distribution::edges::EdgeDirectory;
use tidegate_control_score::Scorer;

use super::kinds::KINDS;

/// Returns the rules of each stage, in their order.
pub(super) fn write_rules(
    scorer: &Scorer,
    audit: AuditSettings,
    edges: Option<&Arc<EdgeDirectory>>,
) -> WriteRules {
    WriteRules {
        registry: KINDS,
        authorize: vec![
            Box::new(Authorization),
            Box::new(TagRestrictions),
            Box::new(TeamIsolation),
            Box::new(HostClaims),
        ],
        change: vec![
            Box::new(LastAdministrator),
            Box::new(Owners),
            Box::new(ConsumerGroupScope),
            Box::new(NotifierSuspension),
            Box::new(FollowRenames),
            Box::new(RolloutEnds),
            Box::new(WavesByTenant),
            Box::new(FeatureLevels::default()),
        ],
        check: vec![
            Box::new(CertificateChecks),
            Box::new(FeatureLevels::default()),
            Box::new(ExpandedApis),
            Box::new(RequiredReviews),
            Box::new(MinimumScore(scorer.clone())),
            Box::new(GatesNeedAnalytics),
            Box::new(TagCoverage),
            Box::new(ListenerServers(edges.cloned())),
            Box::new(EndpointTenants(edges.cloned())),
            Box::new(KafkaNotices(edges.cloned())),
            Box::new(MovedTopics),
            Box::new(RevokedIds),
            Box::new(DictionaryReads),
            Box::new(DictionariesInUse),
            Box::new(RoutingImpact),
            Box::new(ChangeImpact(edges.cloned())),
            Box::new(KafkaSwitches::new(edges.cloned())),
            Box::new(RoutingNames),
        ],
        record: vec![
            Box::new(Notifications),
            Box::new(PublishCertificates),
            Box::new(RequiredReviews),
            Box::new(PublishRoutes),
            Box::new(PublishSwitchTimes),
            Box::new(UsedIds),
            Box::new(AuditRecords(audit)),
            Box::new(ApprovalMail),
        ],
    }
}
