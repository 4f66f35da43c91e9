//! Why an expression has no reliable result for a record.

use tidegate_policy::{KafkaRecord, KafkaUnreadableCause};

use crate::kafka::schemas::DecodeError;

/// Its text quotes no key, value or header, so it can be logged.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ReadError {
    #[error("{0}")]
    Expression(String),
    #[error("an expression is null")]
    Null,
    #[error(
        "a conversion would corrupt bytes that are not UTF-8; use `bytes`, as in `#message.key.bytes`"
    )]
    NotText,
    #[error("a number of 2^63 or more would lose digits")]
    Rounded,
    #[error("the {0} is not JSON")]
    NotJson(&'static str),
    #[error("a tombstone has no JSON")]
    Tombstone,
    #[error(transparent)]
    Schema(DecodeError),
}

impl ReadError {
    /// Returns whether the step must wait for a schema.
    pub(crate) fn is_pending(&self) -> bool {
        matches!(self, Self::Schema(DecodeError::Pending(_)))
    }

    /// Returns whether there is a result, but one that differs from the record's data.
    pub(crate) fn is_inexact(&self) -> bool {
        matches!(self, Self::NotText | Self::Rounded)
    }

    /// Marks the record as unreadable by the expression in `field`.
    pub(crate) fn mark(&self, record: &mut KafkaRecord, policy: &'static str, field: &str) {
        let cause = match self {
            Self::Expression(_) | Self::Null | Self::Rounded => KafkaUnreadableCause::Expression,
            Self::NotText => KafkaUnreadableCause::NotText,
            Self::NotJson(_) => KafkaUnreadableCause::NotJson,
            Self::Tombstone => KafkaUnreadableCause::Tombstone,
            Self::Schema(_) => KafkaUnreadableCause::Schema,
        };
        if self.is_pending() {
            // The reason for the wait matters more than an earlier mark.
            record.unreadable = None;
        }
        record.mark_unreadable(policy, cause, format!("{field}: {self}"));
    }
}
