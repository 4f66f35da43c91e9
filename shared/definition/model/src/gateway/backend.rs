//! The servers that rules call.

use std::net::IpAddr;

use serde::{Deserialize, Serialize};

use super::{
    declare::{PORT, manifest_structs},
    validate::{ITEMS_MAX, Location, Validate},
};
use crate::{
    limits,
    schema::{Shape::Text, TEXTS, flag, object},
};

manifest_structs! {
    /// A server, and how edges connect to it.
    pub struct Upstream => route_upstream {
        /// Exactly one kind of server.
        pub target: Target => target: route_target::SHAPE.required(),
        /// Whether edges use HTTP/2, which gRPC needs.
        pub http2: bool => http2: flag(false),
        /// Makes edges connect with TLS.
        pub tls: Option<BackendTls> => tls: route_tls::SHAPE,
    }

    /// A Service of the Kubernetes cluster in which the edge runs.
    pub struct ServiceTarget => route_service {
        /// The namespace of the Service.
        pub namespace: String => namespace: Text.required(),
        /// The name of the Service.
        pub name: String => name: Text.required(),
        /// The number of a TCP port of the Service, not its `targetPort`.
        pub port: u16 => port: PORT.required(),
    }

    /// A server at a fixed address.
    pub struct AddressTarget => route_address {
        /// A host name, or an IP address without brackets.
        pub host: String => host: Text.required(),
        /// The port of the server.
        pub port: u16 => port: PORT.required(),
    }

    /// How edges verify a server.
    pub struct BackendTls => route_tls {
        /// The server name (SNI). The certificate must have it, unless `dnsNames` or `uris` is set.
        pub server_name: String => serverName: Text.required(),
        /// The trusted authorities, in PEM. By default they are those of the system.
        pub ca_certificates: Option<String> => caCertificates: Text,
        /// Subject alternative names. The certificate must have one of these or of `uris`.
        pub dns_names: Vec<String> => dnsNames: TEXTS,
        /// Subject alternative names that are URIs, such as SPIFFE IDs.
        pub uris: Vec<String> => uris: TEXTS,
    }
}

/// Where requests go. The default stands for a missing target, which is a violation.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum Target {
    /// To the endpoints of a Service.
    Service(ServiceTarget),
    /// To one address.
    Address(AddressTarget),
    /// Nowhere, for this reason: they get status 500.
    Invalid(String),
}

object! {
    route_target {
        /// A Service of the Kubernetes cluster in which the edge runs.
        service: route_service::SHAPE,
        /// A server at a fixed address.
        address: route_address::SHAPE,
        /// Makes this share of the requests get status 500, for this reason.
        invalid: Text,
    }
}

impl Default for Target {
    fn default() -> Self {
        Self::Invalid(String::new())
    }
}

impl Validate for Upstream {
    fn validate(&self, at: &Location<'_>) {
        match &self.target {
            Target::Service(service) => {
                let at = at.field("target.service");
                at.field("namespace").dns_label(&service.namespace);
                at.field("name").dns_label(&service.name);
            }
            Target::Address(address) if address.host.parse::<IpAddr>().is_ok() => {}
            Target::Address(address) => at.field("target.address.host").host(&address.host),
            Target::Invalid(reason) => {
                at.field("target.invalid")
                    .require(!reason.is_empty(), reason, "a reason")
            }
        }
        let Some(tls) = &self.tls else { return };
        at.field("tls.serverName").host(&tls.server_name);
        for (at, name) in at.list("tls.dnsNames", &tls.dns_names, ITEMS_MAX) {
            at.host_pattern(name);
        }
        for (at, uri) in at.list("tls.uris", &tls.uris, ITEMS_MAX) {
            at.line(uri, limits::SHORT_TEXT);
        }
    }
}
