//! Builds a [`Router`] from acceptors in any order.
//!
//! The acceptors are copied into one string and sorted there, without an allocation for each.

use std::ops::Range;

use super::{Router, path_table::PathTable};

/// An acceptor that two targets claim; the first keeps it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Duplicate {
    /// The target that claimed it later.
    pub loser: u32,
    /// Host of the acceptor, lower-case; empty for every host.
    pub host: String,
    /// Path of the acceptor, normalised.
    pub path: String,
    /// The target that keeps it.
    pub holder: u32,
}

/// Collects acceptors and turns them into a [`Router`].
#[derive(Debug, Default)]
pub struct RouterBuilder {
    text: String,
    claims: Vec<Claim>,
}

/// An acceptor, as ranges into the shared string.
#[derive(Debug)]
struct Claim {
    host: Range<usize>,
    path: Range<usize>,
    target: u32,
}

impl RouterBuilder {
    /// Registers `path` (normalised here, see [`normalise`]) on `host`, or on every host.
    pub fn add(&mut self, host: Option<&str>, path: &str, target: u32) {
        let start = self.text.len();
        self.text.push_str(host.unwrap_or_default());
        self.text[start..].make_ascii_lowercase();
        let middle = self.text.len();
        push_normalised(&mut self.text, path);
        self.claims.push(Claim {
            host: start..middle,
            path: middle..self.text.len(),
            target,
        });
    }

    /// Builds the lookup tables, and returns the acceptors that more than one target claimed.
    #[must_use]
    pub fn build(self) -> (Router, Vec<Duplicate>) {
        let Self { text, mut claims } = self;
        let host = |claim: &Claim| &text[claim.host.clone()];
        let path = |claim: &Claim| &text[claim.path.clone()];
        let acceptor = |claim: &Claim| (host(claim), path(claim));
        // The sort is stable: of equal acceptors, the one that was added first is in front.
        claims.sort_by_key(acceptor);
        let mut duplicates = Vec::new();
        claims.dedup_by(|late, first| {
            let is_taken = acceptor(late) == acceptor(first);
            if is_taken && late.target != first.target {
                duplicates.push(Duplicate {
                    loser: late.target,
                    host: host(late).to_owned(),
                    path: path(late).to_owned(),
                    holder: first.target,
                });
            }
            is_taken
        });
        let mut router = Router::default();
        for on_host in claims.chunk_by(|one, next| host(one) == host(next)) {
            let table = PathTable::of(on_host.iter().map(|claim| (path(claim), claim.target)));
            match on_host.first().map_or("", host) {
                "" => router.hostless = table,
                host => drop(match host.strip_prefix('*') {
                    Some(suffix) => router.wildcards.insert(suffix.into(), table),
                    None => router.hosts.insert(host.into(), table),
                }),
            }
        }
        (router, duplicates)
    }
}

/// Normalises a configured path to its acceptor form: leading and trailing `/`, no repeated `/`.
#[must_use]
pub fn normalise(path: &str) -> String {
    let mut normalised = String::with_capacity(path.len() + 2);
    push_normalised(&mut normalised, path);
    normalised
}

fn push_normalised(text: &mut String, path: &str) {
    text.push('/');
    for segment in path.split('/').filter(|segment| !segment.is_empty()) {
        text.push_str(segment);
        text.push('/');
    }
}
