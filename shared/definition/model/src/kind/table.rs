//! The kinds and their declarations.

#![expect(missing_docs, reason = "the declarations describe the kinds")]

use strum::{Display, EnumString, IntoStaticStr, VariantArray};

use super::{
    Declaration,
    Guard::{AllApis, Derived, Environment, Organization, User},
    Storage::{Document, GlobalDocument, Record},
    Verb as V,
};
use crate::permission::Permission as P;

/// A kind of object. Its name in kebab case is part of stored keys, commands, watch events and audit records.
#[derive(
    Clone,
    Copy,
    Debug,
    PartialEq,
    Eq,
    PartialOrd,
    Ord,
    Display,
    EnumString,
    IntoStaticStr,
    VariantArray,
)]
#[strum(serialize_all = "kebab-case", const_into_str)]
pub enum Kind {
    // APIs and their consumers.
    Api,
    Plan,
    Deployment,
    Application,
    Subscription,
    SharedPolicyGroup,
    Dictionary,
    Organization,
    Review,
    Rollout,
    AssetRollout,
    // The plain kinds, and files.
    Environment,
    Role,
    UserGroup,
    Notifier,
    RulesetFunction,
    Ruleset,
    Category,
    Page,
    Alert,
    Dashboard,
    Portal,
    Certificate,
    Gateway,
    Route,
    Media,
    // Access.
    User,
    Password,
    Token,
    Membership,
    Members,
    // The cluster.
    Cluster,
    Node,
    Identity,
    Authority,
    SigningKey,
    Keyset,
    View,
    Quota,
    // What the kinds above keep beside their objects.
    AcceptedTerms,
    AlertHistory,
    AlertMute,
    AlertStatus,
    AppliedManifest,
    AuditExport,
    CertificateStatus,
    EnvironmentSettings,
    ExpiryNotice,
    Inbox,
    InboxEvents,
    MediaContent,
    MediaLock,
    MigrationRecord,
    Notification,
    PageOutline,
    PageRevision,
    PageTree,
    RolloutFigures,
    RouteLock,
    Specification,
    UsedId,
}

const API_VERBS: &[V] = &[
    V::Created,
    V::Updated,
    V::Deleted,
    V::Deployed,
    V::Rollbacked,
    V::Started,
    V::Stopped,
    V::Debugged,
    V::ReviewAsked,
    V::ReviewAccepted,
    V::ReviewRejected,
    V::RolloutStarted,
    V::RolloutAdvanced,
    V::RolloutPaused,
    V::RolloutResumed,
    V::RolloutCompleted,
    V::RolloutRolledBack,
];
const ASSET_VERBS: &[V] = &[
    V::Created,
    V::Updated,
    V::Deleted,
    V::Deployed,
    V::Undeployed,
    V::RolloutStarted,
    V::RolloutAdvanced,
    V::RolloutPaused,
    V::RolloutResumed,
    V::RolloutCompleted,
    V::RolloutRolledBack,
];
const PLAN_VERBS: &[V] = &[
    V::Created,
    V::Updated,
    V::Deleted,
    V::Staging,
    V::Published,
    V::Deprecated,
    V::Closed,
];
const ALERT_VERBS: &[V] = &[V::Created, V::Updated, V::Deleted, V::MuteChanged];
const CERTIFICATE_VERBS: &[V] = &[
    V::Created,
    V::Updated,
    V::Deleted,
    V::RenewalRequested,
    V::RevocationRequested,
    V::Revoked,
];
const USER_VERBS: &[V] = &[
    V::Created,
    V::Updated,
    V::Deleted,
    V::Connected,
    V::Disconnected,
    V::LoginFailed,
];
const NODE_VERBS: &[V] = &[V::Added, V::Promoted, V::Demoted, V::Replaced, V::Removed];

impl Kind {
    /// Returns its name, such as `user-group`.
    #[must_use]
    pub const fn name(self) -> &'static str {
        self.into_str()
    }

    /// Returns the `kind` of its manifests, such as `Group`; empty if it has none.
    #[must_use]
    pub const fn manifest_kind(self) -> &'static str {
        self.declaration().manifest
    }

    /// Returns the kinds that clients store as documents of an environment.
    pub fn documents_with_manifests() -> impl Iterator<Item = Self> {
        let is_listed = |kind: &Self| {
            kind.declaration().storage == Document && !kind.manifest_kind().is_empty()
        };
        Self::VARIANTS.iter().copied().filter(is_listed)
    }

    /// Returns its row of the table.
    #[must_use]
    #[rustfmt::skip]
    pub const fn declaration(self) -> Declaration {
        let (record, document, global) = (Declaration::new(Record), Declaration::new(Document), Declaration::new(GlobalDocument));
        let asset = record.audit(ASSET_VERBS);
        // Every user has this permission. The owners of APIs choose categories, and open dashboards.
        let everyone = Organization(P::Environment);
        match self {
            Self::Api => record.manifest("Api").audit(API_VERBS),
            Self::Plan => record.audit(PLAN_VERBS),
            Self::Application => record.manifest("Application"),
            Self::Subscription => record.manifest("Subscription").audit(&[V::Created, V::Updated]),
            Self::SharedPolicyGroup => asset.manifest("SharedPolicyGroup").guard(Environment(P::SharedPolicyGroup)),
            Self::Dictionary => asset.manifest("Dictionary").guard(Environment(P::Dictionary)),
            Self::Organization => asset.manifest("Organization").guard(Organization(P::Policies)),

            Self::Environment => global.manifest("Environment").guard(Organization(P::Environment)).audit(&[V::Created, V::Deleted]),
            Self::Role => global.manifest("Role").guard(Organization(P::Role)),
            // Owners need the names of groups to share their APIs.
            Self::UserGroup => global.manifest("Group").guard(Organization(P::User)).read_by(User),
            Self::Notifier => document.manifest("Notifier").guard(Environment(P::Notification)).per_api(),
            Self::RulesetFunction => document.manifest("RulesetFunction").guard(Environment(P::QualityRule)),
            Self::Ruleset => document.manifest("Ruleset").guard(Environment(P::QualityRule)),
            Self::Category => document.manifest("Category").guard(Environment(P::Category)).read_by(everyone),
            Self::Page => document.manifest("Page").guard(AllApis(P::Documentation)).per_api(),
            Self::Alert => document.manifest("Alert").guard(Environment(P::Alert)).per_api().audit(ALERT_VERBS),
            Self::Dashboard => document.manifest("Dashboard").guard(Environment(P::Dashboard)).read_by(everyone),
            Self::Portal => document.manifest("Portal").guard(Environment(P::Settings)),
            Self::Certificate => document.manifest("Certificate").guard(Environment(P::Settings)).per_api().audit(CERTIFICATE_VERBS),
            Self::Gateway => document.manifest("Gateway").guard(Environment(P::Gateway)),
            Self::Route => document.manifest("Route").guard(Environment(P::Gateway)),
            Self::Media => document.manifest("Media"),

            Self::User => global.manifest("User").guard(Organization(P::User)).audit(USER_VERBS),
            Self::Password => global.audit(&[V::Changed]),
            Self::Token => record.audit(&[V::Created, V::Deleted]),
            Self::Membership => global,
            Self::Members => record.manifest("Members").audit(&[]),

            Self::Cluster => record.audit(&[V::Updated]),
            Self::Node => record.audit(NODE_VERBS),
            Self::Identity => record.audit(&[V::Revoked]),
            Self::Authority | Self::SigningKey | Self::Keyset => record.audit(&[V::Created]),
            Self::Quota => record.audit(&[V::Reset]),
            // The document of an environment, as the audit log names it.
            Self::EnvironmentSettings => record,
            Self::Deployment | Self::View => record.audit(&[]),

            // These are audited as events of their API, asset or alert.
            Self::Review | Self::Rollout | Self::AssetRollout | Self::AlertMute => document.audit(&[]),
            Self::AlertHistory | Self::AlertStatus | Self::ExpiryNotice | Self::RolloutFigures => document.audit(&[]),
            Self::AuditExport | Self::Inbox | Self::MigrationRecord | Self::UsedId => global.audit(&[]),
            Self::AcceptedTerms | Self::AppliedManifest | Self::CertificateStatus | Self::InboxEvents | Self::MediaContent | Self::MediaLock | Self::Notification
            | Self::PageOutline | Self::PageRevision | Self::PageTree | Self::RouteLock | Self::Specification => document.guard(Derived).audit(&[]),
        }
    }
}
