//! Detection of link-local and cloud metadata addresses, for SSRF protection.

use std::net::IpAddr;

/// The AWS metadata service over IPv6. All other metadata addresses are link-local.
const METADATA_V6: [u16; 8] = [0xfd00, 0xec2, 0, 0, 0, 0, 0, 0x254];

/// Returns `true` for addresses at which clouds serve instance credentials: 169.254.0.0/16,
/// fe80::/10 and fd00:ec2::254, in any notation.
pub(crate) fn is_link_local(address: IpAddr) -> bool {
    // IPv4-mapped and IPv4-compatible IPv6 addresses reach the same host.
    match address.to_canonical() {
        IpAddr::V4(address) => address.is_link_local(),
        IpAddr::V6(address) => {
            let compatible = address.to_ipv4().is_some_and(|v4| v4.is_link_local());
            compatible || address.is_unicast_link_local() || address.segments() == METADATA_V6
        }
    }
}
