//! Sets of operations.

use tidegate_policy::{KafkaOperation, KafkaResource};

/// Operations, one bit each.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct Operations(u16);

/// Kafka's names of the operations.
const NAMES: &[(&str, KafkaOperation)] = &[
    ("READ", KafkaOperation::Read),
    ("WRITE", KafkaOperation::Write),
    ("CREATE", KafkaOperation::Create),
    ("DELETE", KafkaOperation::Delete),
    ("ALTER", KafkaOperation::Alter),
    ("DESCRIBE", KafkaOperation::Describe),
    ("CLUSTER_ACTION", KafkaOperation::ClusterAction),
    ("DESCRIBE_CONFIGS", KafkaOperation::DescribeConfigs),
    ("ALTER_CONFIGS", KafkaOperation::AlterConfigs),
    ("IDEMPOTENT_WRITE", KafkaOperation::IdempotentWrite),
];

/// Returns the optional prefixes of operation names for a resource type.
const fn prefixes(resource: KafkaResource) -> &'static [&'static str] {
    match resource {
        KafkaResource::Topic => &["TOPIC_"],
        KafkaResource::Group => &["GROUP_"],
        KafkaResource::TransactionalId => &["TRANSACTIONAL_ID_"],
        KafkaResource::Cluster => &["CLUSTER_"],
        KafkaResource::DelegationToken => &["TOKEN_", "DELEGATION_TOKEN_"],
    }
}

impl Operations {
    const ALL: Self = Self(u16::MAX);

    /// Reads an operation on a resource, with or without the name of the resource before it.
    pub(super) fn parse(text: &str, resource: KafkaResource) -> Option<Self> {
        let text = text.trim();
        let short = |prefix: &&str| text.strip_prefix(*prefix);
        let spellings = std::iter::once(text).chain(prefixes(resource).iter().filter_map(short));
        for name in spellings {
            if name == "ALL" {
                return Some(Self::ALL);
            }
            if let Some((_, operation)) = NAMES.iter().find(|(known, _)| *known == name) {
                return Some(Self::of(*operation));
            }
        }
        None
    }

    const fn of(operation: KafkaOperation) -> Self {
        Self(1 << operation as u16)
    }

    pub(super) const fn with(self, others: Self) -> Self {
        Self(self.0 | others.0)
    }

    pub(super) const fn has(self, operation: KafkaOperation) -> bool {
        self.0 & Self::of(operation).0 != 0
    }

    /// Adds the implied operations, as Kafka's authorizer does.
    pub(super) fn with_implied(self) -> Self {
        let describing = [
            KafkaOperation::Read,
            KafkaOperation::Write,
            KafkaOperation::Delete,
            KafkaOperation::Alter,
        ];
        let mut all = self;
        if describing.into_iter().any(|operation| self.has(operation)) {
            all = all.with(Self::of(KafkaOperation::Describe));
        }
        if self.has(KafkaOperation::AlterConfigs) {
            all = all.with(Self::of(KafkaOperation::DescribeConfigs));
        }
        all
    }
}
