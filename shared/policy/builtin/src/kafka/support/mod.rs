//! Shared by the policies of native Kafka APIs: per-connection names, and records as expression
//! scopes.

mod conditional;
mod message;
mod name;
mod record_step;
#[cfg(test)]
mod tests;
mod text;

pub(crate) use conditional::Conditional;
pub(crate) use message::Message;
pub(crate) use name::{NamePattern, TOPIC_FORM, is_topic};
pub(crate) use record_step::{RecordStep, record_policy};
pub(crate) use text::ConnectionText;
