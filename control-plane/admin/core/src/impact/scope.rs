//! What a method tells the rule that finds the impact of its write.

use std::collections::BTreeSet;

use tidegate_state::{ApiId, EnvironmentId, Op, PlanId};

/// The object whose change has an impact.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Cause {
    kind: String,
    id: String,
}

impl Cause {
    /// `kind` is that of a manifest.
    pub fn new(kind: &str, id: &str) -> Self {
        Self {
            kind: kind.to_owned(),
            id: id.to_owned(),
        }
    }
}

/// A move of subscribers between two plans of an API.
#[derive(Debug)]
pub struct PlanTransfer {
    pub environment: EnvironmentId,
    pub api: ApiId,
    pub from: PlanId,
    pub to: PlanId,
}

/// By default only the operations that reach edges are judged, and none is rejected.
#[derive(Debug, Default)]
pub struct ImpactScope {
    /// Operations that are judged too. No other rule sees them, and they are never written.
    pub assumed: Vec<Op>,
    /// Whether drafts are judged as if they were deployed.
    pub includes_drafts: bool,
    /// The plan that is closed permanently, without a deployment.
    pub closed_plan: Option<PlanId>,
    /// The transfer that a preview judges instead of operations.
    pub transfer: Option<Box<PlanTransfer>>,
    /// The objects whose changes must not be breaking.
    pub guarded: BTreeSet<Cause>,
    /// The objects whose changes must not open access.
    pub kept_closed: BTreeSet<Cause>,
    /// Whether their breaking changes are reported instead of rejected.
    pub is_preview: bool,
    /// Whether the caller has explicitly allowed breaking changes.
    pub has_consent: bool,
}

impl ImpactScope {
    /// Returns whether a finding about this object can reject the write.
    #[must_use]
    pub fn can_reject(&self, cause: &Cause) -> bool {
        self.guarded.contains(cause) || self.kept_closed.contains(cause)
    }
}
