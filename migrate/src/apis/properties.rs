//! Decrypts the properties that Gravitee has encrypted.

use aws_lc_rs::cipher::{
    AES_128, AES_192, AES_256, DecryptionContext, PaddedBlockDecryptingKey, UnboundCipherKey,
};
use base64::{Engine as _, engine::general_purpose::STANDARD};
use serde_json::Value;
use tidegate_migration_item::Secret;

use super::{
    findings::Findings,
    json::{list_mut, set, text},
};

/// The code of the finding that a property stays encrypted.
pub(crate) const ENCRYPTED_PROPERTY: &str = "encrypted-property";

/// Decrypts the properties of a definition, and marks them for the node to encrypt. One that stays encrypted blocks
/// the deployment.
pub(super) fn decrypt(
    document: &mut Value,
    secret: Option<&Secret<String>>,
    findings: &mut Findings<'_>,
) {
    for property in list_mut(document, "properties") {
        if property.get("encrypted") != Some(&Value::Bool(true)) {
            continue;
        }
        let Some(value) =
            secret.and_then(|secret| plaintext(secret.0.as_bytes(), text(property, "value")))
        else {
            let cause = if secret.is_some() {
                "the secret does not decrypt"
            } else {
                "no secret was given for"
            };
            let message = format!(
                "{cause} the property {:?}: set GRAVITEE_ENCRYPTION_SECRET to `api.properties.encryption.secret` of gravitee.yml",
                text(property, "key")
            );
            findings.needs_work(ENCRYPTED_PROPERTY, "properties", &message);
            continue;
        };
        findings.verify_secret();
        set(property, "value", value);
        set(property, "encrypted", false);
        set(property, "encryptable", true);
    }
}

/// Gravitee uses AES in ECB mode, without authentication: only the padding and the encoding reveal a wrong secret.
fn plaintext(secret: &[u8], value: &str) -> Option<String> {
    let algorithm = match secret.len() {
        16 => &AES_128,
        24 => &AES_192,
        32 => &AES_256,
        _ => return None,
    };
    let key =
        PaddedBlockDecryptingKey::ecb_pkcs7(UnboundCipherKey::new(algorithm, secret).ok()?).ok()?;
    let mut bytes = STANDARD.decode(value).ok()?;
    if bytes.is_empty() || !bytes.len().is_multiple_of(algorithm.block_len()) {
        return None;
    }
    let decrypted = key.decrypt(&mut bytes, DecryptionContext::None).ok()?;
    String::from_utf8(decrypted.to_vec()).ok()
}
