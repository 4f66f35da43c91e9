//! All steps that decide on names and rights, as one.

use std::{borrow::Cow, sync::Arc};

use tidegate_kafka_codec::TEXT_BYTES_MAX;
use tidegate_policy::{KafkaNames, KafkaOperation, KafkaResource};

/// Topics in which brokers keep what they know: the groups, offsets, transactions and records of everybody.
const INTERNAL: &[&str] = &[
    "__consumer_offsets",
    "__transaction_state",
    "__share_group_state",
    "__cluster_metadata",
];

/// What changes brokers for everybody, though it looks like changing a topic.
const MANAGE: (KafkaResource, Option<KafkaOperation>) =
    (KafkaResource::Cluster, Some(KafkaOperation::AlterConfigs));

/// What one client calls things, and what it may do to them.
#[derive(Debug)]
pub(crate) struct Names {
    steps: Vec<Arc<dyn KafkaNames>>,
    renames: bool,
}

impl Names {
    pub(crate) fn new(steps: Vec<Arc<dyn KafkaNames>>) -> Self {
        Self {
            renames: steps.iter().any(|step| step.renames()),
            steps,
        }
    }

    /// Whether there is anything to decide.
    pub(crate) fn decide(&self) -> bool {
        !self.steps.is_empty()
    }

    /// Whether the client may call things differently from the broker.
    pub(crate) fn rename(&self) -> bool {
        self.renames
    }

    /// What the broker calls what the client calls `name`; `None` if the client may not do this to it, or cannot reach it.
    pub(crate) fn inward<'a>(
        &self,
        resource: KafkaResource,
        name: &'a str,
        operation: Option<KafkaOperation>,
    ) -> Option<Cow<'a, str>> {
        let action = (resource, operation);
        if action == MANAGE && !self.manage(KafkaOperation::AlterConfigs) {
            return None;
        }
        let mut current = Cow::Borrowed(name);
        for step in &self.steps {
            let is_allowed = |operation| allows(&**step, resource, &current, operation);
            if !operation.is_none_or(is_allowed) {
                return None;
            }
            if resource == KafkaResource::Cluster {
                continue;
            }
            let next = step.inward(resource, &current)?;
            let changed = (next != current).then(|| next.into_owned());
            current = changed.map_or(current, Cow::Owned);
        }
        let is_known = self.has(resource, &current) && current.len() <= TEXT_BYTES_MAX;
        is_known.then_some(current)
    }

    /// What the client calls what the broker calls `name`; `None` if it does not know of it, or may not do this to it.
    pub(crate) fn outward<'a>(
        &self,
        resource: KafkaResource,
        name: &'a str,
        operation: Option<KafkaOperation>,
    ) -> Option<Cow<'a, str>> {
        if !self.has(resource, name) {
            return None;
        }
        let mut current = Cow::Borrowed(name);
        for step in self.steps.iter().rev() {
            if resource != KafkaResource::Cluster {
                let next = step.outward(resource, &current)?;
                let changed = (next != current).then(|| next.into_owned());
                current = changed.map_or(current, Cow::Owned);
            }
            let is_allowed = |operation| allows(&**step, resource, &current, operation);
            if !operation.is_none_or(is_allowed) {
                return None;
            }
        }
        Some(current)
    }

    /// Whether the client may do this to the cluster as a whole: no step objects, and one gives it the right.
    pub(crate) fn manage(&self, operation: KafkaOperation) -> bool {
        let steps = self.steps.iter();
        let mut objecting =
            steps.filter(|step| !step.allows(KafkaResource::Cluster, "", operation));
        objecting.next().is_none() && self.steps.iter().any(|step| step.grants(operation))
    }

    /// Whether the client may have a producer id without a transaction: it needs a topic to write to, or an explicit right.
    pub(crate) fn allow_producer_id(&self) -> bool {
        self.steps.iter().all(|step| {
            step.allows_some(KafkaResource::Topic, KafkaOperation::Write)
                || step.allows(KafkaResource::Cluster, "", KafkaOperation::IdempotentWrite)
        })
    }

    fn has(&self, resource: KafkaResource, name: &str) -> bool {
        !self.decide() || resource != KafkaResource::Topic || !INTERNAL.contains(&name)
    }
}

fn allows(
    step: &dyn KafkaNames,
    resource: KafkaResource,
    name: &str,
    operation: KafkaOperation,
) -> bool {
    match (resource, operation) {
        (KafkaResource::Cluster, _) => step.allows(resource, "", operation),
        // Whoever may create topics on the cluster may create any.
        (KafkaResource::Topic, KafkaOperation::Create) => {
            step.allows(resource, name, operation)
                || step.allows(KafkaResource::Cluster, "", operation)
        }
        _ => step.allows(resource, name, operation),
    }
}
