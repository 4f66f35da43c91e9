//! The consent of a route listener.

use crate::{
    api::{Api, Listener, RouteListener},
    id::{DNS_LABEL, is_dns_label},
    read::ViolationCollector,
    tags::fold,
};

pub(super) fn check(
    api: &Api,
    listener: &RouteListener,
    path: &str,
    collector: &ViolationCollector,
) {
    if api
        .listeners
        .iter()
        .any(|one| matches!(one, Listener::Tcp(_)))
    {
        collector.report_text(
            format!("{path}.type"),
            "route",
            "no route listener in a TCP API",
        );
    }
    for (index, consent) in listener.allow.iter().enumerate() {
        let path = format!("{path}.allow[{index}]");
        let cluster = &consent.cluster;
        if !is_dns_label(cluster) {
            collector.report_text(format!("{path}.cluster"), cluster, DNS_LABEL);
        } else if api.tags.iter().all(|tag| fold(tag) != *cluster) {
            let expected =
                "one of the API's `tags`, without which the cluster's edges do not get the API";
            collector.report_text(format!("{path}.cluster"), cluster, expected);
        }
        if consent.namespaces.is_empty() {
            collector.report_text(
                format!("{path}.namespaces"),
                "",
                "at least one namespace, or \"*\"",
            );
        }
        for (index, name) in consent.namespaces.iter().enumerate() {
            if name != "*" && !is_dns_label(name) {
                collector.report_text(
                    format!("{path}.namespaces[{index}]"),
                    name,
                    format!("\"*\", or {DNS_LABEL}"),
                );
            }
        }
    }
}
