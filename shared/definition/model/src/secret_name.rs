//! The one list of names that suggest a secret, for what no schema describes: headers, attributes and unknown fields.

/// How strongly a name suggests that its value is a secret.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum SecretName {
    /// Enough to mask a value in traffic, as for `X-Session`.
    Possible,
    /// Enough to mask a setting in audit records and errors too, as for `tokenValue`.
    Likely,
    /// Enough to treat a setting as if the schema marked it, as for `accessToken`.
    Certain,
}

/// Patterns in lower case and without separators. `*` is any text.
#[rustfmt::skip]
const NAMES: [(SecretName, &[&str]); 3] = [
    (SecretName::Possible, &["*auth*", "*jwt*", "*key*", "*passw*", "*session*"]),
    (SecretName::Likely, &[
        "*accesskey*", "*apikey*", "*authorization*", "*cookie*", "*credential*", "*jaas*", "*keycontent*", "*keystore*",
        "*privatekey*", "*signature*", "*token*", "acl", "jwk", "jwks", "key", "keycloakconfiguration", "pem",
    ]),
    (SecretName::Certain, &[
        "*accesskey", "*apikey", "*authorization", "*bearer", "*cookie", "*credentials", "*jaasconfig", "*keycontent", "*keypass",
        "*passphrase*", "*passwd*", "*password*", "*privatekey", "*resolverparameter*", "*secret*", "*storepass", "*subscriptionkey",
        "*token",
    ]),
];

impl SecretName {
    /// Returns the patterns of this level and of the stronger ones.
    pub fn patterns(self) -> impl Iterator<Item = &'static str> {
        let rows = NAMES.into_iter().filter(move |(level, _)| *level >= self);
        rows.flat_map(|(_, patterns)| patterns).copied()
    }

    /// Whether `name` suggests a secret at least this strongly, in any letter case and with any separators.
    #[must_use]
    pub fn matches(self, name: &str) -> bool {
        let mut name = name.to_ascii_lowercase();
        name.retain(|character| character.is_ascii_alphanumeric());
        self.patterns()
            .any(|pattern| match pattern.strip_prefix('*') {
                None => name == pattern,
                Some(end) => end
                    .strip_suffix('*')
                    .map_or_else(|| name.ends_with(end), |part| name.contains(part)),
            })
    }
}
