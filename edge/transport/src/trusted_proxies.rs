//! The proxies and load balancers that are trusted to report the address of a client.

use std::{net::IpAddr, str::FromStr};

use ipnet::IpNet;

/// Addresses and networks of proxies; by default none.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct TrustedProxies(Box<[IpNet]>);

/// An invalid setting.
#[derive(Debug, thiserror::Error)]
#[error("{found:?} is not {expected}")]
pub struct ForwardingError {
    found: String,
    expected: &'static str,
}

impl ForwardingError {
    /// Reports that `found` is not what was `expected`.
    #[must_use]
    pub fn new(found: &str, expected: &'static str) -> Self {
        Self {
            found: found.to_owned(),
            expected,
        }
    }
}

impl FromStr for TrustedProxies {
    type Err = ForwardingError;

    /// Parses comma-separated addresses and networks; an empty list trusts no peer.
    fn from_str(text: &str) -> Result<Self, ForwardingError> {
        let entries = text.split(',').map(str::trim);
        let networks = entries.filter(|entry| !entry.is_empty()).map(|entry| {
            let address = entry.parse::<IpAddr>().map(IpNet::from);
            address
                .or_else(|_| entry.parse())
                .map_err(|_invalid| ForwardingError::new(entry, "an address or a network"))
        });
        networks.collect::<Result<_, _>>().map(Self)
    }
}

/// Whether an address is loopback or in a private network (RFC 1918, RFC 4193).
#[must_use]
#[inline]
pub fn is_private(address: IpAddr) -> bool {
    match address.to_canonical() {
        IpAddr::V4(address) => address.is_loopback() || address.is_private(),
        IpAddr::V6(address) => address.is_loopback() || address.is_unique_local(),
    }
}

impl TrustedProxies {
    /// Whether every IPv4 or every IPv6 address is trusted.
    #[must_use]
    pub fn contains_all(&self) -> bool {
        self.0.iter().any(|network| network.prefix_len() == 0)
    }

    /// Whether `address` is a trusted proxy.
    #[must_use]
    pub fn contains(&self, address: IpAddr) -> bool {
        // Dual-stack sockets report IPv4 addresses mapped into IPv6.
        let address = address.to_canonical();
        self.0.iter().any(|network| network.contains(&address))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_empty_list_has_no_networks() {
        assert_eq!("".parse::<TrustedProxies>().unwrap().0.len(), 0);
    }
}
