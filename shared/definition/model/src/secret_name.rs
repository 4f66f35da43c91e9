//! The one list of names that suggest a secret, for what no schema describes: headers, attributes and unknown fields.

use std::sync::LazyLock;

use regex::Regex;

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

/// The patterns of each level as one expression, because every header of a cached or logged request is tested.
static EXPRESSIONS: LazyLock<[Regex; 3]> =
    LazyLock::new(|| NAMES.map(|(level, _)| level.expression()));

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
        EXPRESSIONS[self as usize].is_match(&name)
    }

    #[expect(
        clippy::expect_used,
        reason = "the patterns have only letters and stars"
    )]
    fn expression(self) -> Regex {
        let alternatives = Vec::from_iter(self.patterns())
            .join("|")
            .replace('*', "[0-9a-z]*");
        Regex::new(&format!("^(?:{alternatives})$")).expect("a valid expression")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_matches_its_level_and_the_weaker_ones() {
        for (name, strongest) in [
            ("accept", None),
            ("", None),
            ("oracle", None),
            ("X-Session-Id", Some(SecretName::Possible)),
            ("monkeys", Some(SecretName::Possible)),
            ("ACL", Some(SecretName::Likely)),
            ("tokenValue", Some(SecretName::Likely)),
            ("access_token", Some(SecretName::Certain)),
            ("é.Pass-Word.2", Some(SecretName::Certain)),
        ] {
            for (level, _) in NAMES {
                assert_eq!(
                    level.matches(name),
                    Some(level) <= strongest,
                    "{name} {level:?}"
                );
            }
        }
    }
}
