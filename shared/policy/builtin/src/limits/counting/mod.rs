//! What `rate-limit`, `quota`, `spike-arrest` and `policy-graphql-ratelimit` share: the key of a counter, the limit and
//! the period, how edges share it, and what clients are told.

mod config;
mod counter;
mod headers;
mod key;
mod limit;
mod notices;
mod number;
mod period;
mod sharing;
#[cfg(test)]
mod tests;

pub(crate) use config::{ErrorStrategy, OnUnreachable, SharingMode, WindowConfig};
pub(crate) use counter::{Allowance, Counting, WeightedRequest, Words};
pub(crate) use headers::LimitHeaders;
pub(crate) use key::OwnKey;
pub(crate) use limit::WindowLimit;
pub(crate) use notices::exact_but_open;
pub(crate) use number::Number;
pub(crate) use period::PeriodUnit;
pub(crate) use sharing::{Sharing, SharingConfig};
