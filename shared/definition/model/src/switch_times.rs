//! When the tenants of a Kafka API last got another cluster, for the edges that were not running then.
//!
//! This is an object of its own in a view, because a dictionary, a wave and an aborted rollout all switch clusters without
//! a new object of the API.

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
    /// It applies to all tenants. It is always written, because edges of 0.4.0 issue no tags without it.
    pub producer_tags: ProducerTags,
    /// They also show the switches by a secret, a fetched value or DNS.
    pub clusters: KnownClusters,
}

/// When an edge fences the transactional producers whose IDs do not record their cluster.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ProducerTags {
    /// Once it sees another cluster ID. Stored records and the caches of edges can have `off` for this value.
    #[default]
    #[serde(alias = "off")]
    Issued,
    /// Also if it knows no former cluster ID, because a switch has kept no server.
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

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn every_stored_form_keeps_its_times_and_is_written_with_tags() {
        for (stored, written) in [
            (None, "issued"),
            (Some("off"), "issued"),
            (Some("issued"), "issued"),
            (Some("required"), "required"),
        ] {
            let cluster = json!({"tenant": "", "region": "", "id": "a", "changed_ms": 3, "fences_untagged": true});
            let mut record = json!({"tenants": {"eu": 5}, "others": 7, "clusters": [cluster]});
            if let Some(tags) = stored {
                record["producer_tags"] = json!(tags);
            }
            let times: SwitchTimes = serde_json::from_str(&record.to_string()).unwrap();
            record["producer_tags"] = json!(written);
            assert_eq!(json!(times), record);
        }
    }
}
