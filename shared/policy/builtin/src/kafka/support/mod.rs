//! What policies of native Kafka APIs share: names that each connection has its own of, and records as expressions see them.

mod message;
mod name;
mod record_step;
#[cfg(test)]
mod tests;
mod text;

pub(crate) use message::Message;
pub(crate) use name::{NamePattern, TOPIC_FORM, is_topic};
pub(crate) use record_step::{RecordStep, seeing_records};
pub(crate) use text::ConnectionText;
