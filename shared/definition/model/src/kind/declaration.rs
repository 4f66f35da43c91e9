//! What is declared about a kind.

use strum::Display;

use crate::permission::Permission;

/// How a kind is stored, written in manifests, guarded and audited.
#[derive(Clone, Copy, Debug)]
pub struct Declaration {
    /// Where its objects are.
    pub storage: Storage,
    /// The `kind` of its manifests; empty if it has none.
    pub manifest: &'static str,
    /// Who may create, update and delete its objects, unless the kind has rules of its own.
    pub write: Guard,
    /// Who may read them.
    pub read: Guard,
    /// Whether an object can belong to an API, in which the same permission then suffices.
    pub is_per_api: bool,
    /// What the audit log records about it.
    pub audit: &'static [Verb],
}

/// Where the objects of a kind are.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Storage {
    /// In records that the state machine knows, in another object, or nowhere.
    Record,
    /// In documents of an environment.
    Document,
    /// In documents of the organisation.
    GlobalDocument,
}

/// Who may act on the objects of a kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Guard {
    /// An administrator of the organisation.
    Administrator,
    /// A caller with this permission in the organisation.
    Organization(Permission),
    /// A caller with this permission in the environment.
    Environment(Permission),
    /// A caller with this permission in every API of the environment.
    AllApis(Permission),
    /// Every user.
    User,
    /// Clients cannot submit it: it is written with another object, whose permission covers it.
    Derived,
}

/// What has happened to an object. It ends the name of an audit event.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Display)]
#[strum(serialize_all = "SCREAMING_SNAKE_CASE")]
#[expect(missing_docs, reason = "the names say all")]
pub enum Verb {
    Added,
    Changed,
    Closed,
    Connected,
    Created,
    Debugged,
    Deleted,
    Demoted,
    Deployed,
    Deprecated,
    Disconnected,
    LoginFailed,
    MuteChanged,
    Promoted,
    Published,
    Removed,
    RenewalRequested,
    Replaced,
    Reset,
    ReviewAccepted,
    ReviewAsked,
    ReviewRejected,
    RevocationRequested,
    Revoked,
    Rollbacked,
    RolloutAdvanced,
    RolloutCompleted,
    RolloutPaused,
    RolloutResumed,
    RolloutRolledBack,
    RolloutStarted,
    Staging,
    Started,
    Stopped,
    Undeployed,
    Updated,
}

impl Declaration {
    /// Declares a kind without manifests, that only administrators may touch, and whose changes are audited.
    pub(super) const fn new(storage: Storage) -> Self {
        Self {
            storage,
            manifest: "",
            write: Guard::Administrator,
            read: Guard::Administrator,
            is_per_api: false,
            audit: &[Verb::Created, Verb::Updated, Verb::Deleted],
        }
    }

    pub(super) const fn manifest(self, manifest: &'static str) -> Self {
        Self { manifest, ..self }
    }

    pub(super) const fn guard(self, guard: Guard) -> Self {
        Self {
            write: guard,
            read: guard,
            ..self
        }
    }

    pub(super) const fn read_by(self, read: Guard) -> Self {
        Self { read, ..self }
    }

    pub(super) const fn per_api(self) -> Self {
        Self {
            is_per_api: true,
            ..self
        }
    }

    pub(super) const fn audit(self, audit: &'static [Verb]) -> Self {
        Self { audit, ..self }
    }
}
