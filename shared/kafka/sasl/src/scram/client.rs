//! Client side of SCRAM. It trusts a server only after verifying its signature.

use std::fmt;

use base64::{Engine as _, engine::general_purpose::STANDARD};

use super::{
    Hash, ITERATIONS, NONCE_BYTES, SaltParams, SaltedPassword,
    keys::{are_equal, xor},
    message::{bytes, escaped, nonce, text, value},
};
use crate::Malformed;

/// Maximum iteration count accepted from a server; it costs about a tenth of a second.
const ITERATIONS_MAX: u32 = 200_000;

/// A client that has sent its first message.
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

/// A parsed server-first message.
pub struct ServerFirst {
    /// The `AuthMessage` that both sides sign.
    auth_message: String,
    /// The client-final message without its proof.
    final_without_proof: String,
    salting: SaltParams,
}

impl fmt::Debug for ServerFirst {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter
            .debug_struct("ServerFirst")
            .field("salting", &self.salting)
            .finish_non_exhaustive()
    }
}

/// A client that has sent its proof.
#[derive(Debug)]
pub struct AwaitingServerFinal {
    signature: Box<[u8]>,
}

/// Why the client aborts the exchange.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ServerError {
    /// The server's message is malformed.
    #[error(transparent)]
    Malformed(#[from] Malformed),
    /// The iteration count is too low to protect the password from an eavesdropper, or high enough
    /// to exhaust the CPU.
    #[error("the server asks for {0} iterations, expected {ITERATIONS} to {ITERATIONS_MAX}")]
    Iterations(u32),
    /// The server's signature is wrong: it does not know the password.
    #[error("the server did not prove that it knows the password")]
    Signature,
}

impl ScramClient {
    /// Starts an exchange and returns the client-first message. `random` must never be reused.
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

    /// Parses the server-first message.
    ///
    /// # Errors
    /// The message is malformed or unacceptable.
    pub fn read_server_first(self, message: &[u8]) -> Result<ServerFirst, ServerError> {
        let challenge = text(message)?;
        let mut parts = challenge.split(',');
        let nonce = nonce(parts.next())?;
        let salt = bytes(parts.next(), "s")?;
        let iterations = value(parts.next(), "i")?;
        let iterations = iterations
            .parse()
            .map_err(|_number| super::keys::MALFORMED)?;
        // A nonce without a server part could be a replay.
        if !nonce.starts_with(&self.nonce) || nonce.len() == self.nonce.len() {
            return Err(super::keys::MALFORMED.into());
        }
        if !(ITERATIONS..=ITERATIONS_MAX).contains(&iterations) {
            return Err(ServerError::Iterations(iterations));
        }
        let final_without_proof = format!("c=biws,r={nonce}");
        Ok(ServerFirst {
            auth_message: format!("{},{challenge},{final_without_proof}", self.bare),
            final_without_proof,
            salting: SaltParams {
                hash: self.hash,
                password: self.password,
                salt: salt.into(),
                iterations,
            },
        })
    }
}

impl ServerFirst {
    /// Returns the inputs for deriving the salted password.
    #[must_use]
    pub fn salting(&self) -> &SaltParams {
        &self.salting
    }

    /// Returns the client-final message and the next state. `salted` is derived from
    /// [`ServerFirst::salting`].
    #[must_use]
    pub fn prove(self, salted: &SaltedPassword) -> (Vec<u8>, AwaitingServerFinal) {
        let Self {
            auth_message,
            final_without_proof,
            ..
        } = self;
        let hash = self.salting.hash;
        let client_key = hash.sign(salted.bytes(), b"Client Key");
        let stored = hash.of(client_key.as_ref());
        let signature = hash.sign(stored.as_ref(), auth_message.as_bytes());
        let proof = STANDARD.encode(xor(client_key.as_ref(), signature.as_ref()));
        let server_key = hash.sign(salted.bytes(), b"Server Key");
        let waiting = AwaitingServerFinal {
            signature: hash
                .sign(server_key.as_ref(), auth_message.as_bytes())
                .as_ref()
                .into(),
        };
        (
            format!("{final_without_proof},p={proof}").into_bytes(),
            waiting,
        )
    }
}

impl AwaitingServerFinal {
    /// Checks that the server knows the password.
    ///
    /// # Errors
    /// It does not.
    pub fn verify(self, message: &[u8]) -> Result<(), ServerError> {
        let signature = bytes(text(message)?.split(',').next(), "v")?;
        if are_equal(&signature, &self.signature) {
            Ok(())
        } else {
            Err(ServerError::Signature)
        }
    }
}
