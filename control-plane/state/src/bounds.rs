//! Retention limits of the state. They are part of the replicated rules, so a change needs a new
//! feature level.

/// Results of transactions kept for replay, newest first. At 1,000 writes a second a retry has 100 s.
pub const IDEMPOTENCY_RECORDS_MAX: u64 = 100_000;
/// Events kept for watchers that resume.
pub const EVENTS_MAX: u64 = 100_000;
/// Deployments kept per API. Older ones disappear from history; the live one is always the newest.
pub const DEPLOYMENTS_PER_API_MAX: u64 = 500;
/// Edge rejections retained per deployment: the latest one of each of the most recent edges.
pub const REJECTIONS_PER_DEPLOYMENT_MAX: usize = 32;
/// Views per environment. Each tag set of an edge is one.
pub const VIEWS_PER_ENVIRONMENT_MAX: usize = 1_000;
/// Quota high-water marks per tenant: one or two per counter while its window lasts. About 200
/// bytes each.
pub const QUOTA_MARKS_PER_TENANT_MAX: u64 = 1_000_000;
/// How long a mark outlives its window, in milliseconds, to allow for clock skew between nodes.
const QUOTA_MARK_RETENTION_MS: u64 = 10_000;

/// Entries one transaction removes beyond those it adds, should a bound shrink; keeps each batch small.
pub(crate) const PRUNE_BATCH: u64 = 64;
/// Entries read at once when a rule walks an index.
pub(crate) const SCAN_PAGE: usize = 512;

/// The bounds in force; tests use smaller ones.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Bounds {
    pub(crate) idempotency_records: u64,
    pub(crate) events: u64,
    pub(crate) deployments_per_api: u64,
    pub(crate) quota_marks_per_tenant: u64,
    pub(crate) quota_mark_retention_ms: u64,
}

impl Bounds {
    pub(crate) const REPLICATED: Bounds = Bounds {
        idempotency_records: IDEMPOTENCY_RECORDS_MAX,
        events: EVENTS_MAX,
        deployments_per_api: DEPLOYMENTS_PER_API_MAX,
        quota_marks_per_tenant: QUOTA_MARKS_PER_TENANT_MAX,
        quota_mark_retention_ms: QUOTA_MARK_RETENTION_MS,
    };
}

/// Maximum total slashes in the listener claims that one transaction adds. Each costs a lookup of
/// the prefix before it, during which nothing else is applied.
pub const TXN_CLAIM_SLASHES_MAX: usize = 50_000;
