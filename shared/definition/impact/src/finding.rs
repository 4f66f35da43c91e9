//! One consequence of a change.

use std::fmt;

use tidegate_model::PlanId;

/// The sentence that ends an irreversible finding.
pub const CANNOT_BE_UNDONE: &str = "This cannot be undone.";

/// One consequence of a change.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Finding {
    /// What happens.
    pub kind: FindingKind,
    /// What it happens to.
    pub subject: Subject,
    /// The plan whose clients are affected; `None` for those of all plans.
    pub plan: Option<PlanId>,
    /// Who those clients can be.
    pub clients: Clients,
    /// Whether it locks clients out or opens the API, assuming that every plan has clients.
    pub breaking: bool,
    /// Whether no rollback undoes it.
    pub irreversible: bool,
    /// Whether it affects all of those clients, whatever they send.
    pub certain: bool,
    /// One line that follows the API's name, such as `the plan Partners closes.` It quotes no expression or credential.
    pub sentence: String,
}

/// Whom a finding can affect.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Clients {
    /// Any caller.
    Any,
    /// Only current subscribers. If there are none, it breaks nothing.
    Subscribers,
}

/// What a change does.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum FindingKind {
    /// Requests that are rejected would be served.
    AccessOpens,
    /// Clients of a plan would be rejected.
    SubscribersLockedOut,
    /// An address, entrypoint, tool or model would no longer be served.
    RouteVanishes,
    /// A protective step would run for fewer requests, or for none.
    ProtectionRemoved,
    /// A protective step is new, or would decide differently.
    ProtectionChanged,
    /// A limit is new or lower.
    LimitTightens,
    /// Something that the API uses would be missing.
    DependencyBreaks,
    /// Clients would reach another Kafka cluster or other consumer groups.
    ClusterChanges,
    /// Records would be stored with a new key. It is breaking if the running version could not read them.
    EncryptionStarts,
    /// Something that does not run would end permanently.
    Irreversible,
}

impl FindingKind {
    /// Returns whether the finding with this stable name lets in requests that are rejected now.
    #[must_use]
    pub fn opens_access(code: &str) -> bool {
        [Self::AccessOpens, Self::ProtectionRemoved]
            .map(Self::as_str)
            .contains(&code)
    }

    /// Returns its stable name.
    #[must_use]
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::AccessOpens => "access-opens",
            Self::SubscribersLockedOut => "subscribers-locked-out",
            Self::RouteVanishes => "route-vanishes",
            Self::ProtectionRemoved => "protection-removed",
            Self::ProtectionChanged => "protection-changed",
            Self::LimitTightens => "limit-tightens",
            Self::DependencyBreaks => "dependency-breaks",
            Self::ClusterChanges => "cluster-changes",
            Self::EncryptionStarts => "encryption-starts",
            Self::Irreversible => "irreversible",
        }
    }

    /// Returns whether the affected clients lose access.
    #[must_use]
    pub const fn ends_access(self) -> bool {
        matches!(
            self,
            Self::SubscribersLockedOut | Self::RouteVanishes | Self::DependencyBreaks
        )
    }

    /// Returns whether a request that is served could be rejected.
    #[must_use]
    pub const fn may_reject(self) -> bool {
        self.ends_access() || matches!(self, Self::ProtectionChanged | Self::LimitTightens)
    }

    /// Returns whether a request that is rejected could be served.
    #[must_use]
    pub const fn may_admit(self) -> bool {
        matches!(
            self,
            Self::AccessOpens | Self::ProtectionRemoved | Self::ProtectionChanged
        )
    }
}

/// What a finding is about.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Subject {
    /// The whole API.
    Api,
    /// A plan.
    Plan(PlanId),
    /// An address such as `shop.example/orders`, or the name of something that is served there.
    Route(String),
    /// A step.
    Step {
        /// The name of its policy.
        policy: String,
    },
    /// A shared policy group or a dictionary, as the API names it.
    Dependency(String),
}

impl Finding {
    /// Returns a finding that is not breaking, certain or irreversible.
    #[must_use]
    pub fn new(kind: FindingKind, subject: Subject, clause: &str) -> Self {
        let plan = match &subject {
            Subject::Plan(id) => Some(id.clone()),
            _ => None,
        };
        Self {
            kind,
            subject,
            plan,
            clients: Clients::Any,
            breaking: false,
            irreversible: false,
            certain: false,
            sentence: format!("{}.", clause.replace(char::is_control, " ")),
        }
    }

    /// Sets whether it is breaking.
    #[must_use]
    pub fn breaking(self, breaking: bool) -> Self {
        Self { breaking, ..self }
    }

    pub(crate) fn certain(self, certain: bool) -> Self {
        Self { certain, ..self }
    }

    pub(crate) fn irreversible(self, irreversible: bool) -> Self {
        Self {
            irreversible,
            ..self
        }
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.irreversible {
            write!(formatter, "{} {CANNOT_BE_UNDONE}", self.sentence)
        } else {
            formatter.write_str(&self.sentence)
        }
    }
}

impl fmt::Display for Subject {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(match self {
            Self::Api => "",
            Self::Plan(id) => id.as_str(),
            Self::Route(name) | Self::Step { policy: name } | Self::Dependency(name) => name,
        })
    }
}
