//! Compares where an API is served: its hosts, paths, servers and sharding tags.

use std::slice;

use tidegate_model::{
    Api,
    api::{Listener, ListenerKind, Step},
    tags::{ShardingTags, fold},
    validate::without_port,
};
use tidegate_policies::controls_access;

use crate::{
    change::Running,
    dependencies::all_steps,
    finding::{
        Finding,
        FindingKind::{AccessOpens, RouteVanishes},
        Subject,
    },
};

#[derive(Clone)]
struct Route<'a> {
    kind: ListenerKind,
    /// In lower case, with an optional port; empty for every host.
    host: String,
    path: &'a str,
    /// Empty for every server.
    servers: &'a [String],
}

/// `is_keyless` says whether the new version serves clients without credentials.
pub(crate) fn compare(before: &Api, after: Running<'_>, is_keyless: bool) -> Vec<Finding> {
    let (old, new) = (routes(before), routes(after.api));
    let is_moved = !old.iter().any(|route| {
        new.iter()
            .any(|other| other.takes(route) || route.takes(other))
    });
    let mut found = Vec::new();
    for route in old.iter().filter(|route| !route.is_served_by(&new)) {
        let what = if new.iter().any(|other| other.takes(route)) {
            "leaves some of an edge's servers"
        } else if new.iter().any(|other| route.takes(other)) {
            "is served for fewer hosts"
        } else {
            "is no longer served"
        };
        let clause = format!("the route {} {what}", route.address());
        let finding = Finding::new(RouteVanishes, Subject::Route(route.address()), &clause);
        found.push(finding.breaking(true).certain(is_moved));
    }
    for route in new.iter().filter(|route| !route.is_served_by(&old)) {
        // A private port or host can be all that protects a keyless API.
        let (what, is_exposed) = if old.iter().any(|other| other.takes(route)) {
            ("opens on other servers of an edge", true)
        } else if old.iter().any(|other| route.takes(other)) {
            ("is served for more hosts", true)
        } else {
            let has_same_reach = old.iter().any(|other| {
                Route {
                    path: other.path,
                    ..route.clone()
                }
                .is_served_by(slice::from_ref(other))
            });
            ("is added", !has_same_reach)
        };
        let clause = format!("the route {} {what}", route.address());
        let finding = Finding::new(AccessOpens, Subject::Route(route.address()), &clause);
        found.push(finding.breaking(is_exposed && is_keyless));
        if old.iter().all(|other| other.path != route.path)
            && let Some(step) = bypassed_step(after, &old, route)
        {
            let clause = format!(
                "the {} step names another path of the API, and may not protect the route {}",
                step.policy,
                route.address()
            );
            found.push(
                Finding::new(AccessOpens, Subject::Route(route.address()), &clause).breaking(true),
            );
        }
    }
    found.extend(compare_tags(before, after.api, is_keyless));
    found
}

/// Returns a step that denies access, and whose settings or condition name an `old` path but not that of `new`.
fn bypassed_step<'a>(api: Running<'a>, old: &[Route<'_>], new: &Route<'_>) -> Option<&'a Step> {
    all_steps(api)
        .into_iter()
        .filter(|step| controls_access(&step.policy))
        .find(|step| {
            let condition = step.condition.as_deref().unwrap_or_default();
            let text = format!("{}{condition}", step.configuration).replace('\'', "\"");
            let names = |path: &str| {
                path.len() > 1 && text.contains(&format!("\"{}/", path.trim_end_matches('/')))
            };
            !names(new.path) && old.iter().any(|route| names(route.path))
        })
}

/// An edge can select or exclude a tag, so each difference works in both directions.
fn compare_tags(before: &Api, after: &Api, is_keyless: bool) -> Vec<Finding> {
    let (old, new) = (folded(&before.tags), folded(&after.tags));
    let mut found = Vec::new();
    for tag in old.symmetric_difference(&new) {
        let is_removed = old.contains(tag);
        let (left, reached) = if is_removed {
            ("select", "exclude")
        } else {
            ("exclude", "select")
        };
        let clause = format!("the API leaves edges that {left} the tag {tag}");
        found.push(Finding::new(RouteVanishes, Subject::Api, &clause).breaking(is_removed));
        let clause = format!("the API reaches edges that {reached} the tag {tag}");
        found.push(
            Finding::new(AccessOpens, Subject::Api, &clause).breaking(is_keyless && !is_removed),
        );
    }
    let mut report = |edges: &str, is_left: bool| {
        let (kind, verb) = if is_left {
            (RouteVanishes, "leaves")
        } else {
            (AccessOpens, "reaches")
        };
        let clause = format!("the API {verb} edges {edges}");
        found.push(Finding::new(kind, Subject::Api, &clause).breaking(is_left || is_keyless));
    };
    if old.is_empty() != new.is_empty() {
        report("without tags", old.is_empty());
    }
    for tag in old.required().symmetric_difference(new.required()) {
        let edges = format!("that lack the tag {tag}");
        report(&edges, new.required().contains(tag));
    }
    found
}

/// Returns sharding tags as edges compare them.
pub(crate) fn folded(tags: &ShardingTags) -> ShardingTags {
    ShardingTags::new(
        tags.iter().map(|tag| fold(tag)),
        tags.required().iter().map(|tag| fold(tag)),
    )
}

fn routes(api: &Api) -> Vec<Route<'_>> {
    let mut routes = Vec::new();
    for listener in &api.listeners {
        let mut add = |host: &str, path, servers| {
            routes.push(Route {
                kind: listener.kind(),
                host: host.to_ascii_lowercase(),
                path,
                servers,
            });
        };
        match listener {
            Listener::Http(http) => {
                for one in &http.paths {
                    add(
                        one.host.as_deref().unwrap_or_default(),
                        one.path.as_str(),
                        http.servers.as_slice(),
                    );
                }
            }
            Listener::Tcp(tcp) => {
                for host in &tcp.hosts {
                    add(host, "", tcp.servers.as_slice());
                }
            }
            Listener::Kafka(kafka) => {
                let port = kafka
                    .port
                    .map(|port| format!(":{port}"))
                    .unwrap_or_default();
                add(
                    &format!("{}{port}", kafka.host),
                    "",
                    kafka.servers.as_slice(),
                );
            }
            Listener::Subscription(_) | Listener::Route(_) => {}
        }
    }
    routes
}

impl Route<'_> {
    fn address(&self) -> String {
        let path = self.path.strip_suffix('/').filter(|path| !path.is_empty());
        format!("{}{}", self.host, path.unwrap_or(self.path))
    }

    fn is_served_by(&self, routes: &[Route<'_>]) -> bool {
        routes
            .iter()
            .filter(|route| route.takes(self))
            .any(|route| {
                route.servers.is_empty()
                    || (!self.servers.is_empty()
                        && self.servers.iter().all(|id| route.servers.contains(id)))
            })
    }

    /// Returns whether it matches all that `other` does. A shorter path does not count: the endpoint would get other paths.
    fn takes(&self, other: &Route<'_>) -> bool {
        if self.kind != other.kind || self.path != other.path {
            return false;
        }
        let matches = |host: &str| match self.host.strip_prefix('*') {
            Some(suffix) => host.ends_with(suffix),
            None => self.host == host,
        };
        self.host.is_empty()
            || matches(&other.host)
            || (self.kind == ListenerKind::Http && matches(without_port(&other.host)))
    }
}
