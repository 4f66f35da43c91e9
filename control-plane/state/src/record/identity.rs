//! Records of tokens, identities, authorities and signing keys.

use bytes::Bytes;

use crate::{EnvironmentId, UserId};

/// The permissions of a bearer token.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, prost::Enumeration)]
#[repr(i32)]
pub enum Role {
    /// Never written.
    Unspecified = 0,
    /// Everything.
    Admin = 1,
    /// Reads, without secrets.
    Viewer = 2,
    /// Lets edges join, nothing else.
    Edge = 3,
    /// Only lets control-plane nodes join.
    Node = 4,
    /// Acts as a user.
    User = 5,
}

/// A bearer token without its secret.
#[derive(Clone, Debug, PartialEq, Eq, prost::Message)]
#[prost(prost_path = "crate::prost_support")]
#[prost(skip_debug)]
pub struct TokenRecord {
    /// ID of the token.
    #[prost(string, tag = "1")]
    pub id: String,
    /// Human-readable name.
    #[prost(string, tag = "2")]
    pub name: String,
    /// A [`Role`].
    #[prost(enumeration = "Role", tag = "3")]
    pub role: i32,
    /// BLAKE3 of the secret, unique.
    #[prost(bytes = "bytes", tag = "4")]
    pub secret_hash: Bytes,
    /// When it was made, milliseconds since the Unix epoch.
    #[prost(uint64, tag = "5")]
    pub created_ms: u64,
    /// Expiry, in milliseconds since the Unix epoch.
    #[prost(uint64, optional, tag = "6")]
    pub expires_ms: Option<u64>,
    /// For edges: sharding tags they may claim; empty for any.
    #[prost(string, repeated, tag = "7")]
    pub tags: Vec<String>,
    /// For edges: their region; empty if they may choose it.
    #[prost(string, tag = "8")]
    pub region: String,
    /// For edges: the environment they serve.
    #[prost(string, tag = "9")]
    pub environment: EnvironmentId,
    /// Remaining joins; `None` for unlimited. Unused for operator tokens.
    #[prost(uint32, optional, tag = "10")]
    pub uses_left: Option<u32>,
    /// For edges: whether they may act as relays.
    #[prost(bool, tag = "11")]
    pub relays: bool,
    /// For [`Role::User`]: the user.
    #[prost(string, tag = "12")]
    pub user: UserId,
    /// Whether a login has created it.
    #[prost(bool, tag = "13")]
    pub is_session: bool,
}

impl TokenRecord {
    /// Minimum lifetime of a long-lived token. Shorter ones are for one machine and used immediately. Identities store
    /// the result, so a change needs a feature level.
    pub const LONG_LIFETIME_MS: u64 = 30 * 24 * 60 * 60 * 1000;

    /// Returns whether it expires, and does so long after its creation.
    #[must_use]
    pub fn has_long_lifetime(&self) -> bool {
        self.expires_ms
            .is_some_and(|end| end.saturating_sub(self.created_ms) >= Self::LONG_LIFETIME_MS)
    }
}

/// An edge or node that has joined. Its permissions were copied from its token.
#[derive(Clone, Debug, PartialEq, Eq, prost::Message)]
#[prost(prost_path = "crate::prost_support")]
#[prost(skip_debug)]
pub struct IdentityRecord {
    /// `edge/<name>` or `node/<number>`.
    #[prost(string, tag = "1")]
    pub id: String,
    /// BLAKE3 of its public key (SubjectPublicKeyInfo, DER): certificates are issued for this key only.
    #[prost(bytes = "bytes", tag = "2")]
    pub key_hash: Bytes,
    /// Token it joined with last.
    #[prost(string, tag = "3")]
    pub token_id: String,
    /// Environment an edge serves.
    #[prost(string, tag = "4")]
    pub environment: EnvironmentId,
    /// Sharding tags an edge may claim; empty for any.
    #[prost(string, repeated, tag = "5")]
    pub tags: Vec<String>,
    /// Region of an edge; empty if it may choose it.
    #[prost(string, tag = "6")]
    pub region: String,
    /// When it was revoked, milliseconds since the Unix epoch.
    #[prost(uint64, optional, tag = "7")]
    pub revoked_ms: Option<u64>,
    /// When it last joined or renewed its certificate, in milliseconds since the Unix epoch. `None`
    /// if recorded before the cluster tracked this.
    #[prost(uint64, optional, tag = "8")]
    pub seen_ms: Option<u64>,
    /// Whether this edge may act as a relay.
    #[prost(bool, tag = "9")]
    pub relays: bool,
    /// When its token was created, in milliseconds since the Unix epoch; the token may be deleted since. `None` if
    /// recorded before the cluster tracked this.
    #[prost(uint64, optional, tag = "10")]
    pub token_created_ms: Option<u64>,
    /// Whether its token was long-lived and for further joins too. False if recorded before the cluster tracked this.
    #[prost(bool, tag = "11")]
    pub has_shared_token: bool,
}

/// A certificate authority of the cluster.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct AuthorityRecord {
    /// 1 for the first; grows by one. The highest issues certificates.
    #[prost(uint64, tag = "1")]
    pub number: u64,
    /// Its own certificate, DER.
    #[prost(bytes = "bytes", tag = "2")]
    pub certificate: Bytes,
    /// The same key and name signed by the previous CA, DER; empty for the first. Lets peers that
    /// trust only the previous CA accept this one's certificates.
    #[prost(bytes = "bytes", tag = "3")]
    pub cross_certificate: Bytes,
    /// How nodes locate or unseal its private key. Cleared when another CA takes over.
    #[prost(bytes = "bytes", tag = "4")]
    pub key: Bytes,
    /// When its certificates stop being trusted, in milliseconds since the Unix epoch; `None` while
    /// it is the issuer.
    #[prost(uint64, optional, tag = "5")]
    pub trusted_until_ms: Option<u64>,
}

/// A key that signs manifests, by the ID it has in keysets.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct SigningKeyRecord {
    /// ID of the key.
    #[prost(string, tag = "1")]
    pub id: String,
    /// How nodes locate or unseal the private key.
    #[prost(bytes = "bytes", tag = "2")]
    pub key: Bytes,
}

/// One version of the keyset.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub struct KeysetRecord {
    /// 1 for the first; grows by one.
    #[prost(uint64, tag = "1")]
    pub version: u64,
    /// The signed keyset as edges receive it.
    #[prost(bytes = "bytes", tag = "2")]
    pub bytes: Bytes,
}
