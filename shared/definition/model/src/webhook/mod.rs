//! The subscriber's side of a webhook. The publisher's is [`WebhookOptions`](crate::api::WebhookOptions).

mod consumer;
mod http_url;
mod masking;
mod object;
mod retry;
#[cfg(test)]
mod tests;

pub(crate) use http_url::read_url;
pub use {
    consumer::{CallbackAuth, ClientCredentials, ConsumerConfiguration, DeliveryRate},
    masking::{MASK, masked, unmasked},
    object::{Lease, SealedSecret, WebhookObject},
    retry::RetryPolicy,
};

/// The error key of a message whose encryption is invalid. The cause of a webhook that fails at one starts with it.
pub const ENCRYPTION_INVALID_MESSAGE: &str = "ENCRYPTION_INVALID_MESSAGE";
