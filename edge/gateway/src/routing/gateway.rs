//! Loads one Gateway of a view. An unusable certificate or port leaves the rest of it served.

use std::{collections::HashMap, sync::Arc};

use tidegate_certificate::{KeyPair, parse_bundle};
use tidegate_edge_core::data_plane::LoadedGateway;
use tidegate_edge_transport::{
    server::GatewayPort,
    tls::{ClientAuth, ListenerCertificates, PortTls},
};
use tidegate_model::{
    Violation,
    gateway::{Gateway, Port, PortProtocol, TlsCertificate},
};
use tidegate_sync::edge::ObjectRejection;

use super::rejection::{GATEWAY_INVALID, of_gateway};
use crate::certificates::Loader;

/// What the listeners need of a Gateway.
#[derive(Default)]
pub(super) struct GatewayPorts {
    pub(super) ports: Vec<LoadedPort>,
    /// By their chain in PEM.
    keys: HashMap<String, Arc<KeyPair>>,
}

pub(super) struct LoadedPort {
    /// Its position in the Gateway.
    pub(super) index: usize,
    pub(super) bound: u16,
    pub(super) gateway: Arc<GatewayPort>,
    pub(super) tls: Option<Arc<PortTls>>,
}

/// Loads a version of a Gateway, and collects its ports and its rejections.
pub(super) struct GatewayLoader<'a> {
    id: &'a str,
    loader: &'a Loader<'a>,
    previous: GatewayPorts,
    pub(super) loaded: GatewayPorts,
    pub(super) rejections: Vec<ObjectRejection>,
}

impl<'a> GatewayLoader<'a> {
    pub(super) fn new(id: &'a str, loader: &'a Loader<'a>, previous: GatewayPorts) -> Self {
        Self {
            id,
            loader,
            previous,
            loaded: GatewayPorts::default(),
            rejections: Vec::new(),
        }
    }

    /// Returns `None` if nothing of `object` can be served. An older version might validate fewer clients.
    pub(super) fn load(&mut self, object: &[u8]) -> Option<LoadedGateway> {
        let spec = self.decode(object)?;
        for (index, port) in spec.ports.iter().enumerate() {
            let tls = (port.protocol == PortProtocol::Https).then(|| self.tls(index, port));
            if matches!(tls, Some(None)) {
                continue;
            }
            self.loaded.ports.push(LoadedPort {
                index,
                bound: port.bound(),
                gateway: Arc::new(GatewayPort {
                    gateway: self.id.into(),
                    port: port.port,
                }),
                tls: tls.flatten(),
            });
        }
        let certificate = spec.backend_certificate.as_ref();
        let pair = certificate.and_then(|it| self.key_pair("backendCertificate", it));
        Some(LoadedGateway {
            backend_identity: pair.map(|pair| pair.identity()),
            spec,
        })
    }

    fn decode(&mut self, object: &[u8]) -> Option<Gateway> {
        let document: serde_json::Value = serde_json::from_slice(object).unwrap_or_default();
        let report = |violations: Vec<Violation>| {
            for violation in violations {
                self.reject(violation.path, format!("expected {}", violation.expected));
            }
        };
        Gateway::read(&document).map_err(report).ok()
    }

    /// Returns `None` if the port cannot validate its clients.
    fn tls(&mut self, index: usize, port: &Port) -> Option<Arc<PortTls>> {
        let mut certificates = ListenerCertificates::default();
        for (position, listener) in port.listeners.iter().enumerate() {
            let keys = listener
                .certificates
                .iter()
                .enumerate()
                .filter_map(|(number, it)| {
                    let path =
                        format!("ports[{index}].listeners[{position}].certificates[{number}]");
                    Some(Arc::new(self.key_pair(&path, it)?.certified.clone()))
                });
            certificates.insert(listener.host.as_deref(), keys.collect());
        }
        let client_auth = port.client_validation.as_ref().map(|it| ClientAuth {
            authorities: parse_bundle(&it.ca_certificates).unwrap_or_default(),
            insecure_fallback: it.insecure_fallback,
        });
        match PortTls::new(certificates, client_auth) {
            Ok(tls) => Some(Arc::new(tls)),
            Err(error) => {
                let path = format!("ports[{index}].clientValidation.caCertificates");
                self.reject(path, error.to_string());
                None
            }
        }
    }

    fn key_pair(&mut self, path: &str, certificate: &TlsCertificate) -> Option<Arc<KeyPair>> {
        let chain = &certificate.certificate;
        // A chain has only one key, so it stays served if that is sealed again with a key that has not arrived yet.
        let pair = match self.previous.keys.get(chain) {
            Some(known) => Arc::clone(known),
            None => match self.loader.open_pair(chain, &certificate.key) {
                Ok(pair) => Arc::new(pair),
                Err(error) => {
                    self.reject(format!("{path}.{}", error.field), error.message);
                    return None;
                }
            },
        };
        self.loaded.keys.insert(chain.clone(), Arc::clone(&pair));
        Some(pair)
    }

    fn reject(&mut self, path: String, message: String) {
        self.rejections
            .push(of_gateway(self.id, GATEWAY_INVALID, path, message));
    }
}
