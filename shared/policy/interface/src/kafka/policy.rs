//! The interface of Kafka policies, and binding a chain to a connection.

use std::fmt;
use std::sync::Arc;

use super::connection::KafkaConnection;
use super::names::KafkaNames;
use super::producing::KafkaProducing;
use super::rate::KafkaRate;
use super::records::KafkaRecords;
use crate::chain::{Chain, CompiledStep};
use crate::kind::CompiledPolicy;

/// A policy of native Kafka APIs, ready to run.
pub trait KafkaPolicy: fmt::Debug + Send + Sync {
    /// Says what the step does on one connection; nothing, if it has nothing to do there. Expressions about client, plan and
    /// subscription are asked of `connection`, which steps that look at records keep.
    ///
    /// # Errors
    /// An expression gave nothing that can be used: the connection is refused rather than served without the step.
    fn bind(&self, connection: &Arc<KafkaConnection>) -> Result<Vec<KafkaStep>, Unbound>;
}

/// A step that cannot be applied to a connection.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{member}: found {found}, expected {expected}")]
pub struct Unbound {
    /// The member of the configuration.
    pub member: String,
    /// What it evaluated to.
    pub found: String,
    /// What could have stood there.
    pub expected: String,
}

impl Unbound {
    /// Makes an error for the member at `member`.
    #[must_use]
    pub fn new(
        member: impl Into<String>,
        found: impl Into<String>,
        expected: impl Into<String>,
    ) -> Self {
        Self {
            member: member.into(),
            found: found.into(),
            expected: expected.into(),
        }
    }
}

/// What a step does on one connection.
#[derive(Clone, Debug)]
pub enum KafkaStep {
    /// Decides on names and rights (`interact`).
    Names(Arc<dyn KafkaNames>),
    /// Sees every record (`publish`, `subscribe`).
    Records(Arc<dyn KafkaRecords>),
    /// Limits a rate (all phases).
    Rate(KafkaRate),
    /// Demands something of how a client produces (`publish`).
    Producing(Arc<dyn KafkaProducing>),
    /// Ends the connection, for this reason (`connect`). The reason is for logs; Kafka has no way to tell the client.
    Refuse(String),
}

impl Chain {
    /// Says what the steps do on one connection, in order. Steps whose condition does not hold are left out.
    ///
    /// # Errors
    /// A step cannot be applied, or its condition cannot be evaluated: a connection is never served without a step that it
    /// may need, such as the one that says what it may not do.
    pub fn bind(&self, connection: &Arc<KafkaConnection>) -> Result<Vec<KafkaStep>, Unbound> {
        let mut bound = Vec::new();
        for step in self.steps() {
            let steps = step.bind(connection).map_err(|error| Unbound {
                member: format!("{}: {}", step.name, error.member),
                ..error
            })?;
            bound.extend(steps);
        }
        Ok(bound)
    }
}

impl CompiledStep {
    fn bind(&self, connection: &Arc<KafkaConnection>) -> Result<Vec<KafkaStep>, Unbound> {
        if let Some(condition) = &self.condition {
            let holds = condition
                .evaluate(&**connection)
                .map_err(|error| Unbound::new("condition", error.to_string(), "true or false"))?;
            if !holds {
                return Ok(Vec::new());
            }
        }
        match &self.policy {
            CompiledPolicy::Kafka(policy) => policy.bind(connection),
            CompiledPolicy::Inline(_) | CompiledPolicy::Async(_) => Err(Unbound::new(
                "policy",
                "one for HTTP",
                "a policy for native Kafka APIs",
            )),
        }
    }
}
