//! Gives a bound step the name that it has in its flow.

use std::sync::Arc;

use bytes::Bytes;

use super::producing::{KafkaBatch, KafkaProducing};
use super::records::{KafkaCipher, KafkaRecord, KafkaRecords, KafkaVerdict};
use crate::{future::BoxFuture, services::Services};

#[derive(Debug)]
pub(super) struct Named<S: ?Sized> {
    name: Arc<str>,
    step: Arc<S>,
}

impl<S: ?Sized> Named<S> {
    /// `inner` is the name that the step already has in a shared policy group, or empty.
    pub(super) fn new(name: &Arc<str>, inner: &str, step: &Arc<S>) -> Self {
        let name = match inner {
            "" => Arc::clone(name),
            inner => format!("{name}: {inner}").into(),
        };
        Self {
            name,
            step: Arc::clone(step),
        }
    }
}

impl KafkaRecords for Named<dyn KafkaRecords> {
    fn name(&self) -> &str {
        &self.name
    }

    fn is_encryption(&self) -> bool {
        self.step.is_encryption()
    }

    fn apply(&self, record: &mut KafkaRecord) -> KafkaVerdict {
        self.step.apply(record)
    }

    fn cipher<'r>(&self, record: &'r KafkaRecord) -> Option<&'r dyn KafkaCipher> {
        self.step.cipher(record)
    }

    fn prepare<'a>(&'a self, services: &'a Services) -> BoxFuture<'a, ()> {
        self.step.prepare(services)
    }
}

impl KafkaProducing for Named<dyn KafkaProducing> {
    fn name(&self) -> &str {
        &self.name
    }

    fn check(&self, batch: &KafkaBatch<'_>) -> Result<(), String> {
        self.step.check(batch)
    }

    fn reads_headers(&self, topic: &str) -> bool {
        self.step.reads_headers(topic)
    }

    fn check_headers(&self, topic: &str, names: &[Bytes]) -> Result<(), String> {
        self.step.check_headers(topic, names)
    }
}
