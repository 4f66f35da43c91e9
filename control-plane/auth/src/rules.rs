//! Access rules, one per method. Unlisted methods are denied.

use crate::Role;

/// Access level that a method requires.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Access {
    /// No token required. Such methods reveal nothing about the configuration.
    Public,
    /// Any valid token.
    Authenticated,
    /// Administrators and viewers.
    Read,
    /// Administrators.
    Write,
    /// Edge gateways, by their certificate.
    Edge,
}

impl Access {
    /// Returns whether a token with `role` is sufficient. [`Access::Public`] and [`Access::Edge`]
    /// do not use tokens.
    pub(crate) fn allows(self, role: Role) -> bool {
        match self {
            Self::Public | Self::Authenticated => true,
            Self::Edge => false,
            Self::Read => matches!(role, Role::Admin | Role::Viewer),
            Self::Write => role == Role::Admin,
        }
    }
}

const RULES: &[(&str, &[(&str, Access)])] = &[
    (
        "tidegate.admin.v1.ApiService",
        &[
            ("Apply", Access::Write),
            ("GetApi", Access::Read),
            ("ListApis", Access::Read),
            ("SearchApis", Access::Read),
            ("DeleteApi", Access::Write),
            ("ExportApi", Access::Read),
            ("DeployApi", Access::Write),
            ("RollbackApi", Access::Write),
            ("StartApi", Access::Write),
            ("StopApi", Access::Write),
            ("ListDeployments", Access::Read),
            ("CompareApi", Access::Read),
            ("WatchDeployment", Access::Read),
            ("PublishPlan", Access::Write),
            ("DeprecatePlan", Access::Write),
            ("ClosePlan", Access::Write),
            ("PutPlan", Access::Write),
            ("DeletePlan", Access::Write),
            ("RestoreApi", Access::Write),
        ],
    ),
    (
        "tidegate.admin.v1.ApplicationService",
        &[
            ("CreateApplication", Access::Write),
            ("GetApplication", Access::Read),
            ("ListApplications", Access::Read),
            ("SearchApplications", Access::Read),
            ("UpdateApplication", Access::Write),
            ("DeleteApplication", Access::Write),
        ],
    ),
    (
        "tidegate.admin.v1.ClusterService",
        &[
            ("GetStatus", Access::Read),
            ("TransferLeader", Access::Write),
            ("RotateAuthority", Access::Write),
            ("PrepareSigningKey", Access::Write),
            ("RotateSigningKey", Access::Write),
            ("AddMember", Access::Write),
            ("PromoteMember", Access::Write),
            ("DemoteMember", Access::Write),
            ("ReplaceMember", Access::Write),
            ("RemoveMember", Access::Write),
            ("RepairMembers", Access::Write),
            ("RaiseFeatureLevel", Access::Write),
            ("Diagnose", Access::Read),
            // A backup contains token hashes and the pepper of API-key hashes.
            ("Backup", Access::Write),
        ],
    ),
    (
        "tidegate.admin.v1.DebugService",
        &[("DebugApi", Access::Write)],
    ),
    (
        "tidegate.admin.v1.EdgeService",
        &[
            ("ListEdges", Access::Read),
            ("GetEdge", Access::Read),
            ("ListTags", Access::Read),
            ("ListKafkaSessions", Access::Read),
            ("RevokeEdge", Access::Write),
        ],
    ),
    (
        "tidegate.admin.v1.QuotaService",
        &[
            ("ListQuotas", Access::Read),
            ("GetQuota", Access::Read),
            ("ResetQuota", Access::Write),
        ],
    ),
    (
        "tidegate.admin.v1.SubscriptionService",
        &[
            ("CreateSubscription", Access::Write),
            ("CreateSubscriptions", Access::Write),
            ("GetSubscription", Access::Read),
            ("ListSubscriptions", Access::Read),
            ("SearchSubscriptions", Access::Read),
            ("AcceptSubscription", Access::Write),
            ("RejectSubscription", Access::Write),
            ("PauseSubscription", Access::Write),
            ("ResumeSubscription", Access::Write),
            ("CloseSubscription", Access::Write),
            ("UpdateSubscription", Access::Write),
            ("TransferSubscription", Access::Write),
            ("ListKeys", Access::Read),
            ("RenewKey", Access::Write),
            ("RevokeKey", Access::Write),
            ("ExpireKey", Access::Write),
        ],
    ),
    (
        "tidegate.admin.v1.TokenService",
        &[
            ("WhoAmI", Access::Authenticated),
            ("CreateToken", Access::Write),
            ("ListTokens", Access::Read),
            ("RevokeToken", Access::Write),
        ],
    ),
    (
        "tidegate.admin.v1.AssetService",
        &[
            ("GetAsset", Access::Read),
            ("ListAssets", Access::Read),
            ("DeleteAsset", Access::Write),
            ("ExportAsset", Access::Read),
            ("DeployAsset", Access::Write),
            ("UndeployAsset", Access::Write),
            ("ListAssetDeployments", Access::Read),
        ],
    ),
    (
        "tidegate.admin.v1.EnvironmentService",
        &[
            ("CreateEnvironment", Access::Write),
            ("ListEnvironments", Access::Read),
            ("PromoteApi", Access::Write),
        ],
    ),
    (
        "tidegate.admin.v1.NotifierService",
        &[
            ("GetNotifier", Access::Read),
            ("ListNotifiers", Access::Read),
            ("DeleteNotifier", Access::Write),
        ],
    ),
    (
        "tidegate.admin.v1.WebhookService",
        &[
            ("RestartWebhook", Access::Write),
            ("ReplayWebhook", Access::Write),
            ("RotateSigningSecret", Access::Write),
            ("ListDeliveries", Access::Read),
        ],
    ),
    ("tidegate.admin.v1.WatchService", &[("Watch", Access::Read)]),
    (
        // The request itself carries a token or the edge's key.
        "tidegate.join.v1.JoinService",
        &[
            ("Join", Access::Public),
            ("Renew", Access::Public),
            ("JoinNode", Access::Public),
        ],
    ),
    (
        "tidegate.quota.v1.QuotaService",
        &[("Stream", Access::Edge)],
    ),
    ("tidegate.sync.v1.SyncService", &[("Stream", Access::Edge)]),
    (
        "grpc.health.v1.Health",
        &[("Check", Access::Public), ("Watch", Access::Public)],
    ),
    (
        "grpc.reflection.v1.ServerReflection",
        &[("ServerReflectionInfo", Access::Public)],
    ),
    (
        "grpc.reflection.v1alpha.ServerReflection",
        &[("ServerReflectionInfo", Access::Public)],
    ),
];

/// Finds the rule of a gRPC path (`/package.Service/Method`).
pub(crate) fn rule(path: &str) -> Option<Access> {
    let (service, method) = path.strip_prefix('/')?.split_once('/')?;
    let (_, methods) = RULES.iter().find(|(name, _)| *name == service)?;
    methods
        .iter()
        .find(|(name, _)| *name == method)
        .map(|(_, access)| *access)
}

#[cfg(test)]
mod tests {
    use prost::Message as _;

    use super::*;

    #[test]
    fn every_served_method_has_a_rule() {
        let set =
            prost_types::FileDescriptorSet::decode(tidegate_proto::FILE_DESCRIPTOR_SET).unwrap();
        let mut seen = 0;
        for file in &set.file {
            let package = file.package();
            let is_served = ["admin", "join", "quota", "sync"]
                .iter()
                .any(|area| package == format!("tidegate.{area}.v1"));
            if !is_served {
                continue;
            }
            for service in &file.service {
                for method in &service.method {
                    let path = format!("/{package}.{}/{}", service.name(), method.name());
                    assert!(rule(&path).is_some(), "{path} has no rule");
                    seen += 1;
                }
            }
        }
        let listed: usize = RULES.iter().map(|(_, methods)| methods.len()).sum();
        assert_eq!(
            seen + 4,
            listed,
            "a rule names a method that does not exist"
        );
    }

    #[test]
    fn an_unknown_method_has_no_rule() {
        for path in [
            "",
            "/",
            "/x",
            "/tidegate.admin.v1.ApiService/Nope",
            "tidegate.admin.v1.A/b",
        ] {
            assert_eq!(rule(path), None, "{path:?}");
        }
    }

    #[test]
    fn roles_allow_only_their_methods() {
        let check = |access: Access, admin, viewer, edge| {
            assert_eq!(access.allows(Role::Admin), admin, "{access:?}");
            assert_eq!(access.allows(Role::Viewer), viewer, "{access:?}");
            assert_eq!(access.allows(Role::Edge), edge, "{access:?}");
        };
        check(Access::Authenticated, true, true, true);
        check(Access::Read, true, true, false);
        check(Access::Write, true, false, false);
        check(Access::Edge, false, false, false);
    }
}
