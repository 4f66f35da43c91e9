//! Feature levels: which operations all members of a cluster understand.
//!
//! A release applies everything up to [`SUPPORTED`]. The cluster's level is the lowest of its members and is raised
//! by [`SetFeatureLevel`](crate::op::SetFeatureLevel) once all are upgraded; until then newer operations are rejected
//! everywhere alike. A transaction that demands more than the release has is fatal: skipping it would diverge.

use crate::ApplyError;

/// The highest feature level of this release.
///
/// 1: the first release. 2: node records and replica checks. 3: pruning of departed edges, and
/// quota counters owned by nodes. 4: SCRAM for API keys of native APIs, and relays. 5 to 7: see the
/// constants of those levels below.
pub const SUPPORTED: u32 = 7;

/// Level that introduces node records and replica checks.
pub const NODE_RECORDS: u32 = 2;

/// Level that introduces last-seen times of edges and the pruning of departed ones.
pub const SEEN_IDENTITIES: u32 = 3;

/// Level that introduces quota counters owned by nodes.
pub const QUOTAS: u32 = 3;

/// Level that introduces SCRAM credentials for API keys.
pub const SCRAM_KEYS: u32 = 4;

/// Level that introduces join tokens for relays. Older nodes would drop that field, so the proposer
/// must check the level first.
pub const RELAYS: u32 = 4;

/// Level from which quota marks can be lowered, for an owner handover or a reset.
pub const EXACT_QUOTA_MARKS: u32 = 5;

/// Level from which on an API records closed plans that were removed, and plans that a rollback closed.
pub const CLOSED_PLANS: u32 = 5;

/// Level from which on views hold fallbacks for deployments that edges reject.
pub const FALLBACKS: u32 = 5;

/// Level from which [`Documents`](crate::Documents) can be written. Each kind of them may need a higher one.
pub const DOCUMENTS: u32 = 5;

/// Level from which subscriptions can have a webhook.
pub const WEBHOOKS: u32 = 5;

/// Level from which subscriptions record the terms and conditions that were accepted.
pub const TERMS: u32 = 5;

/// Level that introduces users, their tokens, memberships and reviews.
pub const USERS: u32 = 5;

/// Level that introduces the audit log.
pub const AUDIT: u32 = 5;

/// Level that introduces pages, and the rulesets and functions that score APIs.
pub const SCORES: u32 = 5;

/// Level that introduces alerts, their states and history, and dashboards.
pub const ALERTS: u32 = 5;

/// Level that introduces uploaded files and categories.
pub const MEDIA: u32 = 5;

/// Level that introduces rollouts.
pub const ROLLOUTS: u32 = 5;

/// Level that introduces what keeps teams apart: members of assets, leads of groups, linked accounts, suspended
/// notifiers, the record of used IDs, the owning group in deployments, and each user's share of the audit log.
pub const OWNERSHIP: u32 = 6;

/// Level from which environments can be deleted.
pub const ENVIRONMENT_DELETION: u32 = 6;
/// Level that introduces rollouts of assets.
pub const ASSET_ROLLOUTS: u32 = 6;
/// Level that introduces regions, trace IDs and outcomes in analytics; the figures of ended rollouts; alerts with a region,
/// a repetition or a mute; and notifiers with templates.
pub const MONITORING: u32 = 6;

/// Level from which a webhook can be stopped, and records the positions of its start and of a failed message.
pub const WEBHOOK_POSITIONS: u32 = 6;

/// Level from which deployments of message APIs state the scope of their consumer groups.
pub const GROUP_SCOPES: u32 = 6;

/// Level that introduces rulesets in JavaScript, and those with files of their own.
pub const RULESET_FILES: u32 = 6;

/// Level that introduces accounts that visitors of a portal create.
pub const REGISTRATION: u32 = 6;

/// Level that introduces wildcard hosts, the traffic split, the balancer settings that only HTTP endpoints have, and
/// LLM and MCP APIs.
pub const ROUTING: u32 = 6;

/// Level that introduces certificates.
pub const CERTIFICATES: u32 = 6;

/// Level that introduces the specifications of the Automation API.
pub const AUTOMATION: u32 = 6;

/// Level from which the notifiers of APIs do not count against their environment. Older nodes read only the first 512.
pub const NOTIFIERS_PER_API: u32 = 7;

/// Level from which a document can change and keep its actor, as it does when it follows a rename.
pub const KEPT_ACTORS: u32 = 7;

/// Level from which the status of a certificate has requests to renew it, fallback hosts, and the APIs that get its challenges.
pub const CERTIFICATE_CONTROL: u32 = 7;

/// Level from which edges use a session key that no backup reveals, and the portal's port seals its session cookies.
pub const SESSION_KEYS: u32 = 7;

/// Level from which a deployed object can be marked so that older edges reject it. Older nodes cannot read that mark.
pub const EDGE_REQUIREMENTS: u32 = 7;

/// Level from which waves can select edges by tenant. An older leader would select them by rank.
pub const TENANT_WAVES: u32 = 7;

/// Level from which views say when a Kafka API has switched clusters.
pub const SWITCH_TIMES: u32 = 7;

/// Level that introduces Kafka requests and records in analytics, and the alerts on them.
pub const KAFKA_OUTCOMES: u32 = 7;

/// Level from which an owner lowers quota marks while it grants tokens.
pub const MARK_GENERATIONS: u32 = 7;

/// Level from which a plan that is closed only in a draft can be reopened.
pub const DRAFT_CLOSINGS: u32 = 7;

/// Level from which `apply` records its applications and subscriptions.
pub const APPLIED_MANIFESTS: u32 = 7;

/// Level that introduces the `deprecation` of APIs and plans.
pub const DEPRECATION: u32 = 7;

/// Level from which an identity records when its token was created.
pub const TOKEN_CREATION: u32 = 7;

/// Level from which the cluster's secrets can be rotated.
pub const SECRETS_ROTATION: u32 = 7;

/// Level from which the record of a removed node has its address.
pub const REMOVED_ADDRESSES: u32 = 7;

/// Level that introduces the records of migrations from Gravitee.
pub const MIGRATION: u32 = 7;

/// Level that introduces the `requiresMapping` of groups.
pub const REQUIRED_MAPPINGS: u32 = 7;

/// Level that introduces the `restrictedTags` of environments.
pub const RESTRICTED_TAGS: u32 = 7;

/// Level that introduces the expiries of keys that an automation client no longer lists.
pub const UNLISTED_KEYS: u32 = 7;

/// Level that introduces gateways, routes and the route listeners of APIs.
pub const GATEWAYS: u32 = 7;

/// Stops the replica when the transaction is of a newer release.
pub(crate) fn check_release(min_level: u32) -> Result<(), ApplyError> {
    if min_level > SUPPORTED {
        return Err(ApplyError::LevelTooNew {
            needed: min_level,
            supported: SUPPORTED,
        });
    }
    Ok(())
}
