//! One login, whatever its mechanism.

use std::fmt;

use crate::{
    Malformed, Mechanism, oauthbearer, plain,
    scram::{Hash, NONCE_BYTES, Question, SaltedPassword, ScramClient, ServerFault, Waiting},
};

/// Who logs in, and by what.
#[derive(Clone, PartialEq, Eq)]
pub enum Login {
    /// A user with a password that is sent.
    Plain {
        /// The user.
        user: String,
        /// The password.
        password: String,
    },
    /// A user with a password that is proven.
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
    /// An account of AWS.
    AwsMskIam {
        /// What it has signed for this login alone.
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
pub struct Client(State);

#[derive(Debug)]
enum State {
    /// The server has all it needs.
    Shown,
    /// The same, but it says something of its own when it lets the client in.
    Signed,
    /// The server asks for a proof.
    Named(ScramClient),
    /// The server has to prove itself.
    Proven(Waiting),
    /// The server has said why it does not accept the token.
    Refused(String),
}

/// What a client does next.
#[derive(Debug)]
pub enum Next {
    /// It sends this.
    Send(Vec<u8>),
    /// It has to prove its password, which takes milliseconds: [`Client::prove`] says what to send then.
    Prove(Question),
    /// Nothing: it is logged in.
    Done,
}

/// Why a login ends without success.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Rejected {
    /// The server is not to be answered.
    #[error(transparent)]
    Server(#[from] ServerFault),
    /// The server does not accept the token, and says this.
    #[error("the token is not accepted: {0}")]
    Token(String),
}

impl Client {
    /// Begins: what to send first, and what takes the answers. `random` must never come twice.
    ///
    /// # Errors
    /// User, password or token cannot be sent by this mechanism.
    pub fn new(login: &Login, random: &[u8; NONCE_BYTES]) -> Result<(Vec<u8>, Self), Malformed> {
        Ok(match login {
            Login::Plain { user, password } => {
                let token = plain::write(plain::Credentials { user, password })?;
                (token, Self(State::Shown))
            }
            Login::Scram {
                hash,
                user,
                password,
            } => {
                let (token, client) = ScramClient::new(*hash, user, password, random);
                (token, Self(State::Named(client)))
            }
            Login::OAuthBearer { token, extensions } => {
                (oauthbearer::write(token, extensions)?, Self(State::Shown))
            }
            Login::AwsMskIam { signed } => (signed.clone(), Self(State::Signed)),
        })
    }

    /// Takes a token of the server.
    ///
    /// # Errors
    /// The login has failed on this side.
    pub fn answer(&mut self, token: &[u8]) -> Result<Next, Rejected> {
        match std::mem::replace(&mut self.0, State::Shown) {
            State::Signed => Ok(Next::Done),
            State::Shown if token.is_empty() => Ok(Next::Done),
            // What comes then is the end; the server only waits to be heard (RFC 7628 §3.2.3).
            State::Shown => {
                self.0 = State::Refused(String::from_utf8_lossy(token).into_owned());
                Ok(Next::Send(oauthbearer::ACKNOWLEDGEMENT.to_vec()))
            }
            State::Named(client) => Ok(Next::Prove(client.hear(token)?)),
            State::Proven(waiting) => {
                waiting.verify(token)?;
                Ok(Next::Done)
            }
            State::Refused(reason) => Err(Rejected::Token(reason)),
        }
    }

    /// Answers the question of [`Next::Prove`] with the password that its salting derives: what to send.
    #[must_use]
    pub fn prove(&mut self, question: Question, salted: &SaltedPassword) -> Vec<u8> {
        let (proof, waiting) = question.prove(salted);
        self.0 = State::Proven(waiting);
        proof
    }

    /// What the server has said of a token that it does not accept.
    #[must_use]
    pub fn refusal(&self) -> Option<&str> {
        match &self.0 {
            State::Refused(reason) => Some(reason),
            State::Shown | State::Signed | State::Named(_) | State::Proven(_) => None,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refused_token_is_acknowledged_before_the_login_fails() {
        let token = "t".to_owned();
        let login = Login::OAuthBearer {
            token,
            extensions: Vec::new(),
        };
        let (_, mut client) = Client::new(&login, &[0; NONCE_BYTES]).unwrap();
        let next = client.answer(oauthbearer::INVALID_TOKEN).unwrap();
        assert!(matches!(next, Next::Send(token) if token == oauthbearer::ACKNOWLEDGEMENT));
        assert_eq!(client.refusal(), Some(r#"{"status":"invalid_token"}"#));
        assert!(matches!(client.answer(b""), Err(Rejected::Token(_))));
    }

    #[test]
    fn a_server_that_accepts_says_nothing_more() {
        let (user, password) = ("alice".to_owned(), "secret".to_owned());
        let login = Login::Plain { user, password };
        let (first, mut client) = Client::new(&login, &[0; NONCE_BYTES]).unwrap();
        assert_eq!(first, b"\0alice\0secret");
        assert!(matches!(client.answer(b""), Ok(Next::Done)));
        assert!(!format!("{login:?}").contains("secret"));

        // Those of AWS number their answers.
        let signed = b"signed".to_vec();
        let (first, mut client) =
            Client::new(&Login::AwsMskIam { signed }, &[0; NONCE_BYTES]).unwrap();
        assert_eq!(first, b"signed");
        assert!(matches!(
            client.answer(br#"{"request-id":"1"}"#),
            Ok(Next::Done)
        ));
    }
}
