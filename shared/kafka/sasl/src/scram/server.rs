//! The server's side. It looks the same to clients whether it knows their user or not, until their proof has failed.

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
    /// What it says of channel binding, which comes again in its second message.
    pub(super) header: String,
    /// The rest, as it was sent.
    pub(super) bare: String,
}

/// What a server knows of a user.
#[derive(Clone, Debug)]
pub struct Account {
    /// The salt of its password; for an unknown user the same one each time.
    pub salt: Vec<u8>,
    /// How often the password was hashed.
    pub iterations: u32,
    /// The keys of its password; `None` for an unknown user.
    pub keys: Option<Keys>,
}

/// A client that has been asked for its proof.
#[derive(Debug)]
pub struct Challenge {
    pub(super) hash: Hash,
    pub(super) header: String,
    /// Both first messages, as they enter the signatures.
    pub(super) said: String,
    pub(super) nonce: String,
    pub(super) keys: Option<Keys>,
}

/// Why a client is not let in.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Refused {
    /// It does not know the password, or nobody knows the user.
    #[error("wrong user or password")]
    Proof,
    /// It says something else.
    #[error(transparent)]
    Malformed(#[from] Malformed),
}

impl ClientFirst {
    /// Reads the message. Channel binding, other users' names and extensions that must be understood are refused, so are
    /// delegation tokens of Kafka.
    ///
    /// # Errors
    /// The message has another form.
    pub fn read(message: &[u8]) -> Result<Self, Malformed> {
        let text = text(message)?;
        let mut parts = text.splitn(3, ',');
        let (binding, acting_as, bare) = (parts.next(), parts.next(), parts.next());
        let (Some("n" | "y"), Some(acting_as), Some(bare)) = (binding, acting_as, bare) else {
            return Err(MALFORMED);
        };
        let mut parts = bare.split(',');
        // `m=` would come here, and would have to be understood.
        let user = unescaped(value(parts.next(), "n")?)?;
        let nonce = nonce(parts.next())?;
        if parts.any(|extension| extension.eq_ignore_ascii_case("tokenauth=true")) {
            return Err(MALFORMED);
        }
        if !acting_as.is_empty() && unescaped(value(Some(acting_as), "a")?)? != user {
            return Err(MALFORMED);
        }
        Ok(Self {
            user,
            nonce: nonce.to_owned(),
            header: text[..text.len() - bare.len()].to_owned(),
            bare: bare.to_owned(),
        })
    }

    /// Who the client says it is.
    #[must_use]
    pub fn user(&self) -> &str {
        &self.user
    }

    /// Asks for the proof: what to send, and what waits for it. `random` must never come twice.
    #[must_use]
    pub fn challenge(
        self,
        hash: Hash,
        account: Account,
        random: &[u8; NONCE_BYTES],
    ) -> (Vec<u8>, Challenge) {
        let nonce = self.nonce + &super::keys::nonce(random);
        let salt = STANDARD.encode(&account.salt);
        let answer = format!("r={nonce},s={salt},i={}", account.iterations);
        let challenge = Challenge {
            hash,
            header: self.header,
            said: format!("{},{answer}", self.bare),
            nonce,
            keys: account.keys,
        };
        (answer.into_bytes(), challenge)
    }
}

impl Challenge {
    /// Checks the proof; what comes back shows the client that the server knows the password too. Takes as long for an
    /// unknown user as for a known one.
    ///
    /// # Errors
    /// The client is not let in.
    pub fn verify(self, message: &[u8]) -> Result<Vec<u8>, Refused> {
        let text = text(message)?;
        let (unproven, proof) = text.rsplit_once(',').ok_or(MALFORMED)?;
        let proof = bytes(Some(proof), "p")?;
        let mut parts = unproven.split(',');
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
        let nobodys = || Keys {
            stored: vec![0; self.hash.length()].into(),
            server: vec![0; self.hash.length()].into(),
        };
        let keys = self.keys.unwrap_or_else(nobodys);
        let said = format!("{},{unproven}", self.said);
        let signature = self.hash.sign(&keys.stored, said.as_bytes());
        let client_key = xor(&proof, signature.as_ref());
        let is_proven = are_equal(self.hash.of(&client_key).as_ref(), &keys.stored);
        let signature = self.hash.sign(&keys.server, said.as_bytes());
        if !(is_proven && is_known) {
            return Err(Refused::Proof);
        }
        Ok(format!("v={}", STANDARD.encode(signature.as_ref())).into_bytes())
    }
}
