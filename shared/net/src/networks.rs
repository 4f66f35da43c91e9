//! The addresses to which webhooks may be sent.

use std::{
    fmt,
    net::{IpAddr, Ipv4Addr, Ipv6Addr},
    str::FromStr,
    sync::Arc,
};

use ipnet::{IpNet, Ipv4Net, Ipv6Net};

const fn v4(a: u8, b: u8, c: u8, length: u8) -> Ipv4Net {
    Ipv4Net::new_assert(Ipv4Addr::new(a, b, c, 0), length)
}

const fn v6(first: u16, second: u16, length: u8) -> Ipv6Net {
    Ipv6Net::new_assert(Ipv6Addr::new(first, second, 0, 0, 0, 0, 0, 0), length)
}

/// The networks that IANA lists as not globally reachable (RFC 6890), and multicast.
const SPECIAL_V4: [Ipv4Net; 13] = [
    v4(0, 0, 0, 8),
    v4(10, 0, 0, 8),
    v4(100, 64, 0, 10),
    v4(127, 0, 0, 8),
    v4(169, 254, 0, 16),
    v4(172, 16, 0, 12),
    v4(192, 0, 0, 24),
    v4(192, 0, 2, 24),
    v4(192, 168, 0, 16),
    v4(198, 18, 0, 15),
    v4(198, 51, 100, 24),
    v4(203, 0, 113, 24),
    v4(224, 0, 0, 3),
];
const GLOBAL_V6: Ipv6Net = v6(0x2000, 0, 3);
/// Protocol assignments such as Teredo, and documentation.
const SPECIAL_V6: [Ipv6Net; 3] = [v6(0x2001, 0, 23), v6(0x2001, 0xdb8, 32), v6(0x3fff, 0, 20)];
const NAT64: Ipv6Net = v6(0x64, 0xff9b, 96);
const SIX_TO_FOUR: Ipv6Net = v6(0x2002, 0, 16);

/// All public addresses, and the further networks that an operator has listed.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct AllowedNetworks(Arc<[IpNet]>);

/// An entry of a list of networks that cannot be parsed.
#[derive(Debug, thiserror::Error)]
#[error("{0:?} is not an address or a network such as 10.1.0.0/16")]
pub struct InvalidNetwork(String);

impl AllowedNetworks {
    /// Whether a connection to `address` is allowed.
    pub(crate) fn allows(&self, address: IpAddr) -> bool {
        let address = address.to_canonical();
        is_public(address) || self.0.iter().any(|network| network.contains(&address))
    }
}

fn is_public(address: IpAddr) -> bool {
    let embedded = |bits: u128| {
        let [.., a, b, c, d] = bits.to_be_bytes();
        is_public([a, b, c, d].into())
    };
    match address {
        IpAddr::V4(address) => !SPECIAL_V4.iter().any(|network| network.contains(&address)),
        IpAddr::V6(address) if NAT64.contains(&address) => embedded(address.to_bits()),
        IpAddr::V6(address) if SIX_TO_FOUR.contains(&address) => embedded(address.to_bits() >> 80),
        IpAddr::V6(address) => {
            GLOBAL_V6.contains(&address)
                && !SPECIAL_V6.iter().any(|network| network.contains(&address))
        }
    }
}

impl FromStr for AllowedNetworks {
    type Err = InvalidNetwork;

    /// Parses comma-separated addresses and networks.
    fn from_str(text: &str) -> Result<Self, InvalidNetwork> {
        let entries = text
            .split(',')
            .map(str::trim)
            .filter(|entry| !entry.is_empty());
        let networks = entries.map(|entry| {
            let address = entry.parse::<IpAddr>().map(IpNet::from);
            address
                .or_else(|_| entry.parse())
                .map_err(|_invalid| InvalidNetwork(entry.to_owned()))
        });
        networks.collect::<Result<_, _>>().map(Self)
    }
}

impl fmt::Display for AllowedNetworks {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let networks: Vec<_> = self.0.iter().map(IpNet::to_string).collect();
        formatter.write_str(&networks.join(","))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_public_addresses_are_allowed_by_default() {
        let allows = |address: &str| AllowedNetworks::default().allows(address.parse().unwrap());
        let special = "0.0.0.0 10.1.2.3 100.100.100.200 127.0.0.2 169.254.1.1 172.31.0.1 192.168.1.1 198.19.0.1 224.0.0.1 \
            255.255.255.255 :: ::1 ::10.0.0.1 ::ffff:127.0.0.1 64:ff9b::10.0.0.1 64:ff9b:1::1 2002:7f00:1:: 2001::1 \
            2001:db8::1 fd00::1 fe80::1 ff02::1";
        for address in special.split(' ') {
            assert!(!allows(address), "{address}");
        }
        for address in
            "11.0.0.1 172.32.0.1 ::ffff:11.0.0.1 64:ff9b::11.0.0.1 2002:b00:1:: 2a00::1".split(' ')
        {
            assert!(allows(address), "{address}");
        }
    }

    #[test]
    fn listed_networks_are_allowed_too() {
        let networks: AllowedNetworks = "10.1.0.0/16, ::1".parse().unwrap();
        for (address, is_allowed) in [
            ("10.1.2.3", true),
            ("::ffff:10.1.2.3", true),
            ("::1", true),
            ("10.2.0.1", false),
        ] {
            assert_eq!(
                networks.allows(address.parse().unwrap()),
                is_allowed,
                "{address}"
            );
        }
        assert_eq!(networks.to_string(), "10.1.0.0/16,::1/128");
        assert!("10.1.0.0/33".parse::<AllowedNetworks>().is_err());
    }
}
