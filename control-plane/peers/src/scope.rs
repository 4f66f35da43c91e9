//! Reachability of node addresses.

use std::net::IpAddr;

/// Where an address is reachable from, narrowest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum AddressScope {
    /// A wildcard listen address, which cannot be dialled.
    Unspecified,
    /// Reachable from this machine only.
    Loopback,
    /// Reachable from other machines, as far as the address shows.
    Network,
}

impl AddressScope {
    /// The scope of `host:port`.
    pub fn of(address: &str) -> Self {
        let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
        let host = host.trim_matches(['[', ']']);
        match host.parse::<IpAddr>() {
            Ok(ip) if ip.is_unspecified() => Self::Unspecified,
            Ok(ip) if ip.is_loopback() => Self::Loopback,
            Err(_) if host.eq_ignore_ascii_case("localhost") => Self::Loopback,
            Ok(_) | Err(_) => Self::Network,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn classifies_addresses() {
        for (address, expected) in [
            ("0.0.0.0:7401", AddressScope::Unspecified),
            ("[::]:7401", AddressScope::Unspecified),
            ("127.0.0.1:7401", AddressScope::Loopback),
            ("[::1]:7401", AddressScope::Loopback),
            ("localhost:7401", AddressScope::Loopback),
            ("10.0.0.1:7401", AddressScope::Network),
            ("node-1.example.com:7401", AddressScope::Network),
        ] {
            assert_eq!(AddressScope::of(address), expected, "{address}");
        }
    }
}
