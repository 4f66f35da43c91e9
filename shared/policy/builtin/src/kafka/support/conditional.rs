//! The `messageCondition` and `onExpressionError` of a Kafka step.

use std::sync::Arc;

use bytes::Bytes;
use tidegate_expression::{Condition, Lookup, Scope, Segment, TimeAndRandom};
use tidegate_policy::{
    BindError, BoxFuture, KafkaBatch, KafkaCipher, KafkaConnection, KafkaPolicy, KafkaProducing,
    KafkaRecord, KafkaRecords, KafkaStep, KafkaVerdict, Services,
};

use super::{Decision, RecordCondition};
use crate::kafka::schemas;

/// A policy that is skipped where a condition is false, or that rejects the records that it cannot read.
#[derive(Debug)]
pub(crate) struct Conditional {
    pub(crate) policy: Arc<dyn KafkaPolicy>,
    pub(crate) condition: Option<RecordCondition>,
    pub(crate) rejects_unreadable: bool,
}

/// A condition that fails applies its step.
fn applies(condition: Option<&RecordCondition>, scope: &WithoutRecord<'_>) -> bool {
    condition.is_none_or(|own| own.condition.evaluate(scope).unwrap_or(true))
}

impl Conditional {
    fn bound<S>(&self, step: S, connection: &Arc<KafkaConnection>) -> Bound<S> {
        let condition = self.condition.as_ref();
        let reserved = condition.map(|own| self.policy.reserved_headers(&own.condition));
        Bound {
            step,
            reserved_headers: reserved.unwrap_or_default(),
            condition: self.condition.clone(),
            rejects_unreadable: self.rejects_unreadable,
            connection: Arc::clone(connection),
        }
    }
}

impl KafkaPolicy for Conditional {
    fn bind(&self, connection: &Arc<KafkaConnection>) -> Result<Vec<KafkaStep>, BindError> {
        let (mut bound, mut records) = (Vec::new(), Vec::new());
        for step in self.policy.bind(connection)? {
            match step {
                KafkaStep::Records(step) => records.push(step),
                KafkaStep::Producing(step) => {
                    bound.push(KafkaStep::Producing(Arc::new(self.bound(step, connection))))
                }
                KafkaStep::Rate(_)
                | KafkaStep::Names(_)
                | KafkaStep::Topics(_)
                | KafkaStep::Reject(_) => {
                    let scope = WithoutRecord {
                        topic: None,
                        connection,
                    };
                    bound.extend(applies(self.condition.as_ref(), &scope).then_some(step));
                }
            }
        }
        // The steps of a group share one evaluation, because the first may change what the condition reads.
        if !records.is_empty() {
            bound.push(KafkaStep::Records(Arc::new(
                self.bound(records, connection),
            )));
        }
        Ok(bound)
    }

    fn reserved_headers(&self, condition: &Condition) -> Vec<Bytes> {
        self.policy.reserved_headers(condition)
    }
}

#[derive(Debug)]
struct Bound<S> {
    step: S,
    /// What is removed from a record for which the condition is false.
    reserved_headers: Vec<Bytes>,
    condition: Option<RecordCondition>,
    rejects_unreadable: bool,
    connection: Arc<KafkaConnection>,
}

impl Bound<Vec<Arc<dyn KafkaRecords>>> {
    fn run(&self, record: &mut KafkaRecord) -> KafkaVerdict {
        let condition = self.condition.as_ref();
        let of_group = record.is_condition_unknown;
        match condition.map(|condition| condition.decide(record, &self.connection)) {
            Some(Decision::Known(false)) => {
                return record.remove_received_headers(&self.reserved_headers);
            }
            Some(Decision::Blocked) => return KafkaVerdict::Undecided,
            // A malformed record must not avoid a validation or a filter.
            Some(Decision::Unknown(_)) => record.is_condition_unknown = true,
            Some(Decision::Known(true)) | None => {}
        }
        let verdict = self.run_steps(record);
        record.is_condition_unknown = of_group;
        verdict
    }

    fn run_steps(&self, record: &mut KafkaRecord) -> KafkaVerdict {
        let mut verdict = KafkaVerdict::Keep;
        for step in &self.step {
            match step.apply(record) {
                KafkaVerdict::Keep => {}
                KafkaVerdict::Change => verdict = KafkaVerdict::Change,
                last => return last,
            }
        }
        verdict
    }
}

impl KafkaRecords for Bound<Vec<Arc<dyn KafkaRecords>>> {
    fn is_encryption(&self) -> bool {
        self.step.iter().any(|step| step.is_encryption())
    }

    fn apply(&self, record: &mut KafkaRecord) -> KafkaVerdict {
        if !self.rejects_unreadable {
            return self.run(record);
        }
        // Only this step's own mark rejects the record.
        let earlier = record.unreadable.take();
        let verdict = self.run(record);
        let Some(unreadable) = &record.unreadable else {
            record.unreadable = earlier;
            return verdict;
        };
        match verdict {
            KafkaVerdict::Undecided | KafkaVerdict::Reject(_) => verdict,
            KafkaVerdict::Keep | KafkaVerdict::Change | KafkaVerdict::Drop => {
                KafkaVerdict::Reject(format!(
                    "{} cannot read a record: {}",
                    unreadable.policy, unreadable.detail
                ))
            }
        }
    }

    fn cipher<'r>(&self, record: &'r KafkaRecord) -> Option<&'r dyn KafkaCipher> {
        match (&self.condition, self.step.as_slice()) {
            (None, [step]) => step.cipher(record),
            _ => None,
        }
    }

    fn prepare<'a>(&'a self, services: &'a Services) -> BoxFuture<'a, ()> {
        Box::pin(async move {
            if self.condition.is_some() {
                schemas::prepare(&self.connection, services).await;
            }
            for step in &self.step {
                step.prepare(services).await;
            }
        })
    }
}

impl KafkaProducing for Bound<Arc<dyn KafkaProducing>> {
    fn check(&self, batch: &KafkaBatch<'_>) -> Result<(), String> {
        let scope = WithoutRecord {
            topic: Some(batch.topic),
            connection: &self.connection,
        };
        if applies(self.condition.as_ref(), &scope) {
            self.step.check(batch)
        } else {
            Ok(())
        }
    }

    fn reads_headers(&self, topic: &str) -> bool {
        let scope = WithoutRecord {
            topic: Some(topic),
            connection: &self.connection,
        };
        self.step.reads_headers(topic) && applies(self.condition.as_ref(), &scope)
    }

    fn check_headers(&self, topic: &str, names: &[Bytes]) -> Result<(), String> {
        self.step.check_headers(topic, names)
    }
}

/// The scope of a step that decompresses no records. Reading anything of `#message` but a known topic fails.
struct WithoutRecord<'a> {
    topic: Option<&'a str>,
    connection: &'a KafkaConnection,
}

impl Scope for WithoutRecord<'_> {
    fn lookup(&self, variable: &str, path: &[Segment]) -> Lookup {
        if variable != "message" {
            return self.connection.lookup(variable, path);
        }
        let key = |at: usize| path.get(at).and_then(Segment::as_key);
        match (self.topic, key(0), key(1)) {
            (Some(topic), Some("topic"), _) => Lookup::found(topic, 1),
            (Some(topic), Some("metadata"), Some("topic")) => Lookup::found(topic, 2),
            _ => Lookup::NoProperty(0),
        }
    }

    fn time_and_random(&self) -> &dyn TimeAndRandom {
        self.connection.time_and_random()
    }
}
