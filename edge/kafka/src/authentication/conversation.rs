//! The tokens of one authentication, up to what they prove.

use std::time::Duration;

use tidegate_edge_core::plan::KeyHash;
use tidegate_sasl::{
    Malformed, Mechanism, accounts, oauthbearer, plain,
    scram::{Challenge, ClientFirst, Hash},
};

use super::Access;

/// Where an authentication stands.
#[derive(Debug)]
pub(super) enum Conversation {
    /// The client has chosen a mechanism.
    Begun(Mechanism),
    /// The client is asked to prove a password.
    Challenged {
        hash: Hash,
        challenge: Challenge,
        /// The key that the password is, if the user is known.
        key: Option<KeyHash>,
    },
    /// The client is told that its token is not accepted.
    TokenRefused,
    /// A broker has got the client's first token.
    Relayed {
        mechanism: Mechanism,
        /// The user that the token names, if there is one in it.
        user: Option<String>,
    },
}

/// What a client has proven, or shows to be judged.
pub(super) enum Proof {
    /// It has one of these API keys, if they are some.
    Keys(Vec<KeyHash>),
    /// It has a token.
    Token(String),
    /// A broker has let it in.
    Accepted {
        user: Option<String>,
        /// Time after which it has to authenticate again.
        lifetime: Option<Duration>,
    },
}

/// What comes of a token.
pub(super) enum Turn {
    /// The client has to answer.
    Ask(Vec<u8>, Conversation),
    /// That is all; the last token is for the client if it is let in.
    Proven(Proof, Vec<u8>),
    /// The client has proven nothing.
    Refused,
}

impl Conversation {
    pub(super) fn new(mechanism: Mechanism) -> Self {
        Self::Begun(mechanism)
    }

    pub(super) fn mechanism(&self) -> Mechanism {
        match self {
            Self::Begun(mechanism) => *mechanism,
            Self::Challenged { hash, .. } => Mechanism::Scram(*hash),
            Self::TokenRefused => Mechanism::OAuthBearer,
            Self::Relayed { mechanism, .. } => *mechanism,
        }
    }

    /// Takes a token of the client.
    pub(super) fn hear(self, token: &[u8], access: &Access) -> Turn {
        match self {
            Self::Begun(Mechanism::Plain) => password(token, access),
            Self::Begun(Mechanism::Scram(hash)) => name(token, hash, access),
            Self::Begun(Mechanism::OAuthBearer) => match oauthbearer::read(token) {
                Ok(bearer) => Turn::Proven(Proof::Token(bearer.token.to_owned()), Vec::new()),
                Err(_malformed) => Turn::Refused,
            },
            // No plan offers it.
            Self::Begun(Mechanism::AwsMskIam) => Turn::Refused,
            Self::Challenged { challenge, key, .. } => match (challenge.verify(token), key) {
                (Ok(signature), Some(key)) => Turn::Proven(Proof::Keys(vec![key]), signature),
                _ => Turn::Refused,
            },
            // What a broker is told is not for the edge.
            Self::TokenRefused | Self::Relayed { .. } => Turn::Refused,
        }
    }

    /// The user that a client names to a broker. What cannot be read is malformed for brokers, too: nobody gets in under a name
    /// that the edge does not see.
    pub(super) fn overhear(self, token: &[u8]) -> Result<Option<String>, Malformed> {
        let mechanism = self.mechanism();
        Ok(match (self, mechanism) {
            (Self::Relayed { user, .. }, _) => user,
            (_, Mechanism::Plain) => Some(plain::read(token)?.user.to_owned()),
            (_, Mechanism::Scram(_)) => Some(ClientFirst::read(token)?.user().to_owned()),
            // Who has a token depends on the settings of the broker.
            (_, Mechanism::OAuthBearer | Mechanism::AwsMskIam) => None,
        })
    }
}

fn password(token: &[u8], access: &Access) -> Turn {
    let Ok(credentials) = plain::read(token) else {
        return Turn::Refused;
    };
    let keys = accounts::keys(credentials.user, credentials.password);
    let hashes = keys.iter().flatten();
    let hashes = hashes.filter_map(|key| access.keys.hasher.hash(key.as_bytes()));
    Turn::Proven(Proof::Keys(hashes.collect()), Vec::new())
}

fn name(token: &[u8], hash: Hash, access: &Access) -> Turn {
    let Ok(client) = ClientFirst::read(token) else {
        return Turn::Refused;
    };
    let known = access.accounts.find(client.user());
    let account = known.map(|(_, account)| account);
    let account = access.keys.accounts.account(hash, client.user(), account);
    let key = known.map(|(key, _)| *key);
    let (question, challenge) = client.challenge(hash, account, &rand::random());
    let next = Conversation::Challenged {
        hash,
        challenge,
        key,
    };
    Turn::Ask(question, next)
}
