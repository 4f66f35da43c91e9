//! What the senders of webhooks share: signatures by Standard Webhooks 1.0.0, and the sealing of credentials.

mod sealed;
mod signature;

pub use self::{
    sealed::Credential,
    signature::{ID, InvalidSecret, SIGNATURE, SigningSecret, TIMESTAMP, sign},
};
