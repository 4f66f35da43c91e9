//! Load balancing over the primary and secondary endpoints of a group.

use std::{fmt::Debug, sync::Arc};

use rand::RngCore;

use crate::{
    balance::{Algorithm, Balancer},
    health::CheckedHealth,
};

/// What load balancing, discovery and health checks know of an endpoint, whatever protocol it speaks.
pub trait Balanced: Debug + Send + Sync + 'static {
    /// Its name in the definition, or the one it was found by.
    fn name(&self) -> &str;

    /// What is known of its health, if it is checked.
    fn health(&self) -> Option<&Arc<CheckedHealth>>;

    /// Whether clients may be sent there.
    fn is_available(&self) -> bool {
        self.health().is_none_or(|health| health.is_usable())
    }

    /// Takes over what is known of the health of the endpoint of this name in the configuration before, if its check
    /// asks the same.
    fn recall(&self, before: &Self) {
        if let (Some(health), Some(before)) = (self.health(), before.health()) {
            health.recall(before);
        }
    }
}

/// Endpoints balanced among each other.
#[derive(Debug)]
struct Tier<E> {
    endpoints: Box<[Arc<E>]>,
    balancer: Balancer,
}

impl<E: Balanced> Tier<E> {
    /// The position of the next endpoint that is available.
    fn turn(&self, random: &mut impl RngCore) -> Option<usize> {
        let is_available = |position: usize| {
            let endpoint = self.endpoints.get(position);
            endpoint.is_some_and(|endpoint| endpoint.is_available())
        };
        self.balancer.next_of(random, is_available)
    }

    /// The next endpoint that is available.
    fn next(&self, random: &mut impl RngCore) -> Option<&Arc<E>> {
        self.endpoints.get(self.turn(random)?)
    }

    /// All endpoints that are available, from the one whose turn it is.
    fn in_turn(&self, random: &mut impl RngCore) -> impl Iterator<Item = Arc<E>> {
        let first = self.turn(random).unwrap_or(0);
        let (before, from) = self.endpoints.split_at(first.min(self.endpoints.len()));
        let all = from.iter().chain(before);
        all.filter(|endpoint| endpoint.is_available()).cloned()
    }
}

/// An endpoint of a tier with its weight.
pub type Member<E> = (Arc<E>, u32);

/// Endpoints of which the secondary ones answer while no primary one is available.
#[derive(Debug)]
pub struct Tiers<E> {
    primaries: Tier<E>,
    secondaries: Tier<E>,
}

impl<E> Tiers<E> {
    /// Balances each tier; `seed` makes random cycles differ between edges.
    #[must_use]
    pub fn new(
        algorithm: Algorithm,
        primaries: &[Member<E>],
        secondaries: &[Member<E>],
        seed: u64,
    ) -> Self {
        let tier = |members: &[Member<E>]| {
            let weights: Vec<u32> = members.iter().map(|(_, weight)| *weight).collect();
            let endpoints = members.iter().map(|(endpoint, _)| Arc::clone(endpoint));
            Tier {
                endpoints: endpoints.collect(),
                balancer: Balancer::new(algorithm, &weights, seed),
            }
        };
        Self {
            primaries: tier(primaries),
            secondaries: tier(secondaries),
        }
    }

    pub(super) fn endpoints(&self) -> impl Iterator<Item = &Arc<E>> {
        let primaries = self.primaries.endpoints.iter();
        primaries.chain(&self.secondaries.endpoints)
    }
}

impl<E: Balanced> Tiers<E> {
    pub(super) fn next(&self, random: &mut impl RngCore) -> Option<&Arc<E>> {
        let primary = self.primaries.next(random);
        primary.or_else(|| self.secondaries.next(random))
    }

    pub(super) fn in_turn(&self, random: &mut impl RngCore) -> Vec<Arc<E>> {
        let mut all: Vec<_> = self.primaries.in_turn(random).collect();
        all.extend(self.secondaries.in_turn(random));
        all
    }
}
