//! Foresees a run that would end most of what earlier runs have moved, as one does after Gravitee was emptied or stopped.

use std::collections::BTreeSet;

use tidegate_migration_item::{
    Body, Item, ItemKey, ItemKind, SubscriptionState, WAITS_FOR_ASSET, Withdrawal,
};

use super::migration::Migration;
use crate::{
    apis::ENCRYPTED_PROPERTY,
    output::{Finding, Severity},
};

/// The kinds whose objects have or give access themselves, each before those that it refers to.
pub(super) const ACCESS_KINDS: [ItemKind; 4] = [
    ItemKind::Subscription,
    ItemKind::Application,
    ItemKind::Api,
    ItemKind::User,
];

/// More than half of the migrated objects of one kind, or of the active ones, would be removed or stopped.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Outage {
    /// Their kind.
    pub kind: ItemKind,
    /// Their names.
    pub names: Vec<String>,
    /// The number of objects of which they are the majority.
    pub total: usize,
}

impl Migration {
    /// Returns what the operator should confirm before the run.
    #[must_use]
    pub fn outages(&self) -> Vec<Outage> {
        let stops = self
            .items
            .iter()
            .chain(&self.withdrawals)
            .filter(|item| self.would_stop(item));
        let lost: BTreeSet<&ItemKey> = stops.map(|item| &item.key).chain(&self.removals).collect();
        let among = |kind: ItemKind, only_active: bool| {
            let all = self
                .records
                .iter()
                .filter(|(key, record)| key.kind == kind && (record.is_active || !only_active));
            let total = all.clone().count();
            let names: Vec<String> = all
                .filter(|(key, _)| lost.contains(key))
                .map(|(_, record)| record.name.clone())
                .collect();
            (names.len() * 2 > total).then_some(Outage { kind, names, total })
        };
        ACCESS_KINDS
            .into_iter()
            .filter_map(|kind| among(kind, false).or_else(|| among(kind, true)))
            .collect()
    }

    /// Returns the names of the running APIs that would stop because the secret is missing, or decrypts nothing.
    #[must_use]
    pub fn undecrypted_apis(&self) -> Vec<String> {
        let is_undecrypted = |item: &&Item| {
            !self.is_secret_verified
                && self.has_finding(&item.key, |finding| finding.code == ENCRYPTED_PROPERTY)
                && self.would_stop(item)
        };
        self.items
            .iter()
            .filter(is_undecrypted)
            .map(|item| item.name.clone())
            .collect()
    }

    /// Returns whether an API runs, and [`Self::outages`] counts on it to go on.
    pub(super) fn keeps_running(&self, item: &Item) -> bool {
        item.key.kind == ItemKind::Api
            && self
                .records
                .get(&item.key)
                .is_some_and(|record| record.is_active)
            && !self.would_stop(item)
    }

    fn would_stop(&self, item: &Item) -> bool {
        let stays_active = match &item.body {
            Body::Api(api) if self.keeps_edit(&item.key) => api.exposure.is_started,
            Body::Withdrawal(Withdrawal::Api(api)) => !api.is_stopped,
            Body::Withdrawal(Withdrawal::Subscription { state, .. }) => {
                *state == SubscriptionState::Accepted
            }
            body => is_active(body) && !self.waits_for_asset(item),
        };
        !stays_active
            && self
                .records
                .get(&item.key)
                .is_some_and(|record| record.is_active)
    }

    /// Returns whether an API needs an asset that cannot run, and that was not repaired here.
    fn waits_for_asset(&self, item: &Item) -> bool {
        let mut assets = item.needs.iter().filter(|key| key.kind.is_asset());
        let is_broken = |key: &ItemKey| {
            !self.keeps_edit(key)
                && self.has_finding(key, |finding| finding.severity == Severity::NeedsWork)
        };
        // An asset that is gone is not among the needs, so only a repair can void the finding.
        self.has_finding(&item.key, |finding| finding.code == WAITS_FOR_ASSET)
            && (!assets.clone().any(|key| self.keeps_edit(key)) || assets.any(is_broken))
    }

    fn has_finding(&self, key: &ItemKey, is_match: impl Fn(&Finding) -> bool) -> bool {
        self.planned
            .entries
            .get(key)
            .is_some_and(|entry| entry.findings.iter().any(is_match))
    }

    fn keeps_edit(&self, key: &ItemKey) -> bool {
        !self.overwrites.contains(key)
            && self.records.get(key).is_some_and(|record| record.is_edited)
    }
}

/// Returns whether the body describes a running API, an accepted subscription or an enabled user.
pub(super) fn is_active(body: &Body) -> bool {
    match body {
        Body::Api(api) => api.is_active(),
        other => other.is_active_in_gravitee(),
    }
}
