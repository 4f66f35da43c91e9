//! What policies decide about a Kafka connection: names, rights, records, rates.
//!
//! A connection lives for days and carries thousands of requests a second, so a step is asked once per connection, when it
//! is known who the client is. Expressions are evaluated then, and what they gave holds for that connection alone: two
//! clients of one API never see each other's names. Only what looks at records evaluates expressions for each of them.

mod connection;
mod names;
mod policy;
mod producing;
mod rate;
mod records;
#[cfg(test)]
mod tests;

pub use connection::{KafkaClient, KafkaConnection};
pub use names::{KafkaNames, KafkaOperation, KafkaResource};
pub use policy::{KafkaPolicy, KafkaStep, Unbound};
pub use producing::{KafkaBatch, KafkaProducing};
pub use rate::{KafkaMeasure, KafkaRate};
pub use records::{KafkaHeader, KafkaRecord, KafkaRecords, KafkaVerdict};
