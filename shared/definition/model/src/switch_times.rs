//! When the tenants of a Kafka API last got another cluster, for the edges that were not running then.
//!
//! This is an object of its own in a view, because a dictionary, a wave and an aborted rollout all switch clusters without
//! a new object of the API. Older edges ignore its kind.

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::known_clusters::KnownClusters;

/// The times of one API, in Unix milliseconds.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct SwitchTimes {
    /// The empty name stands for the edges without a tenant.
    tenants: BTreeMap<String, Option<u64>>,
    others: Option<u64>,
    /// It applies to all tenants.
    pub producer_tags: ProducerTags,
    /// They also show the switches by a secret, a fetched value or DNS.
    pub clusters: KnownClusters,
}

/// Whether the IDs of transactional producers record their cluster. The control plane decides that, because a producer
/// uses several edges, and those of 0.2.0 do not remove tags.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ProducerTags {
    /// An older edge may serve the API. Producers get their cluster's own IDs, until an edge sees another cluster ID.
    #[default]
    Off,
    /// Producers get tags. An edge fences those without one once it sees another cluster ID.
    Issued,
    /// As `Issued`, after a switch that kept no server. An edge that knows no former cluster ID fences them too.
    Required,
}

impl SwitchTimes {
    /// The kind of the object, which has the API's ID.
    pub const KIND: &'static str = "api-switch-times";

    /// Returns `None` if the tenant has never switched.
    #[must_use]
    pub fn of(&self, tenant: &str) -> Option<u64> {
        self.tenants.get(tenant).copied().unwrap_or(self.others)
    }

    /// Changes the tags. If they turn off, an older edge has joined, whose producers have none in any cluster.
    pub fn set_producer_tags(&mut self, tags: ProducerTags) {
        if tags == ProducerTags::Off && self.producer_tags != tags {
            self.clusters.admit_untagged();
        }
        self.producer_tags = tags;
    }

    /// Whether any tenant has ever switched.
    #[must_use]
    pub fn has_switch(&self) -> bool {
        self.others.is_some() || self.tenants.values().any(Option::is_some)
    }

    /// Returns the times after a change. `moves` judges each of `named`, and gets `None` for all other tenants.
    #[must_use]
    pub fn after<'a>(
        &'a self,
        named: impl Iterator<Item = &'a str>,
        moves: impl Fn(Option<&str>) -> bool,
        now_ms: u64,
    ) -> Self {
        let others = moves(None).then_some(now_ms).or(self.others);
        let mut tenants = BTreeMap::new();
        for tenant in named.chain(self.tenants.keys().map(String::as_str)) {
            let time = moves(Some(tenant)).then_some(now_ms).or(self.of(tenant));
            if time != others {
                tenants.insert(tenant.to_owned(), time);
            }
        }
        Self {
            tenants,
            others,
            producer_tags: self.producer_tags,
            clusters: self.clusters.clone(),
        }
    }
}
