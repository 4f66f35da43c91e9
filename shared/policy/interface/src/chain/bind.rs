//! Binds a chain to a Kafka connection.

use std::sync::Arc;

use bytes::Bytes;
use tidegate_expression::Condition;

use super::{Chain, CompiledStep};
use crate::{
    kafka::{BindError, KafkaConnection, KafkaRecord, KafkaRecords, KafkaStep, KafkaVerdict},
    kind::CompiledPolicy,
};

impl Chain {
    /// Binds the steps to a connection, in order. One whose condition is false only removes its reserved headers.
    ///
    /// # Errors
    /// Fails if a step cannot be bound or its condition cannot be evaluated. A connection is never
    /// served without a step that it may need, such as an ACL.
    pub fn bind(&self, connection: &Arc<KafkaConnection>) -> Result<Vec<KafkaStep>, BindError> {
        let mut bound = Vec::new();
        for step in self.steps() {
            let steps = step.bind(connection).map_err(|error| BindError {
                field: format!("{}: {}", step.name, error.field),
                found: connection.api.masked(error.found),
                ..error
            })?;
            bound.extend(steps.into_iter().map(|one| one.named(&step.name)));
        }
        Ok(bound)
    }

    /// Returns the [reserved headers](crate::KafkaPolicy::reserved_headers) of all steps.
    #[must_use]
    pub fn reserved_headers(&self, condition: &Condition) -> Vec<Bytes> {
        let steps = self.steps().iter();
        steps
            .flat_map(|step| step.reserved_headers(condition))
            .collect()
    }
}

/// Takes the place of a skipped step, and removes the producer's headers with these names.
#[derive(Debug)]
struct ReservedHeaders(Vec<Bytes>);

impl KafkaRecords for ReservedHeaders {
    fn apply(&self, record: &mut KafkaRecord) -> KafkaVerdict {
        record.remove_received_headers(&self.0)
    }
}

impl CompiledStep {
    fn reserved_headers(&self, condition: &Condition) -> Vec<Bytes> {
        match &self.policy {
            CompiledPolicy::Kafka(policy) => policy.reserved_headers(condition),
            CompiledPolicy::Inline(_) | CompiledPolicy::Async(_) => Vec::new(),
        }
    }

    fn bind(&self, connection: &Arc<KafkaConnection>) -> Result<Vec<KafkaStep>, BindError> {
        if let Some(condition) = &self.condition {
            let is_met = condition
                .evaluate(&**connection)
                .map_err(|error| BindError::new("condition", error.to_string(), "true or false"))?;
            if !is_met {
                let reserved = self.reserved_headers(condition);
                if reserved.is_empty() {
                    return Ok(Vec::new());
                }
                return Ok(vec![KafkaStep::Records(Arc::new(ReservedHeaders(
                    reserved,
                )))]);
            }
        }
        match &self.policy {
            CompiledPolicy::Kafka(policy) => policy.bind(connection),
            CompiledPolicy::Inline(_) | CompiledPolicy::Async(_) => Err(BindError::new(
                "policy",
                "one for HTTP",
                "a policy for native Kafka APIs",
            )),
        }
    }
}
