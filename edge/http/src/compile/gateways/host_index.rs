//! The matches of one host of a listener.

use std::{cmp::Ordering, iter, sync::Arc};

use super::{matcher::PathKind, route::Candidate};

/// Sorted by path, and then from the best to the worst. A list is small for a host with one route, and quick to copy for one
/// with thousands.
#[derive(Clone, Debug, Default)]
pub(super) struct HostIndex(Vec<Arc<Candidate>>);

impl HostIndex {
    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns whether it was new.
    pub(super) fn insert(&mut self, candidate: &Arc<Candidate>) -> bool {
        let found = self.0.binary_search_by(|it| compare(it, candidate));
        if let Err(position) = found {
            self.0.insert(position, Arc::clone(candidate));
        }
        found.is_err()
    }

    /// Returns whether it was there.
    pub(super) fn remove(&mut self, candidate: &Candidate) -> bool {
        let found = self.0.binary_search_by(|it| compare(it, candidate));
        if let Ok(position) = found {
            self.0.remove(position);
        }
        found.is_ok()
    }

    /// Returns the best candidate for `path` that is `accepted`.
    pub(super) fn find(
        &self,
        path: &str,
        accepted: impl Fn(&Candidate) -> bool,
    ) -> Option<&Candidate> {
        let ends = iter::once(path.len()).chain(memchr::memrchr_iter(b'/', path.as_bytes()));
        let prefixes = ends.map(|end| (PathKind::Prefix, &path[..end]));
        let mut keys = [(PathKind::Exact, path), (PathKind::Regex, "")]
            .into_iter()
            .chain(prefixes);
        keys.find_map(|key| {
            let start = self.0.partition_point(|it| it.matcher.key() < key);
            let rest = self.0[start..].iter().map(Arc::as_ref);
            rest.take_while(|it| it.matcher.key() == key)
                .find(|&it| accepted(it))
        })
    }
}

fn compare(one: &Candidate, other: &Candidate) -> Ordering {
    let (route, other_route) = (&one.rule.route, &other.rule.route);
    one.matcher
        .key()
        .cmp(&other.matcher.key())
        .then_with(|| other.precedence.cmp(&one.precedence))
        .then_with(|| route.rank.cmp(&other_route.rank))
        .then_with(|| route.id.cmp(&other_route.id))
        .then_with(|| one.position.cmp(&other.position))
}
