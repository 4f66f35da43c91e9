//! Loads the configured signing key and its certificate chain.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use tidegate_keystore::{Identity, StoreAccess, identity};
use tidegate_policy::{ConfigError, Files};

use super::config::{GenerateJwtConfig, KeyResolver};
use super::signer::{Signer, SignerError};
use crate::access::jwt::Signature;
use crate::access::pem;

/// A key ready to sign, with the DER of its certificates.
#[derive(Debug)]
pub(super) struct SigningKey {
    pub(super) signer: Signer,
    pub(super) chain: Vec<Vec<u8>>,
}

impl SigningKey {
    /// Reads the key's file, if it has one and this is the edge.
    pub(super) fn read_file(
        config: &GenerateJwtConfig,
        files: Option<&dyn Files>,
    ) -> Result<Option<Vec<u8>>, ConfigError> {
        let path = config.content.trim();
        let files = files.filter(|_| config.has_key_file() && !path.is_empty());
        let content = files.map(|files| files.read(path)).transpose();
        content.map_err(|error| invalid_key(format!("{path:?}: {error}"), config.signature))
    }

    /// Loads the key. Returns `None` if it is in a file that only the edge can read.
    pub(super) fn load(
        config: &GenerateJwtConfig,
        file: Option<&[u8]>,
    ) -> Result<Option<Self>, ConfigError> {
        let signature = config.signature;
        if config.content.trim().is_empty() {
            return Err(invalid_key("nothing", signature));
        }
        if signature.secret_algorithm().is_some() {
            let secret = secret(config)?;
            let signer = Signer::from_secret(&secret, signature);
            let signer = signer.map_err(|error| invalid_key(error.to_string(), signature))?;
            return Ok(Some(Self {
                signer,
                chain: Vec::new(),
            }));
        }
        let key = match config.key_resolver {
            KeyResolver::Inline => from_pem(&config.content, signature),
            resolver => {
                let Some(content) = file else {
                    return Ok(None);
                };
                if resolver == KeyResolver::Pem {
                    let text = str::from_utf8(content).map_err(|_error| {
                        invalid_key("a file that is not UTF-8 text", signature)
                    })?;
                    from_pem(text, signature)
                } else {
                    from_store(content, config)
                }
            }
        };
        key.map(Some)
    }
}

fn secret(config: &GenerateJwtConfig) -> Result<Vec<u8>, ConfigError> {
    if config.secret_base64_encoded != Some(true) {
        return Ok(config.content.as_bytes().to_vec());
    }
    let compact: String = config.content.split_whitespace().collect();
    STANDARD
        .decode(compact)
        .map_err(|_error| invalid_key("text that is not valid Base64", config.signature))
}

fn from_pem(text: &str, signature: Signature) -> Result<SigningKey, ConfigError> {
    let mut key = None;
    let mut chain = Vec::new();
    for section in pem::sections(text) {
        match section.label {
            "PRIVATE KEY" | "RSA PRIVATE KEY" | "EC PRIVATE KEY" => {
                key = key.or(Some(section.content));
            }
            "CERTIFICATE" => chain.push(section.content),
            _ => {}
        }
    }
    let key = key.ok_or_else(|| invalid_key("no PEM of a private key", signature))?;
    from_der(&key, chain, signature)
}

fn from_store(store: &[u8], config: &GenerateJwtConfig) -> Result<SigningKey, ConfigError> {
    let access = StoreAccess {
        password: config.storepass.as_deref(),
        key_password: config.keypass.as_deref(),
        alias: config.alias.as_deref(),
    };
    let Identity { chain, key } = identity(store, access)
        .map_err(|error| invalid_key(error.to_string(), config.signature))?;
    let chain = chain.iter().map(|certificate| certificate.to_vec());
    from_der(&key, chain.collect(), config.signature)
}

fn from_der(
    key: &[u8],
    chain: Vec<Vec<u8>>,
    signature: Signature,
) -> Result<SigningKey, ConfigError> {
    let signer = Signer::from_der(key, signature);
    let signer = signer.map_err(|error: SignerError| invalid_key(error.to_string(), signature))?;
    Ok(SigningKey { signer, chain })
}

/// Builds an error for `content` without including its value, which may be the key.
fn invalid_key(found: impl Into<String>, signature: Signature) -> ConfigError {
    let expected = format!("a private key or secret for {}", signature.name());
    ConfigError::new("content", found, expected)
}
