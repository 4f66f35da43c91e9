//! Server side of SCRAM. Known and unknown users are indistinguishable to clients until the proof
//! fails.

use base64::{Engine as _, engine::general_purpose::STANDARD};

use super::{
    Hash, Keys, NONCE_BYTES,
    keys::{MALFORMED, are_equal, xor},
    message::{bytes, nonce, text, unescaped, value},
};
use crate::Malformed;

/// A client's first message.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ClientFirst {
    user: String,
    nonce: String,
    /// The GS2 header, which the client-final message repeats.
    pub(super) header: String,
    /// The rest, as it was sent.
    pub(super) bare: String,
}

/// SCRAM account of a user.
#[derive(Clone, Debug)]
pub struct Account {
    /// The salt of its password; for an unknown user the same one each time.
    pub salt: Vec<u8>,
    /// The iteration count.
    pub iterations: u32,
    /// The keys of its password; `None` for an unknown user.
    pub keys: Option<Keys>,
}

/// State after the server-first message has been sent.
#[derive(Debug)]
pub struct Challenge {
    pub(super) hash: Hash,
    pub(super) header: String,
    /// Both first messages: the start of the `AuthMessage`.
    pub(super) first_messages: String,
    pub(super) nonce: String,
    pub(super) keys: Option<Keys>,
}

/// Why a client's proof is rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ProofError {
    /// The password is wrong, or the user is unknown.
    #[error("wrong user or password")]
    Proof,
    /// The message is malformed.
    #[error(transparent)]
    Malformed(#[from] Malformed),
}

impl ClientFirst {
    /// Parses the message. Rejects channel binding, a different `authzid`, mandatory extensions and
    /// Kafka delegation tokens.
    ///
    /// # Errors
    /// The message is malformed or unsupported.
    pub fn read(message: &[u8]) -> Result<Self, Malformed> {
        let text = text(message)?;
        let mut parts = text.splitn(3, ',');
        let (binding, authzid, bare) = (parts.next(), parts.next(), parts.next());
        let (Some("n" | "y"), Some(authzid), Some(bare)) = (binding, authzid, bare) else {
            return Err(MALFORMED);
        };
        let mut parts = bare.split(',');
        // A mandatory extension (`m=`) would come here, and is rejected.
        let user = unescaped(value(parts.next(), "n")?)?;
        let nonce = nonce(parts.next())?;
        if parts.any(|extension| extension.eq_ignore_ascii_case("tokenauth=true")) {
            return Err(MALFORMED);
        }
        if !authzid.is_empty() && unescaped(value(Some(authzid), "a")?)? != user {
            return Err(MALFORMED);
        }
        Ok(Self {
            user,
            nonce: nonce.to_owned(),
            header: text[..text.len() - bare.len()].to_owned(),
            bare: bare.to_owned(),
        })
    }

    /// Returns the claimed user name.
    #[must_use]
    pub fn user(&self) -> &str {
        &self.user
    }

    /// Returns the server-first message and the next state. `random` must never be reused.
    #[must_use]
    pub fn challenge(
        self,
        hash: Hash,
        account: Account,
        random: &[u8; NONCE_BYTES],
    ) -> (Vec<u8>, Challenge) {
        let nonce = self.nonce + &super::keys::nonce(random);
        let salt = STANDARD.encode(&account.salt);
        let server_first = format!("r={nonce},s={salt},i={}", account.iterations);
        let challenge = Challenge {
            hash,
            header: self.header,
            first_messages: format!("{},{server_first}", self.bare),
            nonce,
            keys: account.keys,
        };
        (server_first.into_bytes(), challenge)
    }
}

impl Challenge {
    /// Verifies the proof and returns the server-final message. Takes the same time for unknown and
    /// known users.
    ///
    /// # Errors
    /// The proof is wrong or malformed.
    pub fn verify(self, message: &[u8]) -> Result<Vec<u8>, ProofError> {
        let text = text(message)?;
        let (final_without_proof, proof) = text.rsplit_once(',').ok_or(MALFORMED)?;
        let proof = bytes(Some(proof), "p")?;
        let mut parts = final_without_proof.split(',');
        let header = bytes(parts.next(), "c")?;
        let nonce = nonce(parts.next())?;
        // librdkafka before 2.6.1 repeats its own nonce in front. The proof covers the server's part either way.
        if header != self.header.as_bytes()
            || !nonce.ends_with(&self.nonce)
            || proof.len() != self.hash.length()
        {
            return Err(MALFORMED.into());
        }
        let is_known = self.keys.is_some();
        let dummy_keys = || Keys {
            stored: vec![0; self.hash.length()].into(),
            server: vec![0; self.hash.length()].into(),
        };
        let keys = self.keys.unwrap_or_else(dummy_keys);
        let auth_message = format!("{},{final_without_proof}", self.first_messages);
        let signature = self.hash.sign(&keys.stored, auth_message.as_bytes());
        let client_key = xor(&proof, signature.as_ref());
        let is_valid = are_equal(self.hash.of(&client_key).as_ref(), &keys.stored);
        let signature = self.hash.sign(&keys.server, auth_message.as_bytes());
        if !(is_valid && is_known) {
            return Err(ProofError::Proof);
        }
        Ok(format!("v={}", STANDARD.encode(signature.as_ref())).into_bytes())
    }
}
