//! The rules that every write passes, whichever method has prepared it. The server lists them.

use std::borrow::Cow;

use tidegate_control_access::Principal;
use tidegate_state::{Op, StateReader, Txn};

use crate::{AdminError, Call, PreparedWrite, registry::Registry, write::Notices};

/// A check of every write, or an addition to its log entry.
///
/// A rule looks at operations and not at requests, so no method can bypass it. It runs again after a conflict, and must
/// have no effect outside the write.
pub trait WriteRule: Send + Sync {
    /// Rejects the write, or changes it.
    fn apply(&self, write: &mut PendingWrite<'_>) -> Result<(), AdminError>;

    /// Returns whether a dry run must fail where this rule rejects the write.
    fn runs_in_dry_run(&self) -> bool {
        false
    }
}

/// A write that is passing the rules.
pub struct PendingWrite<'a> {
    /// The state before the write.
    pub state: &'a dyn StateReader,
    pub call: &'a Call,
    pub principal: &'a Principal<'a>,
    pub registry: Registry,
    /// Has the time and the author; both are empty in a dry run.
    pub txn: &'a Txn,
    /// What the method has prepared, as earlier rules have left it.
    pub prepared: &'a mut PreparedWrite,
    /// Records about the write. They end its log entry, and later rules neither audit nor report them.
    pub records: PreparedWrite,
    /// What the caller is told.
    pub notices: Notices,
}

impl PendingWrite<'_> {
    /// See [`PreparedWrite::changes`].
    pub fn changes(&self) -> Cow<'_, [Op]> {
        self.prepared.changes()
    }
}

/// The rule that the caller may perform every operation.
pub struct Authorization;

impl WriteRule for Authorization {
    fn runs_in_dry_run(&self) -> bool {
        true
    }

    fn apply(&self, write: &mut PendingWrite<'_>) -> Result<(), AdminError> {
        write
            .registry
            .authorize(write.state, write.principal, &write.changes())
    }
}

/// The rules of a node, in their order, and the kinds that they know.
pub struct WriteRules {
    pub registry: Registry,
    pub rules: Vec<Box<dyn WriteRule>>,
}

impl WriteRules {
    /// Applies every rule to a write. `txn` has its time and its author.
    pub fn complete(
        &self,
        state: &dyn StateReader,
        caller: (&Call, &Principal<'_>),
        txn: &Txn,
        write: &mut PreparedWrite,
    ) -> Result<Notices, AdminError> {
        self.run(state, caller, Some(txn), write)
    }

    /// Applies the rules that a dry run has.
    pub(crate) fn check_dry_run(
        &self,
        state: &dyn StateReader,
        caller: (&Call, &Principal<'_>),
        write: &mut PreparedWrite,
    ) -> Result<Notices, AdminError> {
        self.run(state, caller, None, write)
    }

    fn run(
        &self,
        state: &dyn StateReader,
        (call, principal): (&Call, &Principal<'_>),
        txn: Option<&Txn>,
        prepared: &mut PreparedWrite,
    ) -> Result<Notices, AdminError> {
        let empty = Txn::default();
        let mut write = PendingWrite {
            state,
            call,
            principal,
            registry: self.registry,
            txn: txn.unwrap_or(&empty),
            prepared,
            records: PreparedWrite::default(),
            notices: Notices::default(),
        };
        let mut rules = self
            .rules
            .iter()
            .filter(|rule| txn.is_some() || rule.runs_in_dry_run());
        rules.try_for_each(|rule| rule.apply(&mut write))?;
        write.prepared.append(write.records);
        Ok(write.notices)
    }
}
