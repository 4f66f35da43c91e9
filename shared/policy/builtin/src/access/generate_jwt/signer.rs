//! JWT signing keys (RFC 7518 §3, RFC 8037 §3.1).

use std::fmt;

use aws_lc_rs::rand::SystemRandom;
use aws_lc_rs::signature::{
    ECDSA_P256_SHA256_FIXED_SIGNING, ECDSA_P384_SHA384_FIXED_SIGNING,
    ECDSA_P521_SHA512_FIXED_SIGNING, EcdsaKeyPair, EcdsaSigningAlgorithm, RSA_PKCS1_SHA256,
    RSA_PKCS1_SHA384, RSA_PKCS1_SHA512, RSA_PSS_SHA256, RSA_PSS_SHA384, RSA_PSS_SHA512,
    RsaEncoding, RsaKeyPair,
};
use jsonwebtoken::crypto::aws_lc::DEFAULT_PROVIDER;
use jsonwebtoken::{Algorithm, EncodingKey};
use thiserror::Error;

use crate::access::jwt::Signature;

/// Why a key cannot sign. Never includes the key.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Error)]
pub(super) enum SignerError {
    /// The key is malformed or is for another algorithm.
    #[error("a key that does not fit the algorithm")]
    InvalidKey,
    /// The secret is too short to be secure.
    #[error("a secret of less than {0} bytes")]
    TooShort(usize),
}

/// A key for one algorithm.
pub(super) enum Signer {
    Jsonwebtoken(Algorithm, EncodingKey),
    /// `jsonwebtoken` would parse and validate the key again for every token, on the thread of a worker.
    Rsa(Box<RsaKeyPair>, &'static dyn RsaEncoding),
    /// ES512, which `jsonwebtoken` lacks.
    Curve(Box<EcdsaKeyPair>),
}

impl Signer {
    /// A key from a secret, which must be as long as the hash (RFC 7518 §3.2).
    pub(super) fn from_secret(secret: &[u8], signature: Signature) -> Result<Self, SignerError> {
        let algorithm = signature
            .secret_algorithm()
            .ok_or(SignerError::InvalidKey)?;
        let bytes_min = algorithm.digest_algorithm().output_len();
        if secret.len() < bytes_min {
            return Err(SignerError::TooShort(bytes_min));
        }
        let key = EncodingKey::from_secret(secret).map_err(|_empty| SignerError::InvalidKey)?;
        Self::from_encoding_key(key, signature)
    }

    fn from_encoding_key(key: EncodingKey, signature: Signature) -> Result<Self, SignerError> {
        let algorithm = signature.to_jsonwebtoken().ok_or(SignerError::InvalidKey)?;
        // An `EncodingKey` is unchecked bytes; creating a signer parses them.
        (DEFAULT_PROVIDER.signer_factory)(&algorithm, &key)
            .map_err(|_rejected| SignerError::InvalidKey)?;
        Ok(Self::Jsonwebtoken(algorithm, key))
    }

    /// A key from DER: PKCS#8, for RSA also PKCS#1, for curves also SEC1.
    pub(super) fn from_der(key: &[u8], signature: Signature) -> Result<Self, SignerError> {
        let rsa = |encoding| {
            RsaKeyPair::from_pkcs8(key)
                .or_else(|_| RsaKeyPair::from_der(key))
                .map(|pair| Self::Rsa(Box::new(pair), encoding))
                .map_err(|_rejected| SignerError::InvalidKey)
        };
        let curve = |algorithm: &'static EcdsaSigningAlgorithm| {
            EcdsaKeyPair::from_pkcs8(algorithm, key)
                .or_else(|_| EcdsaKeyPair::from_private_key_der(algorithm, key))
                .map_err(|_rejected| SignerError::InvalidKey)
        };
        // `jsonwebtoken` reads no SEC1.
        let as_pkcs8 = |pair: EcdsaKeyPair| {
            let der = pair
                .to_pkcs8v1()
                .map_err(|_failed| SignerError::InvalidKey)?;
            Self::from_encoding_key(EncodingKey::from_ec_der(der.as_ref()), signature)
        };
        match signature {
            Signature::Rs256 => rsa(&RSA_PKCS1_SHA256),
            Signature::Rs384 => rsa(&RSA_PKCS1_SHA384),
            Signature::Rs512 => rsa(&RSA_PKCS1_SHA512),
            Signature::Ps256 => rsa(&RSA_PSS_SHA256),
            Signature::Ps384 => rsa(&RSA_PSS_SHA384),
            Signature::Ps512 => rsa(&RSA_PSS_SHA512),
            Signature::Es256 => as_pkcs8(curve(&ECDSA_P256_SHA256_FIXED_SIGNING)?),
            Signature::Es384 => as_pkcs8(curve(&ECDSA_P384_SHA384_FIXED_SIGNING)?),
            Signature::Es512 => Ok(Self::Curve(Box::new(curve(
                &ECDSA_P521_SHA512_FIXED_SIGNING,
            )?))),
            Signature::EdDsa => Self::from_encoding_key(EncodingKey::from_ed_der(key), signature),
            Signature::Hs256 | Signature::Hs384 | Signature::Hs512 => Err(SignerError::InvalidKey),
        }
    }

    /// Signs a text.
    pub(super) fn sign(&self, text: &[u8]) -> Result<Vec<u8>, SignerError> {
        let random = SystemRandom::new();
        match self {
            Self::Jsonwebtoken(algorithm, key) => (DEFAULT_PROVIDER.signer_factory)(algorithm, key)
                .ok()
                .and_then(|signer| signer.try_sign(text).ok())
                .ok_or(SignerError::InvalidKey),
            Self::Rsa(pair, encoding) => {
                let mut signature = vec![0; pair.public_modulus_len()];
                pair.sign(*encoding, &random, text, &mut signature)
                    .map_err(|_failed| SignerError::InvalidKey)?;
                Ok(signature)
            }
            Self::Curve(pair) => pair
                .sign(&random, text)
                .map(|signature| signature.as_ref().to_vec())
                .map_err(|_failed| SignerError::InvalidKey),
        }
    }
}

impl fmt::Debug for Signer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Signer(redacted)")
    }
}
