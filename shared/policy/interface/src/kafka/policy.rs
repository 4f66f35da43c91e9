//! The interface of Kafka policies.

use std::fmt;
use std::sync::Arc;

use bytes::Bytes;
use tidegate_expression::Condition;

use super::connection::KafkaConnection;
use super::named::Named;
use super::names::KafkaNames;
use super::producing::KafkaProducing;
use super::rate::KafkaRate;
use super::records::KafkaRecords;
use super::topics::KafkaTopicRules;

/// A policy of native Kafka APIs, ready to run.
pub trait KafkaPolicy: fmt::Debug + Send + Sync {
    /// Binds the step to a connection; returns no steps if it does not apply. Expressions about the
    /// client, plan and subscription are evaluated against `connection`, which record steps retain.
    ///
    /// # Errors
    /// Fails if an expression has no usable value. The connection is then rejected rather than
    /// served without the step.
    fn bind(&self, connection: &Arc<KafkaConnection>) -> Result<Vec<KafkaStep>, BindError>;

    /// Returns the names of the headers that a producer may not supply although `condition` has skipped the step.
    fn reserved_headers(&self, _condition: &Condition) -> Vec<Bytes> {
        Vec::new()
    }
}

/// A step that cannot be applied to a connection.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{field}: found {found}, expected {expected}")]
pub struct BindError {
    /// The configuration field.
    pub field: String,
    /// The evaluated value.
    pub found: String,
    /// The expected value.
    pub expected: String,
}

impl BindError {
    /// Creates an error for `field`.
    #[must_use]
    pub fn new(
        field: impl Into<String>,
        found: impl Into<String>,
        expected: impl Into<String>,
    ) -> Self {
        Self {
            field: field.into(),
            found: found.into(),
            expected: expected.into(),
        }
    }
}

/// The behaviour of a step on one connection.
#[derive(Clone, Debug)]
pub enum KafkaStep {
    /// Maps names and checks permissions (`interact`).
    Names(Arc<dyn KafkaNames>),
    /// Sees every record (`publish`, `subscribe`).
    Records(Arc<dyn KafkaRecords>),
    /// Limits a rate (all phases).
    Rate(KafkaRate),
    /// Checks how a client produces (`publish`).
    Producing(Arc<dyn KafkaProducing>),
    /// Checks how a client creates and changes topics (`interact`).
    Topics(Arc<dyn KafkaTopicRules>),
    /// Closes the connection with this reason (`connect`). The reason is only logged, because Kafka
    /// cannot send it to the client.
    Reject(String),
}

impl KafkaStep {
    pub(crate) fn named(self, name: &Arc<str>) -> Self {
        match self {
            Self::Records(step) => Self::Records(Arc::new(Named::new(name, step.name(), &step))),
            Self::Producing(step) => {
                Self::Producing(Arc::new(Named::new(name, step.name(), &step)))
            }
            other => other,
        }
    }
}
