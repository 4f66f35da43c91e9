//! Converts between origins with `*` and the regular expressions that a listener stores.

/// What a `*` stands for in a host, and in a port.
const LABELS: &str = "[a-z0-9_.-]+";
const PORT: &str = "[0-9]+";

/// What is expected instead of an origin that any site can have.
pub(crate) const CREDENTIALS_NEED_NAMES: &str =
    "the origins by name: with `allowCredentials`, every site could act for your users";

/// Returns the origin as a listener stores it, or what is expected instead.
pub(crate) fn origin_pattern(origin: &str, has_credentials: bool) -> Result<String, &'static str> {
    const FORM: &str = "a scheme and a host without a path, such as https://shop.example.com, https://*.example.com or http://localhost:*";
    let (scheme, authority) = origin.split_once("://").unwrap_or(("", origin));
    let (host, port) = match authority.rsplit_once(':') {
        Some((host, port)) if !port.ends_with(']') => (host, Some(port)),
        _ => (authority, None),
    };
    if host == "*" && has_credentials {
        return Err(CREDENTIALS_NEED_NAMES);
    }
    if origin == "*" {
        return Ok(origin.to_owned());
    }
    let name = host.trim_prefix("*.");
    let is_plain = |text: &str, more: &str| {
        !text.is_empty()
            && text
                .chars()
                .all(|letter| letter.is_ascii_alphanumeric() || more.contains(letter))
    };
    let is_port = |port: &str| port == "*" || port.parse::<u16>().is_ok();
    if !is_plain(scheme, "-")
        || !(host == "*" || is_plain(name, ".-_[]:"))
        || !port.is_none_or(is_port)
    {
        return Err(FORM);
    }
    // Browsers omit the default port.
    let port = port.filter(|port| !matches!((scheme, *port), ("https", "443") | ("http", "80")));
    let port = port
        .map(|port| format!(":{}", port.replace('*', PORT)))
        .unwrap_or_default();
    if !origin.contains(['*', '[']) {
        return Ok(format!("{scheme}://{host}{port}"));
    }
    let host = host
        .replace('.', r"\.")
        .replace('[', r"\[")
        .replace(']', r"\]");
    Ok(format!("{scheme}://{}{port}", host.replace('*', LABELS)))
}

/// Reverses [`origin_pattern`].
pub(crate) fn with_wildcards(pattern: &str) -> String {
    pattern
        .replace(LABELS, "*")
        .replace(PORT, "*")
        .replace('\\', "")
}
