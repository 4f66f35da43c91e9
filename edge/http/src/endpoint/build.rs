//! From the definition's endpoint groups to callable endpoints.

use std::sync::Arc;

use http::{HeaderName, HeaderValue, Uri};
use tidegate_edge_core::{
    compile::NodeFacts,
    discovery::{Discovery, GroupPlan},
    endpoint::{
        Balanced as _, BuildError, CompiledGroup, algorithm, deploy_text, first_violation, invalid,
        proxy_options, time_limit,
    },
    health::CheckTemplate,
    traffic::Traffic,
};
use tidegate_edge_transport::upstream::{
    Http2Options, TargetOptions, TargetPath, UpstreamTarget, UpstreamVersion, tls_options,
};
use tidegate_expression::Scope;
use tidegate_model::api::{
    DiscoveryConfiguration, Endpoint, EndpointGroup, HTTP_PROXY, HttpEndpointConfiguration,
    HttpOptions, HttpVersion, Service,
};

use super::{
    CompiledEndpoint, Endpoints, PassedFields, blueprint::HttpBlueprint, endpoints::Named,
};

/// Builds all groups. Endpoints of other tenants are left out.
///
/// `scope` answers the expressions of targets and headers, which are evaluated here and never again;
/// `seed` makes random cycles differ between edges; `previous` are the endpoints of the API before, whose
/// discovered ones are used from the start, and whose health is known.
///
/// # Errors
/// The first endpoint that cannot be built.
pub fn build(
    groups: &[EndpointGroup],
    node: &NodeFacts,
    scope: &dyn Scope,
    seed: u64,
    previous: Option<&Endpoints>,
) -> Result<Endpoints, BuildError> {
    let mut endpoints = Endpoints::default();
    let mut compiled = Vec::with_capacity(groups.len());
    for (group_index, group) in groups.iter().enumerate() {
        let named = endpoints.names.entry(group.name.as_str().into());
        named.or_insert(Named::Group(group_index));
        let path = format!("endpointGroups[{group_index}]");
        let (mut primaries, mut secondaries) = (Vec::new(), Vec::new());
        for (index, endpoint) in group.endpoints.iter().enumerate() {
            if !serves_tenant(endpoint, node.tenant.as_deref()) {
                continue;
            }
            let path = format!("{path}.endpoints[{index}]");
            let built = Arc::new(build_endpoint(group, endpoint, &path, node, scope)?);
            if let Some(before) = previous.and_then(|previous| previous.written(&endpoint.name)) {
                built.recall(before);
            }
            endpoints.need_exchange |= built.follows_redirects || built.passed.host;
            let name = endpoint.name.as_str().into();
            endpoints
                .names
                .insert(name, Named::Endpoint(Arc::clone(&built)));
            let list = if endpoint.secondary {
                &mut secondaries
            } else {
                &mut primaries
            };
            list.push((built, endpoint.weight));
        }
        let plan = GroupPlan {
            algorithm: algorithm(group.load_balancer),
            seed,
            tenant: node.tenant.clone(),
            primaries,
            secondaries,
        };
        compiled.push(match group.discovery() {
            None => CompiledGroup::fixed(&group.name, &plan),
            Some(service) => {
                let shared = group.discovered_http_configuration();
                endpoints.need_exchange |= shared.is_ok_and(|shared| {
                    shared.http.follow_redirects || shared.http.propagate_client_host
                });
                let known = previous.and_then(|previous| previous.group(&group.name));
                let known = known.and_then(CompiledGroup::discovery);
                let of = Discovered {
                    group,
                    service,
                    path: &path,
                };
                let built = discovery(&of, node, scope, plan, known)?;
                CompiledGroup::discovered(&group.name, built)
            }
        });
    }
    endpoints.groups = compiled.into();
    Ok(endpoints)
}

fn passed_fields(http: &HttpOptions) -> PassedFields {
    PassedFields {
        host: http.propagate_client_host,
        // Where the edge negotiates codings with an endpoint, the client has no say in it.
        accept_encoding: http.propagate_client_accept_encoding && !http.use_compression,
    }
}

fn serves_tenant(endpoint: &Endpoint, tenant: Option<&str>) -> bool {
    endpoint.tenants.is_empty()
        || tenant.is_none_or(|tenant| endpoint.tenants.iter().any(|known| known == tenant))
}

/// A group with its discovery and its place in the definition.
#[derive(Clone, Copy)]
struct Discovered<'d> {
    group: &'d EndpointGroup,
    service: &'d Service,
    path: &'d str,
}

/// The discovery of a group: its endpoints have the group's shared configuration and health check.
fn discovery(
    of: &Discovered<'_>,
    node: &NodeFacts,
    scope: &dyn Scope,
    plan: GroupPlan<CompiledEndpoint>,
    previous: Option<&Arc<Discovery<HttpBlueprint>>>,
) -> Result<Discovery<HttpBlueprint>, BuildError> {
    let Discovered {
        group,
        service,
        path,
    } = *of;
    let place = format!("{path}.services.discovery");
    if group.kind != HTTP_PROXY {
        return Err(invalid(format!("{path}.type"), &group.kind, HTTP_PROXY));
    }
    let configuration = first_violation(group.discovered_http_configuration(), path)?;
    let blueprint = |discovery: &DiscoveryConfiguration| {
        let any = Uri::from_static("http://discovered");
        let mut options = target_options(&configuration, &any, path)?;
        options.proxy = proxy_options(&configuration.proxy, node, path)?;
        let headers = headers(&configuration, path, scope)?;
        let check = group.health_check().map(|check| {
            let place = format!("{path}.services.healthCheck");
            CheckTemplate::compile(check, &headers, &place, scope)
        });
        Ok(HttpBlueprint {
            place: place.clone(),
            options,
            tls: tls_options(&configuration.ssl, &format!("{path}.sharedConfiguration"))?,
            secured: discovery.secured,
            path: discovery.path.as_str().into(),
            host: discovery.host.as_deref().map(Into::into),
            check: check.transpose()?,
            passed: passed_fields(&configuration.http),
            follows_redirects: configuration.http.follow_redirects,
            headers,
        })
    };
    let previous = previous.map(AsRef::as_ref);
    Discovery::compile(service, &place, scope, blueprint, plan, previous)
}

/// The fields that are set on every request to an endpoint.
fn headers(
    configuration: &HttpEndpointConfiguration,
    path: &str,
    scope: &dyn Scope,
) -> Result<Box<[(HeaderName, HeaderValue)]>, BuildError> {
    let headers = configuration.headers.iter().enumerate();
    let headers = headers.map(|(index, header)| {
        let place = format!("{path}.headers[{index}]");
        let name: HeaderName = header
            .name
            .parse()
            .map_err(|_invalid| invalid(place.clone(), &header.name, "a header name"))?;
        let value = deploy_text(&header.value, &place, scope)?;
        let value = HeaderValue::from_str(&value)
            .map_err(|_invalid| invalid(place, "(not shown)", "a header value"))?;
        Ok((name, value))
    });
    headers.collect()
}

fn build_endpoint(
    group: &EndpointGroup,
    endpoint: &Endpoint,
    path: &str,
    node: &NodeFacts,
    scope: &dyn Scope,
) -> Result<CompiledEndpoint, BuildError> {
    if endpoint.kind != HTTP_PROXY {
        return Err(invalid(
            format!("{path}.type"),
            &endpoint.kind,
            "http-proxy",
        ));
    }
    let configuration = first_violation(endpoint.http_configuration(group), path)?;
    let place = format!("{path}.configuration.target");
    let url = deploy_text(&configuration.target, &place, scope)?;
    let uri: Uri = url
        .parse()
        .map_err(|_invalid| invalid(place.clone(), &url, "an absolute URL"))?;
    let mut target = target_options(&configuration, &uri, path)?;
    target.proxy = proxy_options(&configuration.proxy, node, path)?;
    let target = UpstreamTarget::intern(target).map_err(|source| BuildError::Target {
        path: place,
        source,
    })?;
    let headers = headers(&configuration, path, scope)?;
    let base = TargetPath::new(uri.path(), uri.query());
    let health = endpoint
        .health_check(group)
        .map(|service| {
            let place = format!("{path}.services.healthCheck");
            CheckTemplate::compile(service, &headers, &place, scope)?.for_endpoint(&target, &base)
        })
        .transpose()?;
    Ok(CompiledEndpoint {
        name: endpoint.name.as_str().into(),
        target,
        path: base,
        headers,
        health: health.map(Arc::new),
        passed: passed_fields(&configuration.http),
        follows_redirects: configuration.http.follow_redirects,
        traffic: Traffic::default(),
    })
}

fn target_options(
    configuration: &HttpEndpointConfiguration,
    uri: &Uri,
    path: &str,
) -> Result<TargetOptions, BuildError> {
    let place = || format!("{path}.configuration.target");
    let scheme = uri.scheme_str().unwrap_or("");
    let (is_tls, is_grpc) = match scheme {
        "http" | "ws" => (false, false),
        "https" | "wss" => (true, false),
        "grpc" => (false, true),
        "grpcs" => (true, true),
        other => {
            return Err(invalid(
                place(),
                other,
                "http, https, ws, wss, grpc or grpcs",
            ));
        }
    };
    let Some(host) = uri.host() else {
        return Err(invalid(place(), &uri.to_string(), "a URL with a host"));
    };
    let host = host.trim_start_matches('[').trim_end_matches(']');
    let http = &configuration.http;
    let mut options = TargetOptions::new(
        host,
        uri.port_u16().unwrap_or(if is_tls { 443 } else { 80 }),
    );
    if is_tls {
        options.tls = Some(tls_options(&configuration.ssl, path)?);
    }
    options.version = match http.version {
        _ if is_grpc => UpstreamVersion::Http2,
        HttpVersion::Http1 => UpstreamVersion::Http1,
        HttpVersion::Http2 => UpstreamVersion::Http2,
    };
    options.connect_timeout = time_limit(http.connect_timeout_ms);
    options.read_timeout = time_limit(http.read_timeout_ms);
    options.idle_timeout = time_limit(http.idle_timeout_ms);
    options.keep_alive = http.keep_alive;
    options.keep_alive_timeout = time_limit(http.keep_alive_timeout_ms);
    options.connections_max = usize::try_from(http.max_concurrent_connections)
        .unwrap_or(1)
        .max(1);
    options.http2 = Http2Options {
        streams_max: http
            .http2
            .multiplexing_limit
            .and_then(|limit| usize::try_from(limit).ok()),
        connection_window_bytes: http.http2.connection_window_bytes,
        stream_window_bytes: http.http2.stream_window_bytes,
        frame_bytes_max: Some(http.http2.max_frame_bytes),
    };
    Ok(options)
}
