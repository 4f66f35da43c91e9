//! The client's side. It believes a server only when that has shown that it knows the password.

use std::fmt;

use base64::{Engine as _, engine::general_purpose::STANDARD};

use super::{
    Hash, ITERATIONS, NONCE_BYTES, SaltedPassword, Salting,
    keys::{are_equal, xor},
    message::{bytes, escaped, nonce, text, value},
};
use crate::Malformed;

/// Most iterations a server may ask for: they cost this side a tenth of a second.
const ITERATIONS_MAX: u32 = 200_000;

/// A client that has said who it is.
pub struct ScramClient {
    pub(super) hash: Hash,
    pub(super) password: Box<str>,
    pub(super) nonce: String,
    pub(super) bare: String,
}

impl fmt::Debug for ScramClient {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("ScramClient")
            .field("hash", &self.hash)
            .finish_non_exhaustive()
    }
}

/// What a server has asked of a client.
pub struct Question {
    /// What both sides have said, as signatures have it.
    said: String,
    /// The answer without its proof.
    unproven: String,
    salting: Salting,
}

impl fmt::Debug for Question {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("Question")
            .field("salting", &self.salting)
            .finish_non_exhaustive()
    }
}

/// A client that has sent its proof.
#[derive(Debug)]
pub struct Waiting {
    signature: Box<[u8]>,
}

/// Why a client does not go on.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ServerFault {
    /// The server says something else.
    #[error(transparent)]
    Malformed(#[from] Malformed),
    /// The server asks for so few iterations that a listener could find the password, or for so many that they stop
    /// everything else.
    #[error("the server asks for {0} iterations, expected {ITERATIONS} to {ITERATIONS_MAX}")]
    Iterations(u32),
    /// The server does not know the password: it only passes for the right one.
    #[error("the server did not prove that it knows the password")]
    Signature,
}

impl ScramClient {
    /// Says who the client is: what to send, and what waits for the answer. `random` must never come twice.
    #[must_use]
    pub fn new(
        hash: Hash,
        user: &str,
        password: &str,
        random: &[u8; NONCE_BYTES],
    ) -> (Vec<u8>, Self) {
        let nonce = super::keys::nonce(random);
        let bare = format!("n={},r={nonce}", escaped(user));
        let client = Self {
            hash,
            password: password.into(),
            nonce,
            bare,
        };
        (format!("n,,{}", client.bare).into_bytes(), client)
    }

    /// Takes the server's question.
    ///
    /// # Errors
    /// The server's message is none that may be answered.
    pub fn hear(self, message: &[u8]) -> Result<Question, ServerFault> {
        let challenge = text(message)?;
        let mut parts = challenge.split(',');
        let nonce = nonce(parts.next())?;
        let salt = bytes(parts.next(), "s")?;
        let iterations = value(parts.next(), "i")?;
        let iterations = iterations
            .parse()
            .map_err(|_number| super::keys::MALFORMED)?;
        // A server without a part of its own could have heard this client elsewhere.
        if !nonce.starts_with(&self.nonce) || nonce.len() == self.nonce.len() {
            return Err(super::keys::MALFORMED.into());
        }
        if !(ITERATIONS..=ITERATIONS_MAX).contains(&iterations) {
            return Err(ServerFault::Iterations(iterations));
        }
        let unproven = format!("c=biws,r={nonce}");
        Ok(Question {
            said: format!("{},{challenge},{unproven}", self.bare),
            unproven,
            salting: Salting {
                hash: self.hash,
                password: self.password,
                salt: salt.into(),
                iterations,
            },
        })
    }
}

impl Question {
    /// What the proof needs.
    #[must_use]
    pub fn salting(&self) -> &Salting {
        &self.salting
    }

    /// Proves the password: what to send, and what waits for the answer. `salted` is what [`Question::salting`] derives.
    #[must_use]
    pub fn prove(self, salted: &SaltedPassword) -> (Vec<u8>, Waiting) {
        let Self { said, unproven, .. } = self;
        let hash = self.salting.hash;
        let client_key = hash.sign(salted.bytes(), b"Client Key");
        let stored = hash.of(client_key.as_ref());
        let signature = hash.sign(stored.as_ref(), said.as_bytes());
        let proof = STANDARD.encode(xor(client_key.as_ref(), signature.as_ref()));
        let server_key = hash.sign(salted.bytes(), b"Server Key");
        let waiting = Waiting {
            signature: hash
                .sign(server_key.as_ref(), said.as_bytes())
                .as_ref()
                .into(),
        };
        (format!("{unproven},p={proof}").into_bytes(), waiting)
    }
}

impl Waiting {
    /// Checks that the server knows the password.
    ///
    /// # Errors
    /// It does not.
    pub fn verify(self, message: &[u8]) -> Result<(), ServerFault> {
        let signature = bytes(text(message)?.split(',').next(), "v")?;
        if are_equal(&signature, &self.signature) {
            Ok(())
        } else {
            Err(ServerFault::Signature)
        }
    }
}
