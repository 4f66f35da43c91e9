//! Which formats reject a finding.

/// What a [`Notice`](crate::Notice) about a document keeps its author from doing.
///
/// Only a finding that is certain, and whose remedy names the spelling that works, may be more than a warning.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum NoticeSeverity {
    /// Nothing: it is about a design that can be meant, the state of the cluster, or what a command did.
    Warning,
    /// A part cannot do what it says. `tidegate/v2` rejects the document, and other formats get a warning.
    ErrorInV2,
    /// The same, and it blocks the deployment in every format if that part belongs to a guard: a protective step, the
    /// selectors of its flow, or the security or selection rule of a plan.
    BlockerInGuard,
}
