//! Applies the rule for endpoints to the Redis servers that a definition names.

use std::net::SocketAddr;

use redis::{RedisError, RedisFuture, io::AsyncDNSResolver};
use tidegate_net::AddressRule;
use tokio::net::lookup_host;

/// Resolves a host to the addresses that the rule allows.
pub(crate) struct AllowedAddresses(pub(crate) AddressRule);

impl AllowedAddresses {
    /// Fails if a sentinel has any forbidden address, because the library connects to sentinels without this resolver.
    /// A name that does not resolve is left to the library, which tries the next sentinel.
    pub(crate) async fn check_sentinels(
        &self,
        sentinels: &[(String, u16)],
    ) -> Result<(), RedisError> {
        for (host, port) in sentinels {
            let found = lookup_host((host.as_str(), *port)).await;
            for address in found.into_iter().flatten() {
                self.filter(vec![address])?;
            }
        }
        Ok(())
    }

    fn filter(&self, addresses: Vec<SocketAddr>) -> Result<Vec<SocketAddr>, RedisError> {
        Ok(self.0.filter(addresses).map_err(std::io::Error::from)?)
    }
}

impl AsyncDNSResolver for AllowedAddresses {
    fn resolve<'a, 'b: 'a>(
        &'a self,
        host: &'b str,
        port: u16,
    ) -> RedisFuture<'a, Box<dyn Iterator<Item = SocketAddr> + Send + 'a>> {
        Box::pin(async move {
            let found = lookup_host((host, port)).await?.collect();
            let allowed: Box<dyn Iterator<Item = SocketAddr> + Send + 'a> =
                Box::new(self.filter(found)?.into_iter());
            Ok(allowed)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn servers_and_sentinels_have_only_allowed_addresses() {
        let addresses = AllowedAddresses(AddressRule::NotLinkLocal);
        for (host, is_allowed) in [("127.0.0.1", true), ("fe80::1", false)] {
            assert_eq!(
                addresses.resolve(host, 6379).await.is_ok(),
                is_allowed,
                "{host}"
            );
            let sentinels = [("::1".to_owned(), 26_379), (host.to_owned(), 26_379)];
            let checked = addresses.check_sentinels(&sentinels).await;
            assert_eq!(checked.is_ok(), is_allowed, "{host}");
        }
    }
}
