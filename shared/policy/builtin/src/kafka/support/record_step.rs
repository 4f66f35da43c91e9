//! Adapter for steps that process every record.

use std::fmt;
use std::sync::Arc;

use bytes::Bytes;
use tidegate_expression::Condition;
use tidegate_policy::{
    BindError, BoxFuture, Compiled, KafkaConnection, KafkaPolicy, KafkaRecord, KafkaRecords,
    KafkaStep, KafkaVerdict, Services,
};

use crate::kafka::schemas;

/// A record step that is shared by all connections.
pub(crate) trait RecordStep: fmt::Debug + Send + Sync + 'static {
    /// Processes one record of a connection.
    fn apply(&self, record: &mut KafkaRecord, connection: &KafkaConnection) -> KafkaVerdict;

    /// See [`KafkaPolicy::reserved_headers`].
    fn reserved_headers(&self, _condition: &Condition) -> Vec<Bytes> {
        Vec::new()
    }
}

/// Wraps a record step as a compiled policy.
pub(crate) fn record_policy(step: impl RecordStep) -> Compiled {
    Compiled::kafka(Shared(Arc::new(step)))
}

#[derive(Debug)]
struct Shared(Arc<dyn RecordStep>);

impl KafkaPolicy for Shared {
    fn bind(&self, connection: &Arc<KafkaConnection>) -> Result<Vec<KafkaStep>, BindError> {
        let bound = Bound {
            step: Arc::clone(&self.0),
            connection: Arc::clone(connection),
        };
        Ok(vec![KafkaStep::Records(Arc::new(bound))])
    }

    fn reserved_headers(&self, condition: &Condition) -> Vec<Bytes> {
        self.0.reserved_headers(condition)
    }
}

#[derive(Debug)]
struct Bound {
    step: Arc<dyn RecordStep>,
    connection: Arc<KafkaConnection>,
}

impl KafkaRecords for Bound {
    fn apply(&self, record: &mut KafkaRecord) -> KafkaVerdict {
        self.step.apply(record, &self.connection)
    }

    fn prepare<'a>(&'a self, services: &'a Services) -> BoxFuture<'a, ()> {
        Box::pin(schemas::prepare(&self.connection, services))
    }
}
