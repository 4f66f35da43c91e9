//! Client side of a login with any mechanism.

use std::fmt;

use crate::{
    Malformed, Mechanism, oauthbearer, plain,
    scram::{
        AwaitingServerFinal, Hash, NONCE_BYTES, SaltedPassword, ScramClient, ServerError,
        ServerFirst,
    },
};

/// Credentials for a login.
#[derive(Clone, PartialEq, Eq)]
pub enum Login {
    /// A user and a password that is sent in clear.
    Plain {
        /// The user.
        user: String,
        /// The password.
        password: String,
    },
    /// A user and a password that is proven with SCRAM.
    Scram {
        /// The hash of the mechanism.
        hash: Hash,
        /// The user.
        user: String,
        /// The password.
        password: String,
    },
    /// A token.
    OAuthBearer {
        /// The token.
        token: String,
        /// SASL extensions, as keys and values.
        extensions: Vec<(String, String)>,
    },
    /// AWS credentials.
    AwsMskIam {
        /// The token signed for this login.
        signed: Vec<u8>,
    },
}

impl Login {
    /// The mechanism it needs.
    #[must_use]
    pub fn mechanism(&self) -> Mechanism {
        match self {
            Self::Plain { .. } => Mechanism::Plain,
            Self::Scram { hash, .. } => Mechanism::Scram(*hash),
            Self::OAuthBearer { .. } => Mechanism::OAuthBearer,
            Self::AwsMskIam { .. } => Mechanism::AwsMskIam,
        }
    }
}

impl fmt::Debug for Login {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "Login({})", self.mechanism().name())
    }
}

/// The client's side of one login.
#[derive(Debug)]
pub struct SaslClient(State);

#[derive(Debug)]
enum State {
    /// The credentials have been sent.
    Sent,
    /// The signed token has been sent; the server's success response is not empty.
    SentSigned,
    /// The SCRAM client-first message has been sent.
    SentClientFirst(ScramClient),
    /// The SCRAM proof has been sent; the server's signature is next.
    SentProof(AwaitingServerFinal),
    /// The server has rejected the token for this reason.
    Rejected(String),
}

/// The client's next step.
#[derive(Debug)]
pub enum Next {
    /// Send this token.
    Send(Vec<u8>),
    /// Derive the salted password, which takes milliseconds; [`SaslClient::prove`] then returns the
    /// token to send.
    Prove(ServerFirst),
    /// The login is complete.
    Done,
}

/// Why a login failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ClientError {
    /// The server's message is invalid.
    #[error(transparent)]
    Server(#[from] ServerError),
    /// The server rejected the token, with this reason.
    #[error("the token was rejected: {0}")]
    Token(String),
}

impl SaslClient {
    /// Starts a login and returns the first token. `random` must never be reused.
    ///
    /// # Errors
    /// The mechanism cannot encode the user, password or token.
    pub fn new(login: &Login, random: &[u8; NONCE_BYTES]) -> Result<(Vec<u8>, Self), Malformed> {
        Ok(match login {
            Login::Plain { user, password } => {
                let token = plain::write(plain::Credentials { user, password })?;
                (token, Self(State::Sent))
            }
            Login::Scram {
                hash,
                user,
                password,
            } => {
                let (token, client) = ScramClient::new(*hash, user, password, random);
                (token, Self(State::SentClientFirst(client)))
            }
            Login::OAuthBearer { token, extensions } => {
                (oauthbearer::write(token, extensions)?, Self(State::Sent))
            }
            Login::AwsMskIam { signed } => (signed.clone(), Self(State::SentSigned)),
        })
    }

    /// Processes a server token.
    ///
    /// # Errors
    /// The login has failed on the client side.
    pub fn step(&mut self, token: &[u8]) -> Result<Next, ClientError> {
        match std::mem::replace(&mut self.0, State::Sent) {
            State::SentSigned => Ok(Next::Done),
            State::Sent if token.is_empty() => Ok(Next::Done),
            // This is an error message, which must be acknowledged before the login fails (RFC 7628
            // §3.2.3).
            State::Sent => {
                self.0 = State::Rejected(String::from_utf8_lossy(token).into_owned());
                Ok(Next::Send(oauthbearer::ACKNOWLEDGEMENT.to_vec()))
            }
            State::SentClientFirst(client) => Ok(Next::Prove(client.read_server_first(token)?)),
            State::SentProof(waiting) => {
                waiting.verify(token)?;
                Ok(Next::Done)
            }
            State::Rejected(reason) => Err(ClientError::Token(reason)),
        }
    }

    /// Returns the proof for the challenge of [`Next::Prove`], given the salted password.
    #[must_use]
    pub fn prove(&mut self, server_first: ServerFirst, salted: &SaltedPassword) -> Vec<u8> {
        let (proof, waiting) = server_first.prove(salted);
        self.0 = State::SentProof(waiting);
        proof
    }

    /// Returns the server's reason for rejecting the token.
    #[must_use]
    pub fn rejection(&self) -> Option<&str> {
        match &self.0 {
            State::Rejected(reason) => Some(reason),
            State::Sent | State::SentSigned | State::SentClientFirst(_) | State::SentProof(_) => {
                None
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn acknowledges_token_error_before_failing() {
        let token = "t".to_owned();
        let login = Login::OAuthBearer {
            token,
            extensions: Vec::new(),
        };
        let (_, mut client) = SaslClient::new(&login, &[0; NONCE_BYTES]).unwrap();
        let next = client.step(oauthbearer::INVALID_TOKEN).unwrap();
        assert!(matches!(next, Next::Send(token) if token == oauthbearer::ACKNOWLEDGEMENT));
        assert_eq!(client.rejection(), Some(r#"{"status":"invalid_token"}"#));
        assert!(matches!(client.step(b""), Err(ClientError::Token(_))));
    }

    #[test]
    fn login_completes_on_acceptance() {
        let (user, password) = ("alice".to_owned(), "secret".to_owned());
        let login = Login::Plain { user, password };
        let (first, mut client) = SaslClient::new(&login, &[0; NONCE_BYTES]).unwrap();
        assert_eq!(first, b"\0alice\0secret");
        assert!(matches!(client.step(b""), Ok(Next::Done)));
        assert!(!format!("{login:?}").contains("secret"));

        // AWS brokers send a request ID.
        let signed = b"signed".to_vec();
        let (first, mut client) =
            SaslClient::new(&Login::AwsMskIam { signed }, &[0; NONCE_BYTES]).unwrap();
        assert_eq!(first, b"signed");
        assert!(matches!(
            client.step(br#"{"request-id":"1"}"#),
            Ok(Next::Done)
        ));
    }
}
