//! Checks an uploaded chain and key, and puts their stored forms into the document.

use serde::Serialize;
use serde_json::{Value, json};
use tidegate_certificate::{CLOCK_SKEW_MS, KeyPair};
use tidegate_control_admin_core::{AdminError, definition::set_fields};
use tidegate_model::{Violation, lenient::Lenient as _, lenient_structs};
use tidegate_sealing::{SealingKey, webhook::Credential};
use tidegate_telemetry::clock::now_ms;

lenient_structs! {
    /// The chain and the key in a document.
    #[derive(Serialize)]
    pub(crate) struct Pem<'a> {
        pub certificate: Option<&'a str> = "certificate",
        pub key: Option<&'a str> = "key",
    }
}

/// Parses a chain with its key.
pub(crate) fn parse(chain: &str, key: &str) -> Result<KeyPair, AdminError> {
    KeyPair::parse(chain, key).map_err(|error| AdminError::field(error.field(), &error.to_string()))
}

/// `before` is the stored document, and `hosts` are those of the new one.
pub(crate) fn store(
    sealing: &SealingKey,
    pair: &KeyPair,
    hosts: &[String],
    before: Option<&Value>,
    document: &mut Value,
) -> Result<(), AdminError> {
    let (chain, validity, now_ms) = (pair.chain_pem(), pair.validity, now_ms());
    // A pipeline that applies the same files must not fail on the day of the expiry.
    let is_new = before.is_none_or(|before| Pem::of(before).certificate != Some(chain.as_str()));
    let invalid = |expected| Err(AdminError::field("certificate", expected));
    if is_new && validity.expires_ms <= now_ms {
        return invalid("a certificate that is valid now, but this one has expired");
    } else if is_new && validity.starts_ms > now_ms + CLOCK_SKEW_MS {
        return invalid("a certificate that is valid now, but this one is not valid yet");
    } else if pair.names.is_empty() {
        return invalid("a certificate with DNS names among its subject alternative names");
    }
    if let Some(host) = hosts.iter().find(|host| !pair.covers(host)) {
        return Err(Violation::new(
            "hosts",
            host,
            format!("names of the certificate: {}", pair.names.join(", ")),
        )
        .into());
    }
    if hosts.is_empty() {
        document["hosts"] = json!(pair.names);
    }
    let key = Credential::CertificateKey.seal(sealing, &pair.key_pem())?;
    let (certificate, key) = (Some(chain.as_str()), Some(key.as_str()));
    set_fields(document, &Pem { certificate, key });
    Ok(())
}
