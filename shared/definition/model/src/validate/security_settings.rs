//! Unknown settings that require TLS or authentication. Other unknown fields are ignored; ignoring
//! one of these would serve the API with less protection than its author wanted, so it blocks the
//! deployment.

use serde_json::Value;

use crate::violation::Violation;

/// Words that mark a security setting anywhere in its name.
const PROTOCOLS: &[&str] = &["tls", "starttls", "mtls", "ssl", "sasl", "kerberos"];
/// First words of such names, as in `authMethod`.
const PREFIXES: &[&str] = &[
    "auth",
    "authentication",
    "keystore",
    "truststore",
    "password",
];
/// Last words of such names, or their last two, as in `clientSecret` and `apiKey`.
const SUFFIXES: &[&str] = &[
    "auth",
    "authentication",
    "authorization",
    "credentials",
    "username",
    "password",
    "passphrase",
    "secret",
    "token",
    "apikey",
    "privatekey",
    "cert",
    "certificate",
    "keystore",
    "truststore",
    "secure",
    "secured",
    "security",
];
/// Words of settings that relax a check: an edge that ignores one is stricter, not weaker.
const RELAXING: &[&str] = &["skip", "disable", "ignore", "insecure", "no", "allow"];
/// Settings whose `true` is what an edge does anyway, or relaxes a check.
const HARMLESS: &[&str] = &["hostnameVerifier", "verifyHost", "trustAll", "openSsl"];

/// Returns why the unknown field `name` at `path` blocks a deployment, if it or a field inside it
/// requires TLS or authentication. The value is never shown.
#[must_use]
pub fn unknown_security_setting(path: &str, name: &str, value: &Value) -> Option<Violation> {
    let expected =
        "a TLS or authentication setting that Tidegate has (remove it to deploy without it)";
    requests_security(name, value).then(|| Violation::new(path, "an unknown setting", expected))
}

fn requests_security(name: &str, value: &Value) -> bool {
    if !is_set(name, value) {
        return false;
    }
    is_security_name(name)
        || match value {
            Value::Object(fields) => fields
                .iter()
                .any(|(name, value)| requests_security(name, value)),
            Value::Array(items) => items.iter().any(|item| requests_security("", item)),
            _ => false,
        }
}

/// Returns `false` for values that mean unset or disabled.
fn is_set(name: &str, value: &Value) -> bool {
    match value {
        _ if HARMLESS.contains(&name) => false,
        Value::Null => false,
        Value::Bool(is_on) => *is_on,
        Value::Number(number) => number.as_u64() != Some(0),
        Value::String(text) => {
            let off = ["", "false", "none", "off", "disabled", "plaintext"];
            !off.iter().any(|off| text.trim().eq_ignore_ascii_case(off))
        }
        Value::Array(items) => items.iter().any(|item| is_set("", item)),
        Value::Object(fields) => {
            let is_off = |switch| fields.get(switch).is_some_and(|value| !is_set("", value));
            !is_off("enabled")
                && !is_off("type")
                && fields.iter().any(|(name, value)| is_set(name, value))
        }
    }
}

fn is_security_name(name: &str) -> bool {
    let words = words(name);
    let has_any = |list: &[&str]| words.iter().any(|word| list.contains(&word.as_str()));
    let is_phrase = |list: &[&str], phrase: &[String]| list.contains(&phrase.concat().as_str());
    let at_either_end = (1..=words.len().min(2)).any(|count| {
        is_phrase(PREFIXES, &words[..count]) || is_phrase(SUFFIXES, &words[words.len() - count..])
    });
    (has_any(PROTOCOLS) || at_either_end) && !has_any(RELAXING)
}

/// Splits a name in any common case style into lower-case words: `useSSLAuth` into `use`, `ssl` and
/// `auth`.
fn words(name: &str) -> Vec<String> {
    let letters: Vec<char> = name.chars().collect();
    let mut spaced = String::new();
    for (index, letter) in letters.iter().enumerate() {
        let is_lower = |index: usize| {
            letters
                .get(index)
                .is_some_and(|letter| letter.is_lowercase())
        };
        if letter.is_uppercase() && (is_lower(index.wrapping_sub(1)) || is_lower(index + 1)) {
            spaced.push(' ');
        }
        spaced.push(if letter.is_alphabetic() {
            letter.to_ascii_lowercase()
        } else {
            ' '
        });
    }
    spaced.split_whitespace().map(str::to_owned).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn detects_security_settings_in_any_case_style() {
        let settings = json!({
            "useStartTls": true, "useSSLAuth": "true", "require_tls": 1, "tlsProtocols": ["TLSv1.3"],
            "client-secret": "x", "username": "ann", "authMethod": "basic", "apiKey": "k", "keyStorePath": "/k",
            "ssl": {"keyStore": {"type": "PEM", "path": "/k"}}, "connection": [{"password": "x"}]
        });
        for (name, value) in settings.as_object().unwrap() {
            assert!(requests_security(name, value), "{name}");
        }
    }

    #[test]
    fn ignores_other_and_disabled_settings() {
        let settings = json!({
            "useStartTls": false, "password": "", "authType": "NONE", "sasl": {"enabled": false, "user": "a"},
            "ssl": {"hostnameVerifier": true, "trustAll": true, "keyStore": {"type": ""}},
            "authentication": {"type": "none", "realm": "r"}, "skipTlsVerify": true, "author": "ann",
            "tokenHeaderName": "X", "propagateAuthHeader": true, "cacheTimeToLive": 60, "": 1
        });
        for (name, value) in settings.as_object().unwrap() {
            assert!(!requests_security(name, value), "{name}");
        }
    }
}
