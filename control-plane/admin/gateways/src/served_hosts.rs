//! The hosts that a route has on a listener.

use tidegate_model::gateway::{Parent, host_intersection};

/// Returns the patterns that both the parent and its listener accept; `*` for every host.
pub(crate) fn served_hosts<'a>(
    parent: &'a Parent,
    listener_host: Option<&'a str>,
) -> impl Iterator<Item = &'a str> {
    let listener_host = listener_host.unwrap_or("*");
    let hosts = parent.hosts.iter();
    hosts
        .filter_map(move |host| host_intersection(listener_host, host))
        .chain(parent.hosts.is_empty().then_some(listener_host))
}
