//! Finds the APIs none of whose endpoints can take a gRPC call.

use tidegate_model::api::{Api, Endpoint, EndpointGroup, HttpVersion};

pub(super) const NEEDS_GRPC: &str =
    "a `target` that begins with grpc:// or grpcs://: every endpoint of this API speaks HTTP/1.1";

/// Returns whether an API has endpoints, and all are certain to be called over HTTP/1.1.
pub(super) fn has_only_http1(api: &Api) -> bool {
    let is_http1_group = |group: &EndpointGroup| {
        let mut endpoints = group.endpoints.iter();
        group.discovery().is_none() && endpoints.all(|endpoint| is_http1(endpoint, group))
    };
    api.route_listener().is_none()
        && !api.endpoint_groups.is_empty()
        && api.endpoint_groups.iter().all(is_http1_group)
}

fn is_http1(endpoint: &Endpoint, group: &EndpointGroup) -> bool {
    endpoint
        .http_configuration(group)
        .is_ok_and(|configuration| {
            configuration.target.starts_with("http")
                && matches!(configuration.http.version, HttpVersion::Http1)
        })
}
