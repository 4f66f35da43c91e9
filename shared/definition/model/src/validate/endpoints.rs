//! Endpoint groups and endpoints.

use std::collections::HashSet;

use super::messages::{check_header, is_token};
use crate::{
    api::{
        Api, ApiKind, Endpoint, EndpointGroup, HTTP_PROXY, HttpProxy, LLM_PROXY, MCP_PROXY,
        NATIVE_KAFKA, ProxyKind, Service, TCP_PROXY,
    },
    read::{JsonCursor, ViolationCollector},
    violation::Violation,
};

/// The schemes of an HTTP backend.
const SCHEMES: &[&str] = &["http", "https", "ws", "wss", "grpc", "grpcs"];

pub(super) fn check(root: &JsonCursor<'_>, api: &Api, collector: &ViolationCollector) {
    if root.list("endpointGroups", usize::MAX).is_empty() && !api.has_only_routes() {
        root.missing("endpointGroups", "at least one endpoint group");
    }
    if api.kind == ApiKind::Native && api.endpoint_groups.len() > 1 {
        let found = format!("{} groups", api.endpoint_groups.len());
        collector.report_text(
            "endpointGroups",
            &found,
            "one group for a native API, with an endpoint for each cluster",
        );
    }
    let (mut groups, mut endpoints) = (HashSet::new(), HashSet::new());
    for (index, group) in api.endpoint_groups.iter().enumerate() {
        let path = format!("endpointGroups[{index}]");
        check_name(&group.name, &path, "endpoint group", &mut groups, collector);
        check_group(group, index > 0 && is_spare(api, group), &path, collector);
        for (i, endpoint) in group.endpoints.iter().enumerate() {
            let path = format!("{path}.endpoints[{i}]");
            check_name(&endpoint.name, &path, "endpoint", &mut endpoints, collector);
            check_endpoint(group, endpoint, &path, collector);
        }
    }
}

/// Names address endpoints and groups alike (`group:/path`), so they hold no colon. A name that both have addresses the
/// endpoint.
fn check_name<'a>(
    name: &'a str,
    path: &str,
    kind: &str,
    names: &mut HashSet<&'a str>,
    collector: &ViolationCollector,
) {
    let path = format!("{path}.name");
    if name.contains(':') {
        collector.report_text(&path, name, "a name without ':'");
    }
    if !name.is_empty() && !names.insert(name) {
        let expected = format!("a name that no other {kind} of the API has");
        collector.report_text(&path, name, &expected);
    }
}

/// Returns whether a group after the first gets requests only if a step routes them there.
fn is_spare(api: &Api, group: &EndpointGroup) -> bool {
    let mut shares = api.traffic_split.iter().flat_map(|split| &split.groups);
    group.kind == HTTP_PROXY && shares.all(|share| share.name != group.name)
}

fn check_group(
    group: &EndpointGroup,
    may_be_empty: bool,
    path: &str,
    collector: &ViolationCollector,
) {
    let discovery = group.discovery();
    if let Some(service) = discovery {
        check_discovery(group, service, path, collector);
    }
    if group.endpoints.is_empty() && discovery.is_none() && !may_be_empty {
        let expected = "at least one endpoint, or an enabled discovery service";
        collector.report_text(format!("{path}.endpoints"), "", expected);
    }
    if let Some(check) = group.health_check() {
        let path = format!("{path}.services.healthCheck");
        check_health_check(check, &group.kind, &path, collector);
    }
}

/// Discovered endpoints use the group's shared configuration, so it must be valid on its own.
fn check_discovery(
    group: &EndpointGroup,
    service: &Service,
    path: &str,
    collector: &ViolationCollector,
) {
    let field_path = format!("{path}.services.discovery");
    // Another provider only blocks the deployment.
    if service.is_known_discovery() {
        for violation in service.discovery().err().into_iter().flatten() {
            collector.add(violation.under(&field_path));
        }
    }
    let shared = match group.kind.as_str() {
        HTTP_PROXY => group.discovered_http_configuration().err(),
        TCP_PROXY => group.discovered_tcp_configuration().err(),
        _ => {
            let expected = "false: only http-proxy and tcp-proxy endpoints can be discovered";
            collector.report_text(format!("{field_path}.enabled"), "true", expected);
            return;
        }
    };
    for violation in shared.into_iter().flatten() {
        collector.add_once(violation.under(path));
    }
}

/// Checks the health check of endpoints of the type `connector`.
fn check_health_check(
    service: &Service,
    connector: &str,
    path: &str,
    collector: &ViolationCollector,
) {
    let found = match connector {
        TCP_PROXY => service.tcp_health_check().err(),
        _ => service.http_health_check().err(),
    };
    for violation in found.into_iter().flatten() {
        collector.add(violation.under(path));
    }
}

fn check_endpoint(
    group: &EndpointGroup,
    endpoint: &Endpoint,
    path: &str,
    collector: &ViolationCollector,
) {
    if endpoint.kind != group.kind && !endpoint.kind.is_empty() {
        let expected = format!("{:?}, the type of the group", group.kind);
        collector.report_text(format!("{path}.type"), &endpoint.kind, expected);
    }
    let own_check = endpoint.services.health_check.as_ref();
    let is_inherited =
        own_check.is_some_and(|check| check.enabled && !check.override_configuration);
    if is_inherited && group.services.health_check.is_none() {
        let path = format!("{path}.services.healthCheck.overrideConfiguration");
        collector.report_text(
            path,
            "false",
            "true, since the group has no health check to inherit",
        );
    }
    if let Some(check) = own_check.filter(|check| check.enabled && check.override_configuration) {
        let path = format!("{path}.services.healthCheck");
        check_health_check(check, &endpoint.kind, &path, collector);
    }
    match endpoint.kind.as_str() {
        HTTP_PROXY | MCP_PROXY => check_http(group, endpoint, path, collector),
        LLM_PROXY => check_llm(group, endpoint, path, collector),
        TCP_PROXY => check_tcp(group, endpoint, path, collector),
        NATIVE_KAFKA => {
            if let Err(violations) = endpoint.kafka_configuration(group) {
                add_endpoint_violations(violations, path, collector);
            }
        }
        _ => {}
    }
}

fn check_llm(
    group: &EndpointGroup,
    endpoint: &Endpoint,
    path: &str,
    collector: &ViolationCollector,
) {
    check_http(group, endpoint, path, collector);
    match endpoint
        .llm_configuration(group)
        .map(|llm| llm.credential?.header)
    {
        Ok(Some(header)) if !is_token(&header) => collector.report_text(
            format!("{path}.configuration.authentication.headerName"),
            &header,
            "the name of a header",
        ),
        Ok(_) => {}
        Err(violations) => add_endpoint_violations(violations, path, collector),
    }
}

fn check_tcp(
    group: &EndpointGroup,
    endpoint: &Endpoint,
    path: &str,
    collector: &ViolationCollector,
) {
    match endpoint.tcp_configuration(group) {
        Ok(configuration) => {
            let kind = match configuration.proxy {
                HttpProxy::Server { kind, .. } => Some(kind),
                HttpProxy::Direct | HttpProxy::System => None,
            };
            if kind == Some(ProxyKind::Http) {
                let field_path = shared_config_path(endpoint, path);
                collector.report_text(
                    format!("{field_path}.proxy.type"),
                    "HTTP",
                    "SOCKS4 or SOCKS5",
                );
            }
        }
        Err(violations) => add_endpoint_violations(violations, path, collector),
    }
}

/// Reports violations of shared configuration once, under the group's path.
fn add_endpoint_violations(violations: Vec<Violation>, path: &str, collector: &ViolationCollector) {
    for violation in violations {
        let is_shared = violation.path.starts_with("sharedConfiguration.");
        let violation = violation.under(if is_shared { group_of(path) } else { path });
        collector.add_once(violation);
    }
}

fn check_http(
    group: &EndpointGroup,
    endpoint: &Endpoint,
    path: &str,
    collector: &ViolationCollector,
) {
    match endpoint.http_configuration(group) {
        Ok(configuration) => {
            if let Err(expected) = check_target(&configuration.target) {
                let path = format!("{path}.configuration.target");
                collector.report_text(path, &configuration.target, expected);
            }
            let field_path = shared_config_path(endpoint, path);
            for (index, header) in configuration.headers.iter().enumerate() {
                let found = ViolationCollector::default();
                let field_path = format!("{field_path}.headers[{index}]");
                check_header(&header.name, &header.value, &field_path, &found);
                for violation in found.finish(()).err().into_iter().flatten() {
                    collector.add_once(violation);
                }
            }
        }
        Err(violations) => add_endpoint_violations(violations, path, collector),
    }
}

/// Returns the path of an endpoint's group, where inherited settings are reported once.
fn group_of(path: &str) -> &str {
    path.rsplit_once(".endpoints")
        .map_or(path, |(group, _)| group)
}

/// The path of the shared configuration that applies to an endpoint.
fn shared_config_path(endpoint: &Endpoint, path: &str) -> String {
    if endpoint.inherit_configuration {
        format!("{}.sharedConfiguration", group_of(path))
    } else {
        format!("{path}.sharedConfigurationOverride")
    }
}

/// Checks for a URL with a known scheme and a host. Parts in `{…}` or `[[…]]` are expressions and
/// are not checked.
fn check_target(target: &str) -> Result<(), String> {
    let expected = || {
        format!(
            "a URL that begins with one of {} followed by ://",
            SCHEMES.join(", ")
        )
    };
    let has_expression = target.contains('{') || target.contains("[[");
    if target.is_empty() || (has_expression && !target.contains("://")) {
        return Ok(());
    }
    if !has_expression && target.chars().any(|c| c.is_whitespace() || c.is_control()) {
        return Err("a URL without whitespace".to_owned());
    }
    let Some((scheme, rest)) = target.split_once("://") else {
        return Err(expected());
    };
    if !SCHEMES
        .iter()
        .any(|known| scheme.eq_ignore_ascii_case(known))
        && !scheme.contains('{')
    {
        return Err(expected());
    }
    let authority = rest.split(['/', '?', '#']).next().unwrap_or_default();
    if has_expression && authority.contains(['{', '[']) {
        return Ok(());
    }
    let host_and_port = authority.rsplit('@').next().unwrap_or_default();
    let (host, port) = match host_and_port.rsplit_once(':') {
        Some((host, port)) if !port.contains(']') => (host, Some(port)),
        _ => (host_and_port, None),
    };
    if host.is_empty() {
        return Err("a URL with a host".to_owned());
    }
    if port.is_some_and(|port| !port.parse::<u16>().is_ok_and(|port| port > 0)) {
        return Err("a port from 1 to 65535".to_owned());
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::check_target;

    #[test]
    fn targets_are_urls_with_known_schemes_or_expressions() {
        let good = [
            "http://host",
            "HTTPS://h:8443/base?x=1",
            "grpc://h:1",
            "ws://[::1]:80/",
            "{#properties['u']}",
            "http://{#properties['h']}:80/x",
            "https://user:pw@host/",
            "http://localhost:8080/team",
        ];
        for target in good {
            assert_eq!(check_target(target), Ok(()), "{target}");
        }
        for target in [
            "host",
            "ftp://h",
            "http://",
            "http://h:0",
            "http://h:99999",
            "http://a b",
        ] {
            assert!(check_target(target).is_err(), "{target}");
        }
    }
}
