//! Fallbacks: the versions that other edges keep serving in place of a rejected object, delivered in the signed view.

use std::collections::BTreeMap;

use tidegate_model::ObjectKind;
use tidegate_sync::edge::PreparedObjectRefusal;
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

    /// True if one of them stands in for the object of `refusal`.
    pub(crate) fn covers(&self, refusal: &PreparedObjectRefusal) -> bool {
        key_of(refusal).is_some_and(|key| self.0.contains_key(&key))
    }
}

impl Objects {
    /// Returns the fallbacks of `view` for rejected objects of these kinds, unless this edge runs them or something newer.
    /// `is_served` tells whether an API is served without its fallback.
    pub(crate) fn fallbacks(
        &self,
        view: &VerifiedView,
        kinds: &[ObjectKind],
        is_served: impl Fn(&str) -> bool,
    ) -> Fallbacks {
        let rejected = self
            .spares
            .iter()
            .filter(|((kind, _), _)| kinds.contains(kind));
        let fallbacks = rejected.filter_map(|(key @ (kind, id), spare)| {
            // The live version itself still runs: only compiling it again has failed.
            if *kind == ObjectKind::Api && spare.is_none() && is_served(id) {
                return None;
            }
            let fallback_kind = kind.fallback()?;
            let hash = view.tree().get(fallback_kind, id)?.object_hash;
            // A compiler keeps the previous version only of an object that it is given.
            let is_kept = self.decoded.contains_key(key);
            if is_kept
                && spare
                    .as_ref()
                    .is_some_and(|spare| spare.object_hash == hash)
            {
                return None;
            }
            let fallback = Decoded::proven(*kind, view.get(fallback_kind, id)?)?;
            let running = spare.as_ref().and_then(Decoded::served_deployment);
            (running <= fallback.served_deployment()).then(|| (key.clone(), fallback))
        });
        Fallbacks(fallbacks.collect())
    }

    /// Records that the fallbacks run, except those that were rejected too.
    pub(crate) fn adopt(&mut self, mut fallbacks: Fallbacks, rejected: &[PreparedObjectRefusal]) {
        let rejected = rejected.iter().filter(|refusal| refusal.code != CONFLICT);
        for key in rejected.filter_map(key_of) {
            fallbacks.0.remove(&key);
        }
        let running = fallbacks.0.into_iter();
        self.spares
            .extend(running.map(|(key, fallback)| (key, Some(fallback))));
    }

    /// Returns the number of the deployment that is served in place of a rejected object.
    pub(crate) fn kept_deployment(&self, refusal: &PreparedObjectRefusal) -> Option<u64> {
        let spare = self.spares.get(&key_of(refusal)?)?;
        spare.as_ref()?.served_deployment()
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

fn key_of(refusal: &PreparedObjectRefusal) -> Option<Key> {
    Some((refusal.kind.parse().ok()?, refusal.id.as_str().into()))
}
