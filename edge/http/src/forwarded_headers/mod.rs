//! Forwarded headers: which ones an edge trusts from the proxies in front of it, and which ones it
//! sends to endpoints. Sources: RFC 7239, RFC 9110 §7.6.3, Gravitee APIM 4.6.

mod assertions;
mod client;
mod console_cookies;
mod fields;
mod lookalikes;
mod settings;
#[cfg(test)]
mod tests;
mod trailers;

pub use self::{
    fields::ForwardedField,
    settings::{EndpointIds, Forwarding},
};
pub(crate) use self::{lookalikes::remove_shadowing, settings::Origin, trailers::filter_trailers};
pub(crate) use fields::Hop;
