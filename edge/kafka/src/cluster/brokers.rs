//! What is known of the brokers of a cluster: where they are, and what each of them can do. They differ while a cluster is
//! upgraded, and are replaced.

use std::{
    collections::{BTreeMap, HashMap},
    mem,
    sync::Arc,
};

use ahash::RandomState;
use tidegate_kafka_codec::Text;

use super::{Offer, state::Address};

/// Most brokers that are remembered: responses name them, and a cluster has far fewer.
const BROKERS_MAX: usize = 10_000;

/// The brokers of one cluster.
#[derive(Debug)]
pub(super) struct Brokers {
    /// Where the definition says that some are.
    bootstrap: Box<[Address]>,
    nodes: BTreeMap<i32, Address>,
    found: HashMap<Address, Found, RandomState>,
    /// What all of them can do, until something changes.
    common: Option<Arc<Offer>>,
    /// The id of the cluster, once somebody was let in to see it.
    cluster: Option<Text>,
}

/// What was found at an address.
#[derive(Debug, Default)]
struct Found {
    /// What the broker said last that it can do. That holds while it is away or overrun: most come back as they were.
    offer: Option<Arc<Offer>>,
    /// Whether it has said that since it was last away.
    is_asked: bool,
    /// Whether nobody answered last.
    is_silent: bool,
}

impl Brokers {
    pub(super) fn new(bootstrap: Vec<Address>) -> Self {
        Self {
            bootstrap: bootstrap.into(),
            nodes: BTreeMap::new(),
            found: HashMap::default(),
            common: None,
            cluster: None,
        }
    }

    /// Remembers where a broker is.
    pub(super) fn learn(&mut self, node: i32, host: &str, port: u16) {
        let known = self.nodes.get(&node);
        let is_same = known.is_some_and(|known| &*known.0 == host && known.1 == port);
        if !is_same && (known.is_some() || self.nodes.len() < BROKERS_MAX) {
            self.nodes.insert(node, (host.into(), port));
            self.common = None;
        }
    }

    /// Forgets all brokers but these, which are all that the cluster has.
    pub(super) fn keep(&mut self, nodes: &[i32]) {
        self.nodes.retain(|node, _| nodes.contains(node));
        let mut named: Vec<&Address> = self.nodes.values().chain(&*self.bootstrap).collect();
        named.sort_unstable();
        let is_named = |address: &Address| named.binary_search(&address).is_ok();
        self.found.retain(|address, _| is_named(address));
        self.common = None;
    }

    /// Remembers what the cluster calls itself.
    pub(super) fn name(&mut self, cluster: &str) {
        if self.cluster.as_deref() == Some(cluster) {
            return;
        }
        let cluster = Some(Text::from_string(cluster.to_owned()));
        for found in self.found.values_mut() {
            if let Some(offer) = &mut found.offer {
                Arc::make_mut(offer).cluster.clone_from(&cluster);
            }
        }
        (self.cluster, self.common) = (cluster, None);
    }

    /// Remembers what the broker at an address can do.
    pub(super) fn told(&mut self, address: &Address, mut offer: Offer) {
        offer.cluster.clone_from(&self.cluster);
        // What the cluster agrees on holds for all brokers, and most are not asked again until they leave.
        for found in self.found.values_mut() {
            if let Some(known) = &mut found.offer {
                Arc::make_mut(known).agree(&offer);
            }
        }
        let found = Found {
            offer: Some(Arc::new(offer)),
            is_asked: true,
            is_silent: false,
        };
        self.found.insert(address.clone(), found);
        self.common = None;
    }

    /// Notes that a broker answers.
    pub(super) fn reached(&mut self, address: &Address) {
        if let Some(found) = self.found.get_mut(address) {
            found.is_silent = false;
        }
    }

    /// Notes that no broker answers. Says whether that is news.
    pub(super) fn missed(&mut self, address: &Address) -> bool {
        let found = self.found.entry(address.clone()).or_default();
        found.is_asked = false;
        !mem::replace(&mut found.is_silent, true)
    }

    /// Notes that a broker has ended a connection: it may come back as another version.
    pub(super) fn left(&mut self, address: &Address) {
        if let Some(found) = self.found.get_mut(address) {
            found.is_asked = false;
        }
    }

    /// Whether the broker at an address has said what it can do since it was last away.
    pub(super) fn is_asked(&self, address: &Address) -> bool {
        self.found.get(address).is_some_and(|found| found.is_asked)
    }

    /// What a broker can do; for any one, or one that nobody has asked yet, what all can do.
    pub(super) fn offer(&mut self, node: Option<i32>) -> Option<Arc<Offer>> {
        let address = node.and_then(|node| self.nodes.get(&node));
        let own = address.and_then(|address| self.offer_at(address));
        if own.is_some() {
            return own;
        }
        if self.common.is_none() {
            // What was said at an address of the definition is old as soon as the brokers themselves are asked.
            let common = self.common_of(self.nodes.values());
            self.common = common.or_else(|| self.common_of(&*self.bootstrap));
        }
        self.common.clone()
    }

    fn common_of<'a>(
        &self,
        addresses: impl IntoIterator<Item = &'a Address>,
    ) -> Option<Arc<Offer>> {
        let offers = addresses.into_iter();
        let offers = offers.filter_map(|address| self.offer_at(address));
        offers.reduce(|one, other| Arc::new(one.common(&other)))
    }

    fn offer_at(&self, address: &Address) -> Option<Arc<Offer>> {
        self.found.get(address)?.offer.clone()
    }

    /// Brokers that have not said what they can do.
    pub(super) fn unasked(&self) -> Vec<Address> {
        let unasked = self.nodes.values();
        let unasked = unasked.filter(|address| !self.is_asked(address));
        unasked.cloned().collect()
    }

    pub(super) fn address(&self, node: i32) -> Option<Address> {
        self.nodes.get(&node).cloned()
    }

    /// All addresses, to be tried in order; `turn` says which comes first. Those of the definition come behind the brokers:
    /// some may be gone, but one of them still answers when all others moved. Where nobody answered comes last.
    pub(super) fn addresses(&self, turn: usize) -> Vec<Address> {
        let mut all: Vec<Address> = self.nodes.values().cloned().collect();
        let mut bootstrap = self.bootstrap.to_vec();
        for addresses in [&mut all, &mut bootstrap] {
            if let Some(first) = turn.checked_rem(addresses.len()) {
                addresses.rotate_left(first);
            }
        }
        bootstrap.retain(|address| !all.contains(address));
        all.extend(bootstrap);
        all.sort_by_key(|address| self.found.get(address).is_some_and(|found| found.is_silent));
        all
    }

    /// The brokers that are known, by id.
    pub(super) fn nodes(&self) -> Vec<i32> {
        self.nodes.keys().copied().collect()
    }
}

#[cfg(test)]
mod tests {
    use tidegate_kafka_codec::ApiKey;

    use super::*;

    fn at(host: &str) -> Address {
        (host.into(), 9092)
    }

    fn fetches(versions: (i16, i16)) -> Offer {
        Offer::of([(ApiKey::FETCH, versions)])
    }

    /// Brokers 1 and 2 of a cluster that is named by the address of the first.
    fn two() -> Brokers {
        let mut brokers = Brokers::new(vec![at("one")]);
        brokers.learn(1, "one", 9092);
        brokers.learn(2, "two", 9092);
        brokers
    }

    #[test]
    fn each_broker_offers_its_own_versions_and_any_one_those_of_all() {
        let mut brokers = two();
        assert!(brokers.offer(None).is_none());
        brokers.told(&at("one"), fetches((4, 17)));
        assert_eq!(brokers.unasked(), [at("two")]);
        brokers.told(&at("two"), fetches((0, 13)));
        let mut offered = |node| brokers.offer(node).unwrap().versions(ApiKey::FETCH);
        assert_eq!(offered(Some(1)), Some((4, 17)));
        assert_eq!(offered(Some(2)), Some((0, 13)));
        assert_eq!(offered(None), Some((4, 13)));
        assert_eq!(offered(Some(3)), Some((4, 13)));

        // It comes back as another version.
        brokers.left(&at("two"));
        assert_eq!(brokers.unasked(), [at("two")]);
        brokers.told(&at("two"), fetches((4, 17)));
        let offered = brokers.offer(None).unwrap();
        assert_eq!(offered.versions(ApiKey::FETCH), Some((4, 17)));
    }

    #[test]
    fn what_a_cluster_agrees_on_is_known_of_all_brokers() {
        let mut brokers = two();
        for (host, epoch) in [("two", 7), ("one", 9)] {
            let mut offer = fetches((4, 17));
            offer.epoch = epoch;
            brokers.told(&at(host), offer);
        }
        assert_eq!(brokers.offer(Some(2)).unwrap().epoch, 9);
    }

    #[test]
    fn brokers_that_are_gone_are_forgotten_and_silent_ones_come_last() {
        let mut brokers = two();
        brokers.told(&at("two"), fetches((0, 13)));
        assert!(brokers.missed(&at("one")));
        assert!(!brokers.missed(&at("one")), "nobody hears of it twice");
        for turn in 0..2 {
            assert_eq!(brokers.addresses(turn), [at("two"), at("one")]);
        }
        brokers.reached(&at("one"));
        assert_eq!(brokers.addresses(0), [at("one"), at("two")]);

        brokers.told(&at("one"), fetches((4, 17)));
        brokers.keep(&[1]);
        assert_eq!(brokers.addresses(1), [at("one")]);
        assert_eq!(brokers.address(2), None);
        let offered = brokers.offer(None).unwrap();
        assert_eq!(offered.versions(ApiKey::FETCH), Some((4, 17)));
    }

    #[test]
    fn what_a_broker_can_do_stays_known_while_it_is_away() {
        let mut brokers = two();
        brokers.told(&at("one"), fetches((4, 17)));
        brokers.told(&at("two"), fetches((0, 13)));
        brokers.left(&at("two"));
        brokers.missed(&at("two"));
        let offered = brokers.offer(Some(2)).unwrap();
        assert_eq!(offered.versions(ApiKey::FETCH), Some((0, 13)));
        assert_eq!(brokers.unasked(), [at("two")]);
    }
}
