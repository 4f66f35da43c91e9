//! Tells the caller how far a migration is.

use tidegate_migration_item::ItemKind;

/// What is being done to the objects of one kind.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Phase {
    /// Listing them in Gravitee. A step is one list.
    List,
    /// Reading them from Gravitee.
    Read,
    /// Withdrawing the access that Gravitee has withdrawn.
    Restrict,
    /// Creating or updating them.
    Put,
    /// Removing those that Gravitee no longer has.
    Remove,
}

/// Receives the progress. `()` ignores it.
pub trait Progress {
    /// Ends any earlier phase, and starts one of `total` steps.
    fn start(&self, phase: Phase, kind: ItemKind, total: usize);
    /// Counts one finished step.
    fn advance(&self);
}

impl Progress for () {
    fn start(&self, _: Phase, _: ItemKind, _: usize) {}
    fn advance(&self) {}
}
