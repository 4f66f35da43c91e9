//! Policy interface for Kafka connections: name mapping, permissions, records and rate limits.
//!
//! A connection lives for days and carries thousands of requests a second, so each step is bound
//! once per connection, after the client is identified. Expressions are evaluated at that point,
//! and their values apply only to that connection: two clients of one API never see each other's
//! names. Only record steps evaluate expressions per record.

mod connection;
mod decoded;
mod named;
mod names;
mod policy;
mod producing;
mod rate;
mod records;
#[cfg(test)]
mod tests;
mod topics;

pub use connection::{KafkaClient, KafkaConnection};
pub use decoded::{KafkaDecoded, KafkaDecoding};
pub use names::{KafkaNames, KafkaOperation, KafkaResource};
pub use policy::{BindError, KafkaPolicy, KafkaStep};
pub use producing::{KafkaBatch, KafkaProducing};
pub use rate::{KafkaMeasure, KafkaRate};
pub use records::{
    KafkaCipher, KafkaHeader, KafkaRecord, KafkaRecords, KafkaUnreadable, KafkaUnreadableCause,
    KafkaVerdict,
};
pub use topics::{
    KafkaTopicAction, KafkaTopicChange, KafkaTopicRules, KafkaTopicSetting, KafkaTopicValue,
};
