//! Checks the certificates of a gateway, and seals their keys.

use std::collections::BTreeSet;

use serde_json::Value;
use tidegate_certificate::{KeyPair, parse_bundle, pem};
use tidegate_control_access::Target;
use tidegate_control_admin_core::{AdminError, resource::Request};
use tidegate_model::gateway::{Gateway, TlsCertificate};
use tidegate_sealing::{SealingKey, is_sealed, webhook::Credential};

/// Replaces each chain and key with its stored form. Sealing is deterministic, so the same key again is no change.
pub(crate) fn seal(
    request: Request<'_>,
    before: Option<&Value>,
    gateway: &mut Gateway,
) -> Result<(), AdminError> {
    let mut stored = before
        .and_then(|it| Gateway::read(it).ok())
        .unwrap_or_default();
    let open = |it: &mut TlsCertificate| Credential::CertificateKey.open(request.key, &it.key).ok();
    let rights = request
        .principal
        .rights(&Target::in_environment(request.environment))?;
    let sealer = Sealer {
        sealing: request.key,
        stored_keys: stored.certificates_mut().filter_map(open).collect(),
        may_copy: rights.is_admin(),
    };
    for (port_index, port) in gateway.ports.iter_mut().enumerate() {
        if let Some(validation) = &mut port.client_validation {
            let path = format!("ports[{port_index}].clientValidation.caCertificates");
            validation.ca_certificates = only_certificates(&validation.ca_certificates)
                .ok_or_else(|| AdminError::field(&path, "X.509 certificates in PEM"))?;
        }
        for (listener_index, listener) in port.listeners.iter_mut().enumerate() {
            for (index, certificate) in listener.certificates.iter_mut().enumerate() {
                let path = format!(
                    "ports[{port_index}].listeners[{listener_index}].certificates[{index}]"
                );
                sealer.seal(certificate).map_err(|error| error.at(&path))?;
            }
        }
    }
    if let Some(certificate) = &mut gateway.backend_certificate {
        sealer
            .seal(certificate)
            .map_err(|error| error.at("backendCertificate"))?;
    }
    Ok(())
}

/// Returns a bundle without its other blocks, such as the key of a CA; `None` if it has no certificate.
fn only_certificates(bundle: &str) -> Option<String> {
    let all = parse_bundle(bundle).ok().filter(|all| !all.is_empty())?;
    Some(all.iter().map(|der| pem("CERTIFICATE", der)).collect())
}

struct Sealer<'a> {
    sealing: &'a SealingKey,
    /// Opened, because a rotation changes their sealed form.
    stored_keys: BTreeSet<String>,
    may_copy: bool,
}

impl Sealer<'_> {
    fn seal(&self, certificate: &mut TlsCertificate) -> Result<(), AdminError> {
        let written = certificate.key.as_str();
        let opened = is_sealed(written).then(|| self.open(written)).transpose()?;
        let pair = KeyPair::parse(
            &certificate.certificate,
            opened.as_deref().unwrap_or(written),
        )
        .map_err(|error| AdminError::field(error.field(), &error.to_string()))?;
        certificate.certificate = pair.chain_pem();
        certificate.key = Credential::CertificateKey.seal(self.sealing, &pair.key_pem())?;
        Ok(())
    }

    /// Exports have sealed keys. A copy in the gateway of another tag would send the key to that tag's edges.
    fn open(&self, sealed: &str) -> Result<String, AdminError> {
        let expected = match Credential::CertificateKey.open(self.sealing, sealed) {
            Ok(key) if self.may_copy || self.stored_keys.contains(&key) => return Ok(key),
            Ok(_) => "the key itself: only an administrator can copy an encrypted key",
            Err(_) => "the key itself: this value was encrypted for another environment or cluster",
        };
        Err(AdminError::field("key", expected))
    }
}
