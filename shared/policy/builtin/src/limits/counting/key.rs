//! The key of a counter.
//!
//! Without an own key, all steps of one policy with the same limit and period that a plan and a subscription meet share
//! one counter, in whichever flow they stand.

use std::borrow::Cow;
use std::net::Ipv6Addr;

use aws_lc_rs::digest;
use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;
use tidegate_expression::{Needs, Template};
use tidegate_policy::{ConfigError, Exchange};

use super::counter::Words;

/// Longest own key that is kept as it is, in bytes.
const OWN_BYTES_MAX: usize = 1024;

/// What is kept of a longer one beside its hash: enough to know it again.
const OWN_BYTES_SHOWN: usize = 64;

/// How the key of a counter is made.
#[derive(Debug)]
pub(crate) struct CounterKey {
    own: Option<Template>,
    is_alone: bool,
    suffix: Box<str>,
}

impl CounterKey {
    /// Compiles the key; with `is_alone` the own key stands without plan and subscription. `suffix` tells apart what must
    /// not share a counter.
    pub(crate) fn compile(
        words: &Words,
        own: Option<&str>,
        is_alone: bool,
        suffix: String,
    ) -> Result<Self, ConfigError> {
        let own = own
            .filter(|own| !own.trim().is_empty())
            .map(|own| ConfigError::template(words.place("key"), own))
            .transpose()?;
        Ok(Self {
            own,
            is_alone,
            suffix: suffix.into(),
        })
    }

    pub(super) fn needs(&self) -> Needs {
        self.own.as_ref().map_or(Needs::NONE, Template::needs)
    }

    /// Makes the key of this request, seldom with more than one allocation besides what an expression needs.
    pub(crate) fn text(&self, exchange: &Exchange) -> Result<String, String> {
        let own = match &self.own {
            None => None,
            Some(template) => template
                .evaluate_text(exchange)
                .map_err(|error| format!("key: {error}"))?,
        };
        let client = exchange.attributes.get("oauth.client_id");
        let plan = match &exchange.plan {
            Some(plan) => plan.id.as_str(),
            None => client
                .and_then(|client| client.as_text())
                .unwrap_or(&exchange.api.id),
        };
        let subscription = exchange.subscription.as_ref();
        let subscription = subscription.map_or("", |subscription| subscription.id.as_str());
        let own = OwnKey {
            text: own.as_deref().unwrap_or_default(),
            is_alone: self.is_alone,
        };
        Ok(own.within(plan, subscription, &self.suffix))
    }
}

/// What a step counts apart, as an expression gave it; empty if it gave nothing.
#[derive(Clone, Copy, Debug)]
pub(crate) struct OwnKey<'a> {
    pub(crate) text: &'a str,
    /// Whether it stands without plan and subscription.
    pub(crate) is_alone: bool,
}

impl OwnKey<'_> {
    /// The whole key: `plan/subscription:own` and the suffix, or `key=own` and the suffix. So no client can name the counter
    /// of a subscription by an own key that it chooses.
    pub(crate) fn within(self, plan: &str, subscription: &str, suffix: &str) -> String {
        let own = bounded(self.text);
        let subscription = subscriber(subscription);
        let length = plan.len() + subscription.len() + own.len() + suffix.len() + "key=".len();
        let mut key = String::with_capacity(length);
        if self.is_alone && !own.is_empty() {
            key.push_str("key=");
        } else {
            key.push_str(plan);
            if !subscription.is_empty() {
                key.push('/');
                key.push_str(&subscription);
            }
            if !own.is_empty() {
                key.push(':');
            }
        }
        key.push_str(&own);
        key.push_str(suffix);
        key
    }
}

/// A key of bounded length: a hash stands for what is too long.
fn bounded(own: &str) -> Cow<'_, str> {
    if own.len() <= OWN_BYTES_MAX {
        return Cow::Borrowed(own);
    }
    let start = &own[..own.floor_char_boundary(OWN_BYTES_SHOWN)];
    let hash = digest::digest(&digest::SHA256, own.as_bytes());
    Cow::Owned(format!("{start}…{}", URL_SAFE_NO_PAD.encode(hash)))
}

/// The subscription of a plan without keys is an address. Of an IPv6 address its network counts: a host has as many others in
/// there as it likes.
fn subscriber(subscription: &str) -> Cow<'_, str> {
    if !subscription.contains(':') {
        return Cow::Borrowed(subscription);
    }
    match subscription.parse::<Ipv6Addr>() {
        Ok(address) if address.to_ipv4_mapped().is_none() => {
            let network = Ipv6Addr::from_bits(address.to_bits() & !u128::from(u64::MAX));
            Cow::Owned(format!("{network}/64"))
        }
        _ => Cow::Borrowed(subscription),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn key(subscription: &str, text: &str) -> String {
        let own = OwnKey {
            text,
            is_alone: false,
        };
        own.within("free", subscription, ":rl")
    }

    #[test]
    fn a_host_has_one_counter_whichever_of_its_addresses_it_uses() {
        for (subscription, expected) in [
            ("192.0.2.7", "free/192.0.2.7:rl"),
            ("2001:db8:1:2::7", "free/2001:db8:1:2::/64:rl"),
            ("2001:db8:1:2:ffff::1", "free/2001:db8:1:2::/64:rl"),
            ("::ffff:192.0.2.7", "free/::ffff:192.0.2.7:rl"),
            ("urn:client:7", "free/urn:client:7:rl"),
        ] {
            assert_eq!(key(subscription, ""), expected);
        }
    }

    #[test]
    fn keys_of_any_length_are_told_apart_and_kept_short() {
        let long = "ä".repeat(500_000);
        let keys = [long.clone(), format!("{long}1"), format!("{long}2")];
        let mut keys: Vec<String> = keys.iter().map(|own| key("s", own)).collect();
        assert!(keys.iter().all(|key| key.len() < 200), "{keys:?}");
        keys.dedup();
        assert_eq!(keys.len(), 3);
        assert_eq!(key("s", &long[..1024]).len(), "free/s::rl".len() + 1024);
    }

    #[test]
    fn no_own_key_names_the_counter_of_a_subscription() {
        let alone = |text| {
            let own = OwnKey {
                text,
                is_alone: true,
            };
            own.within("free", "s", ":rl")
        };
        assert_eq!(key("s", ""), "free/s:rl");
        assert_eq!(alone("free/s"), "key=free/s:rl");
        assert_eq!(alone(""), "free/s:rl");
    }
}
