//! One router per server of the edge, for listeners that are bound to some of them only.

use tidegate_edge_core::node::SERVER_IDS;

use super::{Duplicate, Router, RouterBuilder, path_table::PathTable};

/// The acceptors of one configuration, by the server that accepted the connection.
///
/// If no listener names a server, which is usual, all share one router.
#[derive(Debug, Clone, Default)]
pub struct Routers {
    all: Router,
    per_server: Box<[(&'static str, Router)]>,
}

impl Routers {
    /// The router of a server.
    #[must_use]
    pub fn for_server(&self, server_id: &str) -> &Router {
        let mut per_server = self.per_server.iter();
        per_server
            .find(|(id, _)| *id == server_id)
            .map_or(&self.all, |(_, router)| router)
    }

    /// Adds an acceptor with a normalised path. After `None`, as for a conflict, the routers must be built again.
    pub(crate) fn insert(&mut self, acceptor: &BoundAcceptor<'_>) -> Option<()> {
        self.edit(acceptor, |table| {
            table.insert(acceptor.path, acceptor.target)
        })
    }

    /// Removes an acceptor, with the same contract as [`Routers::insert`].
    pub(crate) fn remove(&mut self, acceptor: &BoundAcceptor<'_>) -> Option<()> {
        self.edit(acceptor, |table| table.remove(acceptor.path))
    }

    /// Adds `offset` to the targets from `first` on.
    pub(crate) fn shift_targets(&mut self, first: u32, offset: i32) {
        let per_server = self.per_server.iter_mut().map(|(_, router)| router);
        for router in per_server.chain([&mut self.all]) {
            let tables = router
                .hosts
                .values_mut()
                .chain(router.wildcards.values_mut());
            for table in tables.chain([&mut router.hostless]) {
                table.shift_targets(first, offset);
            }
        }
    }

    fn edit(
        &mut self,
        acceptor: &BoundAcceptor<'_>,
        edit: impl Fn(&mut PathTable) -> Option<()>,
    ) -> Option<()> {
        if self.per_server.is_empty() {
            return acceptor
                .servers
                .is_empty()
                .then(|| self.all.edit(acceptor.host, edit))?;
        }
        let mut routers = self
            .per_server
            .iter_mut()
            .filter(|(id, _)| acceptor.is_on(id));
        routers.try_for_each(|(_, router)| router.edit(acceptor.host, &edit))
    }
}

/// An acceptor to be routed to.
#[derive(Debug, Clone, Copy)]
pub struct BoundAcceptor<'a> {
    /// Host, or every one.
    pub host: Option<&'a str>,
    /// Path.
    pub path: &'a str,
    /// Servers it is bound to; empty means all.
    pub servers: &'a [String],
    /// The routing target.
    pub target: u32,
}

impl BoundAcceptor<'_> {
    fn is_on(&self, server_id: &str) -> bool {
        self.servers.is_empty() || self.servers.iter().any(|id| id == server_id)
    }
}

/// Builds the routers. Each conflict is reported once, ordered by the losing target.
#[must_use]
pub fn build(acceptors: &[BoundAcceptor<'_>]) -> (Routers, Vec<Duplicate>) {
    let mut duplicates = Vec::new();
    let mut router = |is_here: &dyn Fn(&BoundAcceptor<'_>) -> bool| {
        let mut builder = RouterBuilder::default();
        for acceptor in acceptors.iter().filter(|acceptor| is_here(acceptor)) {
            builder.add(acceptor.host, acceptor.path, acceptor.target);
        }
        let (router, lost) = builder.build();
        duplicates.extend(lost);
        router
    };
    let mut routers = Routers::default();
    if acceptors.iter().all(|one| one.servers.is_empty()) {
        routers.all = router(&|_| true);
    } else {
        let per_server = SERVER_IDS.map(|id| (id, router(&|acceptor| acceptor.is_on(id))));
        routers.per_server = per_server.into();
    }
    duplicates.sort_unstable();
    duplicates.dedup();
    (routers, duplicates)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn bound<'a>(path: &'a str, servers: &'a [String], target: u32) -> BoundAcceptor<'a> {
        BoundAcceptor {
            host: None,
            path,
            servers,
            target,
        }
    }

    #[test]
    fn a_listener_with_servers_is_only_reachable_there() {
        let (secure, foreign) = (["https".to_owned()], ["internal".to_owned()]);
        let acceptors = [
            bound("/open/", &[], 0),
            bound("/secure/", &secure, 1),
            bound("/foreign/", &foreign, 2),
        ];
        let (routers, duplicates) = build(&acceptors);
        assert_eq!(duplicates, []);
        for (server, path, expected) in [
            ("http", "/open/x", Some(0)),
            ("https", "/open/x", Some(0)),
            ("http", "/secure/x", None),
            ("https", "/secure/x", Some(1)),
            ("http", "/foreign/x", None),
            ("https", "/foreign/x", None),
        ] {
            let found = routers.for_server(server).find(None, path);
            assert_eq!(found.map(|found| found.target), expected, "{server} {path}");
        }
    }

    #[test]
    fn a_path_may_belong_to_different_apis_on_different_servers() {
        let (clear, secure) = (["http".to_owned()], ["https".to_owned()]);
        let acceptors = [
            bound("/a/", &clear, 0),
            bound("/a/", &secure, 1),
            bound("/b/", &[], 2),
            bound("/b/", &[], 3),
        ];
        let (routers, duplicates) = build(&acceptors);
        let lost: Vec<_> = duplicates
            .iter()
            .map(|one| (one.loser, one.holder))
            .collect();
        assert_eq!(lost, [(3, 2)], "told once");
        let target = |server| {
            routers
                .for_server(server)
                .find(None, "/a/x")
                .map(|found| found.target)
        };
        assert_eq!((target("http"), target("https")), (Some(0), Some(1)));
    }
}
