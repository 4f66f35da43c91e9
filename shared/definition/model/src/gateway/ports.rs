//! A gateway, with its ports and listeners.

use std::{collections::HashSet, fmt};

use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{
    declare::{PORT, PROTOCOL, manifest_structs},
    read,
    validate::{Location, Validate},
};
use crate::{
    Violation, limits,
    schema::{
        Shape::{List, Text},
        flag, object,
    },
};

/// The most Gateways of a sharding tag.
pub const GATEWAYS_PER_TAG: usize = 1_000;
/// The most Routes of a sharding tag.
pub const ROUTES_PER_TAG: usize = 20_000;
/// The most ports of a Gateway.
pub const PORTS_MAX: usize = 64;
const CERTIFICATES_MAX: usize = 64;
/// The most listeners of a Gateway.
pub const LISTENERS_MAX: usize = 1024;

manifest_structs! {
    /// Ports that the edges of one sharding tag open.
    pub struct Gateway => routing_gateway {
        /// The sharding tag of the edges, as a DNS label. The gateway's name begins with this tag and a dot.
        pub tag: String => tag: Text.required(),
        /// Up to 64 ports.
        pub ports: Vec<Port> => ports: List(&gateway_port::SHAPE),
        /// The client certificate that edges present to backends.
        pub backend_certificate: Option<TlsCertificate> => backendCertificate: gateway_certificate::SHAPE,
    }

    /// One port of a gateway.
    pub struct Port => gateway_port {
        /// The port that clients call, which is unique in the gateway.
        pub port: u16 => port: PORT.required(),
        /// The port that edges bind, which is unique among the gateways of the tag. By default it is `port`.
        pub bound_port: Option<u16> => boundPort: PORT,
        /// The protocol of the clients.
        pub protocol: PortProtocol => protocol: PROTOCOL.or("http"),
        /// Asks the clients of an `https` port for a certificate.
        pub client_validation: Option<ClientValidation> => clientValidation: gateway_client_validation::SHAPE,
        /// The listeners, whose hosts differ. A gateway has at most 1,024.
        pub listeners: Vec<GatewayListener> => listeners: List(&gateway_listener::SHAPE),
    }

    /// The hosts of a port to which routes attach.
    pub struct GatewayListener => gateway_listener {
        /// The name by which routes attach, which is unique in the gateway.
        pub name: String => name: Text.required(),
        /// A host name, or a wildcard such as `*.example.org`, which matches one or more labels. By default every host matches.
        pub host: Option<String> => host: Text,
        /// The owner of the listener, if that is not the gateway's. It then cannot take the protected requests of wider listeners.
        pub namespace: Option<String> => namespace: Text,
        /// Up to 64 certificates, on an `https` port. Without one, handshakes for the host fail.
        pub certificates: Vec<TlsCertificate> => certificates: List(&gateway_certificate::SHAPE),
    }

    /// How a port verifies the certificates of clients.
    pub struct ClientValidation => gateway_client_validation {
        /// The trusted authorities, in PEM.
        pub ca_certificates: String => caCertificates: Text.required(),
        /// Whether clients without a valid certificate are served too.
        pub insecure_fallback: bool => insecureFallback: flag(false),
    }
}

/// The protocol of a port, or the scheme of a redirect.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum PortProtocol {
    /// Without TLS.
    #[default]
    Http,
    /// With TLS.
    Https,
}

/// A certificate with its private key. Its `Debug` output shows neither.
#[derive(Clone, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct TlsCertificate {
    /// The chain in PEM.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub certificate: String,
    /// PEM, which is sealed once it is stored.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub key: String,
}

object! {
    gateway_certificate {
        /// The chain in PEM, starting with the certificate of the key.
        certificate: Text.required(),
        /// The private key in PEM, which is stored encrypted.
        key: Text.required().secret(),
    }
}

impl fmt::Debug for TlsCertificate {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("TlsCertificate")
            .finish_non_exhaustive()
    }
}

impl Gateway {
    /// Reads and validates a `spec` or a canonical document. Hosts become lower case. It parses no PEM.
    ///
    /// # Errors
    /// Lists the violations, which quote no key.
    pub fn read(document: &Value) -> Result<Self, Vec<Violation>> {
        read::document(document, routing_gateway::SHAPE)
    }

    /// Returns what makes it invalid.
    #[must_use]
    pub fn violations(&self) -> Vec<Violation> {
        read::violations(self, routing_gateway::SHAPE)
    }

    /// Returns the certificates of all listeners, and then the one for backends.
    pub fn certificates_mut(&mut self) -> impl Iterator<Item = &mut TlsCertificate> {
        let listeners = self.ports.iter_mut().flat_map(|port| &mut port.listeners);
        listeners
            .flat_map(|listener| &mut listener.certificates)
            .chain(&mut self.backend_certificate)
    }
}

impl Port {
    /// Returns the port that edges bind.
    #[must_use]
    pub fn bound(&self) -> u16 {
        self.bound_port.unwrap_or(self.port)
    }
}

impl Validate for Gateway {
    fn validate(&self, at: &Location<'_>) {
        at.field("tag").dns_label(&self.tag);
        let (mut public, mut bound, mut names) = (HashSet::new(), HashSet::new(), HashSet::new());
        for (at, port) in at.list("ports", &self.ports, PORTS_MAX) {
            if !public.insert(port.port) {
                at.field("port")
                    .fail(port.port, "a port that the gateway does not list twice");
            } else if !bound.insert(port.bound()) {
                at.field("boundPort")
                    .fail(port.bound(), "a port that the gateway does not bind twice");
            }
            if port.protocol == PortProtocol::Http && port.client_validation.is_some() {
                at.field("clientValidation")
                    .fail("", "this field only with `protocol: https`");
            }
            let mut hosts = HashSet::new();
            for (at, listener) in at.list("listeners", &port.listeners, LISTENERS_MAX) {
                listener.validate(&at);
                at.field("name").require(
                    names.insert(&listener.name),
                    &listener.name,
                    "a name that no other listener of the gateway has",
                );
                let host = listener.host.as_deref().unwrap_or_default();
                at.field("host").require(
                    hosts.insert(host),
                    host,
                    "a host that no other listener of the port has",
                );
                if port.protocol == PortProtocol::Http && !listener.certificates.is_empty() {
                    at.field("certificates")
                        .fail("", "this field only with `protocol: https`");
                }
            }
        }
        at.field("ports")
            .at_most(names.len(), LISTENERS_MAX, "listeners");
    }
}

impl Validate for GatewayListener {
    fn validate(&self, at: &Location<'_>) {
        at.field("name").line(&self.name, limits::SHORT_TEXT);
        if let Some(host) = &self.host {
            at.field("host").host_pattern(host);
        }
        if let Some(namespace) = &self.namespace {
            at.field("namespace").dns_label(namespace);
        }
        at.field("certificates")
            .at_most(self.certificates.len(), CERTIFICATES_MAX, "items");
    }
}
