//! The names of certificates. Unlike the wildcard of a listener, that of a certificate matches one label (RFC 9525 §6.3).

use url::Host;

use crate::read::JsonCursor;

/// Hosts of one certificate, as at Let's Encrypt.
pub const HOSTS_MAX: usize = 100;
/// RFC 1035 §2.3.4.
const NAME_BYTES_MAX: usize = 253;

/// Returns the wildcard that matches `host`.
#[must_use]
pub fn wildcard_of(host: &str) -> Option<String> {
    Some(format!("*.{}", host.split_once('.')?.1))
}

/// Returns whether a certificate for `name` is valid for `host`. Both are in lower case.
#[must_use]
pub fn covers(name: &str, host: &str) -> bool {
    name == host
        || host
            .split_once('.')
            .is_some_and(|(_, domain)| name.strip_prefix("*.") == Some(domain))
}

/// Reads a DNS name or a wildcard, and returns it in lower-case ASCII without a final dot.
pub(super) fn read_name(at: &JsonCursor<'_>) -> Option<String> {
    let text = at.as_text(NAME_BYTES_MAX)?;
    let is_label = |label: &str| {
        (1..=63).contains(&label.len())
            && label
                .bytes()
                .all(|b| b.is_ascii_alphanumeric() || b"-_".contains(&b))
    };
    if let Ok(Host::Domain(name)) = Host::parse(text.trim().trim_end_matches('.'))
        && name.len() <= NAME_BYTES_MAX
        && name.trim_prefix("*.").split('.').all(is_label)
    {
        return Some(name);
    }
    at.fail("a DNS name without a port, such as api.example.org or *.example.org");
    None
}
