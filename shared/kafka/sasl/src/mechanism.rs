//! The supported SASL mechanisms.

use crate::scram::Hash;

/// A SASL mechanism.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Mechanism {
    /// User and password in clear (RFC 4616).
    Plain,
    /// Challenge-response proof of a password (RFC 5802, RFC 7677).
    Scram(Hash),
    /// A token of an authorisation server (RFC 7628).
    OAuthBearer,
    /// A signed request, for Amazon MSK. Only the client side is implemented.
    AwsMskIam,
}

impl Mechanism {
    /// All mechanisms implemented on the server side.
    pub const ALL: [Self; 4] = [
        Self::Plain,
        Self::Scram(Hash::Sha256),
        Self::Scram(Hash::Sha512),
        Self::OAuthBearer,
    ];

    /// Its registered name.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Plain => "PLAIN",
            Self::Scram(Hash::Sha256) => "SCRAM-SHA-256",
            Self::Scram(Hash::Sha512) => "SCRAM-SHA-512",
            Self::OAuthBearer => "OAUTHBEARER",
            Self::AwsMskIam => "AWS_MSK_IAM",
        }
    }

    /// Looks up a server-side mechanism by name.
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        Self::ALL
            .into_iter()
            .find(|mechanism| mechanism.name() == name)
    }
}
