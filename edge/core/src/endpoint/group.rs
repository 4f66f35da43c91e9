//! An endpoint group, whose endpoints are fixed or discovered.

use std::{borrow::Cow, fmt::Debug, sync::Arc};

use rand::RngCore;

use super::tiers::Tiers;
use crate::discovery::{Blueprint, Discovery, GroupPlan};

/// Where the endpoints of a group come from.
#[derive(Debug)]
enum Membership<B: Blueprint> {
    /// The definition alone.
    Fixed(Tiers<B::Endpoint>),
    /// The definition and a source that is asked while the API is deployed.
    Discovered(Arc<Discovery<B>>),
}

/// The endpoints of a group.
#[derive(Debug)]
pub struct CompiledGroup<B: Blueprint> {
    name: Box<str>,
    members: Membership<B>,
}

impl<B: Blueprint> CompiledGroup<B> {
    /// The group called `name`, all of whose endpoints are in the definition.
    #[must_use]
    pub fn fixed(name: &str, plan: &GroupPlan<B::Endpoint>) -> Self {
        let (primaries, secondaries) = (&plan.primaries, &plan.secondaries);
        let tiers = Tiers::new(plan.algorithm, primaries, secondaries, plan.seed);
        Self {
            name: name.into(),
            members: Membership::Fixed(tiers),
        }
    }

    /// The group called `name` with a source that knows endpoints.
    #[must_use]
    pub fn discovered(name: &str, discovery: Discovery<B>) -> Self {
        Self {
            name: name.into(),
            members: Membership::Discovered(Arc::new(discovery)),
        }
    }

    /// Returns the next available endpoint. One of the definition is borrowed, which spares workers a shared reference count.
    pub fn next(&self, random: &mut impl RngCore) -> Option<Cow<'_, Arc<B::Endpoint>>> {
        match &self.members {
            Membership::Fixed(tiers) => tiers.next(random).map(Cow::Borrowed),
            Membership::Discovered(discovery) => {
                let active = discovery.active();
                active.tiers.next(random).cloned().map(Cow::Owned)
            }
        }
    }

    /// The endpoints that are available in the order in which to try them: primary ones from the one whose turn it is,
    /// then secondary ones.
    pub fn in_turn(&self, random: &mut impl RngCore) -> Vec<Arc<B::Endpoint>> {
        match &self.members {
            Membership::Fixed(tiers) => tiers.in_turn(random),
            Membership::Discovered(discovery) => discovery.active().tiers.in_turn(random),
        }
    }

    /// Its name in the definition.
    #[must_use]
    pub fn name(&self) -> &str {
        &self.name
    }

    /// All endpoints it has now, primaries first.
    #[must_use]
    pub fn endpoints(&self) -> Vec<Arc<B::Endpoint>> {
        match &self.members {
            Membership::Fixed(tiers) => tiers.endpoints().cloned().collect(),
            Membership::Discovered(discovery) => {
                discovery.active().tiers.endpoints().cloned().collect()
            }
        }
    }

    /// How its endpoints are found, if they are.
    #[must_use]
    pub fn discovery(&self) -> Option<&Arc<Discovery<B>>> {
        match &self.members {
            Membership::Fixed(_) => None,
            Membership::Discovered(discovery) => Some(discovery),
        }
    }
}
