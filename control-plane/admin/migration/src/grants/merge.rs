//! The three-way merge of one membership.

use std::collections::BTreeSet;

/// The roles of a membership; empty if there is no membership.
pub(super) type Roles = BTreeSet<String>;

/// Which changes are made.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Mode {
    /// Only withdrawals.
    Restrict,
    /// Also additions, except to a membership that was changed here.
    Full,
    /// All that make the membership match Gravitee's.
    Overwrite,
}

/// The local versions of one membership.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct Versions {
    /// The roles that a run last took from Gravitee.
    pub written: Roles,
    pub here: Roles,
}

impl Versions {
    pub(super) fn is_edited(&self) -> bool {
        self.written != self.here
    }

    /// Returns the versions after a run. `wanted` is `None` if Gravitee has withdrawn the membership, and empty if none of
    /// its roles exists here.
    pub(super) fn merge(&self, wanted: Option<&Roles>, mode: Mode) -> Self {
        let both = |roles: Roles| Self {
            written: roles.clone(),
            here: roles,
        };
        let Some(wanted) = wanted else {
            return Self::default();
        };
        match mode {
            Mode::Overwrite => both(wanted.clone()),
            _ if self.here == *wanted && !wanted.is_empty() => both(wanted.clone()),
            Mode::Full if !self.is_edited() => both(wanted.clone()),
            Mode::Restrict if !self.is_edited() => both(&self.here & wanted),
            // It was added on both sides. From now on Gravitee can withdraw it.
            Mode::Full if self.written.is_empty() => Self {
                written: wanted.clone(),
                here: self.here.clone(),
            },
            Mode::Full | Mode::Restrict => Self {
                written: self.written.clone(),
                here: &self.here - &(&self.written - wanted),
            },
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn roles(letters: &str) -> Roles {
        letters.chars().map(String::from).collect()
    }

    #[test]
    fn withdrawals_always_arrive_and_additions_only_without_an_edit() {
        // Written, here and wanted; then the roles after a restriction, and after the full merge that follows it.
        for case @ (written, here, wanted, restricted, full) in [
            ("", "", Some("A"), "", "A"),
            ("AB", "AB", Some("BC"), "B", "BC"),
            ("A", "A", Some("B"), "", "B"),
            ("A", "", Some("B"), "", ""),
            ("A", "B", Some("C"), "B", "B"),
            ("A", "B", Some(""), "B", "B"),
            ("AB", "ABC", Some("A"), "AC", "AC"),
            ("", "B", Some("A"), "B", "B"),
            ("A", "B", None, "", ""),
        ] {
            let (before, wanted) = (
                Versions {
                    written: roles(written),
                    here: roles(here),
                },
                wanted.map(roles),
            );
            let first = before.merge(wanted.as_ref(), Mode::Restrict);
            assert_eq!(first.here, roles(restricted), "{case:?}");
            let second = first.merge(wanted.as_ref(), Mode::Full);
            assert_eq!(second.here, roles(full), "{case:?}");
            assert_eq!(
                second.merge(wanted.as_ref(), Mode::Full),
                second,
                "{case:?}"
            );
        }
    }
}
