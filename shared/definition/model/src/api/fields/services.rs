//! Health checks, service discovery and dynamic properties.

use super::{endpoint_conditions::OWN_CHECK, header, ssl};
use crate::{
    api::{
        CONSUL_DISCOVERY, DNS_DISCOVERY, DnsRecords, HTTP_HEALTH_CHECK, KUBERNETES_DISCOVERY,
        TCP_HEALTH_CHECK,
    },
    schema::{
        Applies::Unless,
        Shape::{Any, ByType, Integer, List, Scalar, Text, Words},
        TEXTS, choice, flag, integer, object,
    },
};

/// Type of the dynamic property service.
pub const HTTP_DYNAMIC_PROPERTIES: &str = "http-dynamic-properties";

object! {
    health_check {
        /// The protocol of the check, which must be that of the endpoints.
        r#type: Words(&[HTTP_HEALTH_CHECK, TCP_HEALTH_CHECK]).required(),
        /// Whether the service runs.
        enabled: flag(true),
        /// Whether the health check of an endpoint replaces that of its group.
        overrideConfiguration: flag(false),
        /// The settings of that type.
        configuration: ByType(&[(HTTP_HEALTH_CHECK, http_check::SHAPE), (TCP_HEALTH_CHECK, check::SHAPE)]).applies(&[OWN_CHECK]),
    }

    discovery tolerating ["overrideConfiguration"] {
        /// Where the endpoints are found.
        r#type: Words(&[CONSUL_DISCOVERY, KUBERNETES_DISCOVERY, DNS_DISCOVERY]).required(),
        /// Whether the service runs.
        enabled: health_check::enabled,
        /// The settings of that type.
        configuration: ByType(&[
            (CONSUL_DISCOVERY, consul::SHAPE),
            (KUBERNETES_DISCOVERY, kubernetes::SHAPE),
            (DNS_DISCOVERY, dns::SHAPE),
        ]),
    }

    property_service tolerating ["overrideConfiguration"] {
        /// How the properties are fetched.
        r#type: Words(&[HTTP_DYNAMIC_PROPERTIES]).required(),
        /// Whether the service runs.
        enabled: health_check::enabled,
        /// The settings of that type.
        configuration: ByType(&[(HTTP_DYNAMIC_PROPERTIES, dynamic_properties::SHAPE)]),
    }

    check {
        /// When each endpoint is checked: a cron expression with seconds, in UTC.
        schedule: Text.required(),
        /// The number of consecutive failures after which an endpoint gets no traffic.
        failureThreshold: integer(1..=1000, 2),
        /// The number of consecutive successes after which it gets traffic again.
        successThreshold: integer(1..=1000, 2),
    }

    http_check {
        /// When each endpoint is checked: a cron expression with seconds, in UTC.
        schedule: check::schedule,
        /// A path on the endpoint, or a whole URL.
        target: Text.required().with_references(),
        /// Whether `target` replaces the endpoint's own path, instead of following it.
        overrideEndpointPath: flag(true),
        /// The method of the request.
        method: Text.or("GET"),
        /// The headers of the request.
        headers: List(&header::SHAPE).with_references(),
        /// The body of the request.
        body: Text,
        /// A condition on `#response` that a healthy endpoint meets.
        assertion: Text.or("{#response.status == 200}"),
        /// The number of consecutive failures after which an endpoint gets no traffic.
        failureThreshold: check::failureThreshold,
        /// The number of consecutive successes after which it gets traffic again.
        successThreshold: check::successThreshold,
    }

    consul {
        /// The HTTP API of a Consul agent.
        url: Text.or("http://localhost:8500"),
        /// The name of the service.
        service: Text.required(),
        /// The datacentre. By default it is the agent's own.
        dc: Text,
        /// The ACL token.
        acl: Text.secret().with_references(),
        /// Another name of `acl`.
        token: Text.secret().applies(&[Unless("acl", &[])]),
        /// The tags that an instance must all have.
        tags: TEXTS,
        /// The TLS settings for the agent.
        ssl: ssl::SHAPE,
        /// Whether the endpoints use TLS.
        secured: flag(false),
        /// The base path in front of request paths.
        path: Text,
        /// The name of the endpoints in `Host` and in their certificates. By default each has its own name or address.
        host: Text,
    }

    kubernetes {
        /// The API server.
        url: Text.or("https://kubernetes.default.svc"),
        /// The namespace of the service.
        namespace: Text.or("default"),
        /// The name of the service.
        service: Text.required(),
        /// The name or number of a port of the EndpointSlices. It is required if they have several TCP ports.
        port: Scalar,
        /// The file with the token for the API server. With the default `url` it is that of the pod.
        tokenFile: Text,
        /// The file with the authorities of the API server. With the default `url` it is that of the pod.
        caFile: Text,
        /// The TLS settings for the API server, without `caFile`.
        ssl: ssl::SHAPE,
        /// Whether the endpoints use TLS.
        secured: consul::secured,
        /// The base path in front of request paths.
        path: Text,
        /// The name of the endpoints in `Host` and in their certificates. By default each has its own name or address.
        host: Text,
    }

    dns {
        /// The fully qualified name to look up.
        name: Text.required(),
        /// The records to look up. `ADDRESSES` is both `A` and `AAAA`.
        r#type: choice::<DnsRecords>(),
        /// The port of the endpoints. It is required except for `SRV`.
        port: Integer(1, 65_535).applies(&[Unless("type", &["SRV"])]),
        /// The name servers, as `address` or `address:port`. By default they are those of the system.
        servers: TEXTS,
        /// Whether the endpoints use TLS.
        secured: consul::secured,
        /// The base path in front of request paths.
        path: Text,
        /// The name of the endpoints in `Host` and in their certificates. By default each has its own name or address.
        host: Text,
    }

    dynamic_properties {
        /// When the values are fetched: a cron expression with seconds, in UTC.
        schedule: Text.or("*/30 * * * * *"),
        /// The URL to call.
        url: Text.required(),
        /// The method of the request.
        method: Text.or("GET"),
        /// The headers of the request.
        headers: List(&header::SHAPE),
        /// The body of the request.
        body: Text,
        /// A JOLT specification that turns the response into a list of objects with `key` and `value`.
        transformation: Any,
        /// Whether the call uses the node's `--system-proxy`.
        systemProxy: flag(false),
    }
}
