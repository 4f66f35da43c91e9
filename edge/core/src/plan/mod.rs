//! The security chain: which plan a request falls under, and under which subscription.
//! Source: Gravitee APIM 4.6.

mod api_key;
mod chain;
mod compiled;
mod error_keys;
mod key_place;
mod subscriptions;
#[cfg(test)]
mod tests;

pub use self::{
    api_key::{API_KEY_BYTES_MAX, ApiKeyHasher, KeyHash, parse_key_hash},
    chain::{SecurityChain, anonymous_subscription},
    compiled::{CompiledPlan, Security},
    error_keys::{API_KEY_INVALID, PLAN_RESOLUTION_FAILURE, PLAN_UNRESOLVABLE},
    key_place::KeyPlace,
    subscriptions::{
        ApiSubscriptions, BySubscribedApi, SubscriptionEntry, SubscriptionRefusal, by_api,
        pinned_certificates,
    },
};
