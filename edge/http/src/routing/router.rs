//! Finds the API for a host and a path.

use std::collections::HashMap;

use ahash::RandomState;
use tidegate_model::validate::without_port;

use super::{host, path_table::PathTable};

/// Longest host name looked up without going to the heap; DNS names end at 253 bytes.
const HOST_BYTES_MAX: usize = 261;

/// A value found by path, with the acceptor path that led to it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Match<'r> {
    /// Acceptor path, ending in `/`: the context path of the request.
    pub context_path: &'r str,
    /// Caller-chosen index of the acceptor's target.
    pub target: u32,
}

/// All acceptors of one configuration.
#[derive(Debug, Clone, Default)]
pub struct Router {
    pub(super) hosts: HashMap<Box<str>, PathTable, RandomState>,
    /// By the rest of a host that starts with `*`.
    pub(super) wildcards: HashMap<Box<str>, PathTable, RandomState>,
    pub(super) hostless: PathTable,
}

impl Router {
    /// Finds the acceptor for a `Host` value (port allowed) and a raw request path.
    ///
    /// A host registered with a port matches only that port; one without matches every port. `*.example.org`
    /// matches one or more labels, after exact hosts and longer wildcards.
    #[must_use]
    pub fn find(&self, host: Option<&str>, path: &str) -> Option<Match<'_>> {
        if self.has_hosts()
            && let Some(host) = host
            && let Some(found) = self.find_on_host(host, path)
        {
            return Some(found);
        }
        self.hostless.find(path)
    }

    /// Whether hosts make a difference; most configurations name none.
    #[must_use]
    pub fn has_hosts(&self) -> bool {
        !self.hosts.is_empty() || !self.wildcards.is_empty()
    }

    /// Number of acceptors.
    #[must_use]
    pub fn len(&self) -> usize {
        let tables = self.hosts.values().chain(self.wildcards.values());
        self.hostless.len() + tables.map(PathTable::len).sum::<usize>()
    }

    /// True without any acceptor.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Calls `edit` with the table of a configured host.
    pub(super) fn edit<T>(
        &mut self,
        host: Option<&str>,
        edit: impl FnOnce(&mut PathTable) -> T,
    ) -> T {
        let host = host.unwrap_or_default().to_ascii_lowercase();
        let (tables, key) = match host.strip_prefix('*') {
            Some(suffix) => (&mut self.wildcards, suffix),
            None if host.is_empty() => return edit(&mut self.hostless),
            None => (&mut self.hosts, &*host),
        };
        let table = tables.entry(key.into()).or_default();
        let result = edit(table);
        if table.len() == 0 {
            tables.remove(key);
        }
        result
    }

    fn find_on_host(&self, host: &str, path: &str) -> Option<Match<'_>> {
        let mut lowered = [0_u8; HOST_BYTES_MAX];
        let lowered = lowered.get_mut(..host.len())?;
        lowered.copy_from_slice(host.as_bytes());
        lowered.make_ascii_lowercase();
        let host = std::str::from_utf8(lowered).ok()?;
        let canonical = host::canonical(host);
        let host = canonical.as_deref().unwrap_or(host);
        let exact = find_in(&self.hosts, host, path);
        if exact.is_some() || self.wildcards.is_empty() {
            return exact;
        }
        let mut dots = host.match_indices('.').filter(|(at, _)| *at > 0);
        dots.find_map(|(at, _)| find_in(&self.wildcards, &host[at..], path))
    }
}

/// Looks up a host with its port, and then without.
fn find_in<'t>(
    tables: &'t HashMap<Box<str>, PathTable, RandomState>,
    host: &str,
    path: &str,
) -> Option<Match<'t>> {
    let find = |host: &str| tables.get(host)?.find(path);
    find(host).or_else(|| {
        let bare = without_port(host);
        (bare.len() < host.len()).then(|| find(bare))?
    })
}

/// Returns the part of a raw path after the context path, starting with `/`; empty if the client
/// omitted the context path's trailing slash.
#[must_use]
pub fn path_info<'p>(context_path: &str, path: &'p str) -> &'p str {
    path.get(context_path.len() - 1..).unwrap_or("")
}
