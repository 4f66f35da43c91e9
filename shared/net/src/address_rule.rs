//! Which addresses a target may be connected to.

use std::{
    io,
    net::{IpAddr, SocketAddr},
    sync::OnceLock,
};

use crate::{AllowedNetworks, link_local::is_link_local};

/// Like a firewall, it is a property of the process.
static ENDPOINT_RULE: OnceLock<AddressRule> = OnceLock::new();

/// Which addresses a target may be connected to. Checked on what a name resolves to, right before the
/// connection: a check of the name alone would miss names that point there.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub enum AddressRule {
    /// Every address.
    #[default]
    Any,
    /// Everything but link-local addresses, where clouds serve the credentials of the machine:
    /// 169.254.0.0/16, fe80::/10 and fd00:ec2::254.
    NotLinkLocal,
    /// Public addresses and these networks, for hosts that consumers choose. It also holds behind a proxy.
    Public(AllowedNetworks),
}

/// The first address of a name that has no allowed one.
#[derive(Clone, Copy, Debug, thiserror::Error)]
#[error("the address {0} is not allowed")]
pub struct ForbiddenAddress(pub IpAddr);

impl From<ForbiddenAddress> for io::Error {
    fn from(forbidden: ForbiddenAddress) -> Self {
        Self::new(io::ErrorKind::PermissionDenied, forbidden)
    }
}

impl AddressRule {
    /// Returns the rule for the servers that definitions name. It is [`Self::NotLinkLocal`] unless another was set.
    #[must_use]
    pub fn for_endpoints() -> Self {
        ENDPOINT_RULE.get().cloned().unwrap_or(Self::NotLinkLocal)
    }

    /// Makes this the result of [`Self::for_endpoints`] for the life of the process. Only the first call has an effect.
    pub fn set_for_endpoints(self) {
        ENDPOINT_RULE.get_or_init(|| self);
    }

    /// Returns whether `address` may be called.
    #[must_use]
    pub fn allows(&self, address: IpAddr) -> bool {
        match self {
            Self::Any => true,
            Self::NotLinkLocal => !is_link_local(address),
            Self::Public(networks) => networks.allows(address),
        }
    }

    /// Keeps the addresses that may be called.
    ///
    /// # Errors
    /// Fails if it removes all of them.
    pub fn filter(
        &self,
        mut addresses: Vec<SocketAddr>,
    ) -> Result<Vec<SocketAddr>, ForbiddenAddress> {
        let first = addresses.first().map(SocketAddr::ip);
        addresses.retain(|address| self.allows(address.ip()));
        match first {
            Some(first) if addresses.is_empty() => Err(ForbiddenAddress(first)),
            _ => Ok(addresses),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rejects_link_local_addresses_in_every_form() {
        for (address, is_rejected) in [
            ("169.254.169.254:80", true),
            ("[::ffff:169.254.169.254]:80", true),
            ("[::169.254.169.254]:80", true),
            ("[fe80::1]:80", true),
            ("[fd00:ec2::254]:80", true),
            ("127.0.0.1:80", false),
            ("10.0.0.1:80", false),
            ("[2001:db8::1]:80", false),
        ] {
            let address: SocketAddr = address.parse().unwrap();
            let left = AddressRule::NotLinkLocal.filter(vec![address]);
            assert_eq!(left.is_err(), is_rejected, "{address}");
            assert_eq!(AddressRule::Any.filter(vec![address]).unwrap(), [address]);
        }
    }

    #[test]
    fn a_name_with_mixed_addresses_keeps_the_others() {
        let addresses = ["169.254.1.1:80", "192.0.2.1:80"].map(|text| text.parse().unwrap());
        let left = AddressRule::NotLinkLocal
            .filter(addresses.to_vec())
            .unwrap();
        assert_eq!(left, [addresses[1]]);
    }
}
