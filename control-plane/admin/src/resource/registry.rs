//! The plain kinds that `apply` stores and prunes, and that `watch` reports.

use super::plain::{Plain, PlainHooks};

/// A kind comes after the kinds that it refers to: `apply` stores in this order, and prunes in reverse.
/// Global kinds come first, and are never pruned: the files of one environment do not describe the cluster.
const PLAIN_KINDS: &[&dyn PlainHooks] = &[
    &crate::environments::Environments,
    &crate::users::Roles,
    &crate::users::Groups,
    &crate::notifiers::Notifiers,
    &crate::scores::Functions,
    &crate::scores::Rulesets,
    &crate::categories::Categories,
    &crate::pages::Pages,
    &crate::alerts::Alerts,
    &crate::dashboards::Dashboards,
    &crate::portal::Portals,
    #[cfg(test)]
    &super::test_kind::Notebooks,
    #[cfg(test)]
    &super::test_kind::Notes,
];

/// Returns the plain kinds, in order.
pub(crate) fn plain_kinds() -> impl DoubleEndedIterator<Item = Plain> {
    PLAIN_KINDS.iter().copied().map(Plain)
}
