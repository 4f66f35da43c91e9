//! Chain of all name mapping and authorisation steps.

use std::{borrow::Cow, sync::Arc};

use tidegate_kafka_codec::TEXT_BYTES_MAX;
use tidegate_policy::{KafkaNames, KafkaOperation, KafkaResource};

/// Internal topics, which hold the groups, offsets, transactions and records of all clients.
const INTERNAL_TOPICS: &[&str] = &[
    "__consumer_offsets",
    "__transaction_state",
    "__share_group_state",
    "__cluster_metadata",
];

/// Altering broker configuration, which affects all clients although it uses the same request as
/// topics.
const ALTER_BROKER_CONFIGS: (KafkaResource, Option<KafkaOperation>) =
    (KafkaResource::Cluster, Some(KafkaOperation::AlterConfigs));

/// Name mapping and permissions of one client.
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

    /// Returns true if there is at least one step.
    pub(crate) fn has_steps(&self) -> bool {
        !self.steps.is_empty()
    }

    /// Returns true if client-side and broker-side names may differ.
    pub(crate) fn renames(&self) -> bool {
        self.renames
    }

    /// Maps a client-side name to the broker's; `None` if the operation is denied or the name
    /// cannot be mapped.
    pub(crate) fn to_broker<'a>(
        &self,
        resource: KafkaResource,
        name: &'a str,
        operation: Option<KafkaOperation>,
    ) -> Option<Cow<'a, str>> {
        let action = (resource, operation);
        if action == ALTER_BROKER_CONFIGS && !self.may_manage(KafkaOperation::AlterConfigs) {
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
            let next = step.to_broker(resource, &current)?;
            let changed = (next != current).then(|| next.into_owned());
            current = changed.map_or(current, Cow::Owned);
        }
        let is_known = self.is_exposed(resource, &current) && current.len() <= TEXT_BYTES_MAX;
        is_known.then_some(current)
    }

    /// Maps a broker-side name to the client's; `None` if it is hidden or the operation is denied.
    pub(crate) fn to_client<'a>(
        &self,
        resource: KafkaResource,
        name: &'a str,
        operation: Option<KafkaOperation>,
    ) -> Option<Cow<'a, str>> {
        if !self.is_exposed(resource, name) {
            return None;
        }
        let mut current = Cow::Borrowed(name);
        for step in self.steps.iter().rev() {
            if resource != KafkaResource::Cluster {
                let next = step.to_client(resource, &current)?;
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

    /// Returns true if the client may perform a cluster-wide operation: no step denies it, and one
    /// grants it.
    pub(crate) fn may_manage(&self, operation: KafkaOperation) -> bool {
        let steps = self.steps.iter();
        let mut denying = steps.filter(|step| !step.allows(KafkaResource::Cluster, "", operation));
        denying.next().is_none() && self.steps.iter().any(|step| step.grants(operation))
    }

    /// Returns true if the client may get a producer ID without a transaction: it needs a writable
    /// topic, or an explicit permission.
    pub(crate) fn allows_producer_id(&self) -> bool {
        self.steps.iter().all(|step| {
            step.allows_some(KafkaResource::Topic, KafkaOperation::Write)
                || step.allows(KafkaResource::Cluster, "", KafkaOperation::IdempotentWrite)
        })
    }

    fn is_exposed(&self, resource: KafkaResource, name: &str) -> bool {
        !self.has_steps() || resource != KafkaResource::Topic || !INTERNAL_TOPICS.contains(&name)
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
        // `Create` on the cluster allows creating any topic.
        (KafkaResource::Topic, KafkaOperation::Create) => {
            step.allows(resource, name, operation)
                || step.allows(KafkaResource::Cluster, "", operation)
        }
        _ => step.allows(resource, name, operation),
    }
}
