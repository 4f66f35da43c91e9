//! Fallbacks: the versions that other edges keep serving in place of a rejected object, delivered in the signed view.

use std::collections::BTreeMap;

use tidegate_model::ObjectKind;
use tidegate_sync::edge::ObjectRejection;
use tidegate_view::VerifiedView;

use super::{
    decoded::{Decoded, Object},
    store::{CONFLICT, Key, Objects},
};

/// Fallbacks to compile in place of rejected objects.
#[derive(Debug, Clone, Default)]
pub(crate) struct Fallbacks(pub(super) BTreeMap<Key, Decoded>);

impl Fallbacks {
    /// Adds more; false if there were none.
    pub(crate) fn add(&mut self, more: Self) -> bool {
        let has_more = !more.0.is_empty();
        self.0.extend(more.0);
        has_more
    }

    /// Returns true if a fallback replaces the object of `rejection`.
    pub(crate) fn covers(&self, rejection: &ObjectRejection) -> bool {
        key_of(rejection).is_some_and(|key| self.0.contains_key(&key))
    }
}

impl Objects {
    /// Returns the fallbacks of `view` for rejected objects of these kinds, unless this edge runs
    /// them or something newer. `is_served` returns whether an API is served without its fallback.
    pub(crate) fn fallbacks(
        &self,
        view: &VerifiedView,
        kinds: &[ObjectKind],
        is_served: impl Fn(&str) -> bool,
    ) -> Fallbacks {
        let rejected = self
            .last_known_good
            .iter()
            .filter(|((kind, _), _)| kinds.contains(kind));
        let fallbacks = rejected.filter_map(|(key @ (kind, id), good_version)| {
            // The live version itself still runs: only compiling it again has failed.
            if *kind == ObjectKind::Api && good_version.is_none() && is_served(id) {
                return None;
            }
            let fallback_kind = kind.fallback()?;
            let hash = view.tree().get(fallback_kind, id)?.object_hash;
            // A compiler keeps the previous version only of an object that it is given.
            let is_kept = self.decoded.contains_key(key);
            if is_kept
                && good_version
                    .as_ref()
                    .is_some_and(|good_version| good_version.object_hash == hash)
            {
                return None;
            }
            let fallback = Decoded::from_bytes(*kind, view.get(fallback_kind, id)?)?;
            let running = good_version.as_ref().and_then(Decoded::served_deployment);
            (running <= fallback.served_deployment()).then(|| (key.clone(), fallback))
        });
        Fallbacks(fallbacks.collect())
    }

    /// Records that the fallbacks run, except those that were rejected too.
    pub(crate) fn adopt(&mut self, mut fallbacks: Fallbacks, rejected: &[ObjectRejection]) {
        let rejected = rejected
            .iter()
            .filter(|rejection| rejection.code != CONFLICT);
        for key in rejected.filter_map(key_of) {
            fallbacks.0.remove(&key);
        }
        let running = fallbacks.0.into_iter();
        self.last_known_good
            .extend(running.map(|(key, fallback)| (key, Some(fallback))));
    }

    /// Returns the number of the deployment that is served in place of a rejected object.
    pub(crate) fn kept_deployment(&self, rejection: &ObjectRejection) -> Option<u64> {
        let good_version = self.last_known_good.get(&key_of(rejection)?)?;
        good_version.as_ref()?.served_deployment()
    }
}

impl Decoded {
    /// `None` for a stopped API, and for kinds without deployment numbers.
    fn served_deployment(&self) -> Option<u64> {
        match &self.object {
            Object::Api(api) => api.object.started.then_some(api.object.deployment_number),
            Object::SharedPolicyGroup(group) => Some(group.deployment_number),
            Object::Organization(organization) => Some(organization.deployment_number),
            Object::Subscription(_) | Object::Dictionary(_) | Object::Properties(_) => None,
        }
    }
}

fn key_of(rejection: &ObjectRejection) -> Option<Key> {
    Some((rejection.kind.parse().ok()?, rejection.id.as_str().into()))
}
