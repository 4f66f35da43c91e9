//! The providers whose signature says little about who the caller is.

use tidegate_policy::ConfigError;

/// At each of these, people or workloads that the API's owner has not chosen get tokens for its audience.
const HOSTS: [&str; 8] = [
    "accounts.google.com",
    "www.googleapis.com",
    "login.microsoftonline.com",
    "login.windows.net",
    "sts.windows.net",
    "appleid.apple.com",
    "token.actions.githubusercontent.com",
    "gitlab.com",
];

/// Returns whether an issuer, or the URL of a key set, is that of such a provider.
pub(super) fn is_public(url: &str) -> bool {
    // Google's `iss` can lack the scheme.
    let address = url.trim().trim_start_matches("https://");
    let host = address.split(['/', ':']).next().unwrap_or_default();
    HOSTS.iter().any(|known| host.eq_ignore_ascii_case(known))
}

/// Returns the error for a configuration that admits everyone at such a provider without saying so.
pub(super) fn missing_rule() -> ConfigError {
    let expected = "a rule such as `allow: [{claim: email, value: ada@example.com}]`, because anyone at this provider \
                    can get a token; `allow: [{claim: sub, value: '*'}]` admits them all";
    ConfigError::new("allow", "nothing", expected)
}
