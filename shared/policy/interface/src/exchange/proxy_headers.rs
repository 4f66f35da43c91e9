//! Headers in which proxies assert a client's address, certificate or identity.

use super::header_name::are_lookalike_names;

/// Names that begin with `x`. One that ends with `-` is a prefix. Keep `docs/concepts/edges.md` in step with both lists.
const X_NAMES: &[&str] = &[
    "x-amzn-mtls-",
    "x-amzn-oidc-",
    "x-arr-clientcert",
    "x-auth-request-",
    "x-client-cert",
    "x-client-ip",
    "x-cluster-client-ip",
    "x-envoy-external-address",
    "x-forwarded",
    "x-forwarded-",
    "x-original-forwarded-for",
    "x-real-ip",
    "x-remote-addr",
    "x-remote-ip",
    "x-remote-user",
    "x-ssl-",
];

const OTHER_NAMES: &[&str] = &[
    "cf-connecting-ip",
    "client-cert",
    "client-cert-chain",
    "client-ip",
    "fastly-client-ip",
    "forwarded",
    "forwarded-for",
    "remote-user",
    "ssl-client-",
    "true-client-ip",
];

/// Whether a header, in any look-alike spelling, is one that only a proxy may send.
#[inline]
pub fn is_proxy_assertion(name: &[u8]) -> bool {
    // Three letters rule out the usual headers, which every request of an untrusted client pays for.
    let candidates = match name
        .first_chunk()
        .map(|start| start.map(|byte| byte | 0x20))
    {
        Some([b'x', _, b'a' | b'c' | b'e' | b'f' | b'o' | b'r' | b's']) => X_NAMES,
        Some(
            [b'c', b'f' | b'l', _]
            | [b'f', _, _]
            | [b'r', b'e', _]
            | [b's', b's', _]
            | [b't', b'r', _],
        ) => OTHER_NAMES,
        _ => return false,
    };
    candidates.iter().any(|candidates| {
        let length = if candidates.ends_with('-') {
            candidates.len()
        } else {
            name.len()
        };
        name.get(..length)
            .is_some_and(|name| are_lookalike_names(name, candidates.as_bytes()))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_listed_name_is_found_in_any_spelling() {
        for name in X_NAMES.iter().chain(OTHER_NAMES) {
            assert!(is_proxy_assertion(name.as_bytes()), "{name}");
            let disguised = name.to_uppercase().replace('-', "_");
            assert!(is_proxy_assertion(disguised.as_bytes()), "{disguised}");
        }
        for name in ["x", "x-real-ips", "x-forwarder", "referer", "client-id"] {
            assert!(!is_proxy_assertion(name.as_bytes()), "{name}");
        }
    }
}
