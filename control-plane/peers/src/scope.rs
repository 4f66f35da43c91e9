//! Who can use an address that nodes are known by.

use std::net::IpAddr;

/// How far an address reaches, the nearest first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Scope {
    /// Nobody is there: it says where to listen.
    Unspecified,
    /// Only this machine finds the node there.
    Machine,
    /// Others find it there, as far as the address says.
    Network,
}

impl Scope {
    /// The scope of `host:port`.
    pub fn of(address: &str) -> Self {
        let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
        let host = host.trim_matches(['[', ']']);
        match host.parse::<IpAddr>() {
            Ok(ip) if ip.is_unspecified() => Self::Unspecified,
            Ok(ip) if ip.is_loopback() => Self::Machine,
            Err(_) if host.eq_ignore_ascii_case("localhost") => Self::Machine,
            Ok(_) | Err(_) => Self::Network,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_says_who_finds_somebody_there() {
        for (address, expected) in [
            ("0.0.0.0:7401", Scope::Unspecified),
            ("[::]:7401", Scope::Unspecified),
            ("127.0.0.1:7401", Scope::Machine),
            ("[::1]:7401", Scope::Machine),
            ("localhost:7401", Scope::Machine),
            ("10.0.0.1:7401", Scope::Network),
            ("node-1.example.com:7401", Scope::Network),
        ] {
            assert_eq!(Scope::of(address), expected, "{address}");
        }
    }
}
