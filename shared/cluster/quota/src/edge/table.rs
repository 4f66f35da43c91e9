//! The counters of an edge, where workers find tokens without a lock.
//!
//! Counters lie in pages of memory by their names, which are hashes. What a request needs of one is a single line of the
//! processor's cache, and the list of pages is short enough to stay there: among a million counters, it waits for memory
//! about once.

use std::fmt;
use std::iter;
use std::sync::OnceLock;

use parking_lot::{Mutex, MutexGuard};

use super::account::Account;
use super::hand::Hand;
use crate::CounterId;

/// Most places of one page: so many that the list of pages stays in the fastest cache.
const PLACES: usize = 4096;

/// Places where a counter may be. If there are twice as many places as counters, hardly ever are all of these taken.
const REACH: usize = 64;

/// Most pages: for 33 million counters.
const PAGES_MAX: usize = 1 << 14;

/// All places. A page comes into being with its first counter, and stays.
pub(super) struct Table {
    pages: Box<[OnceLock<Page>]>,
    /// Places of each page. As the number of pages, a power of two.
    places: usize,
}

struct Page {
    hands: Box<[Hand]>,
    /// Apart, so that what workers touch lies close together.
    accounts: Box<[Mutex<Option<Box<Account>>>]>,
}

/// Where a counter is, or was until a moment ago.
#[derive(Clone, Copy)]
pub(super) struct Place<'a> {
    pub(super) hand: &'a Hand,
    account: &'a Mutex<Option<Box<Account>>>,
}

impl Table {
    pub(super) fn new(counters_max: usize) -> Self {
        let places = counters_max.saturating_mul(2);
        let places = places.clamp(REACH, PAGES_MAX * PLACES).next_power_of_two();
        let pages = places.div_ceil(PLACES);
        Self {
            pages: (0..pages).map(|_| OnceLock::new()).collect(),
            places: places / pages,
        }
    }

    /// The page of a counter, and the place where its search begins.
    fn locate(&self, counter: CounterId) -> (&OnceLock<Page>, usize) {
        // Some bits of a hash are enough.
        let bits = counter.0 as usize;
        let page = &self.pages[(bits / PLACES) & (self.pages.len() - 1)];
        (page, bits % PLACES)
    }

    #[inline]
    pub(super) fn find(&self, counter: CounterId) -> Option<Place<'_>> {
        let (page, home) = self.locate(counter);
        let mut places = page.get()?.places(home);
        let found = places.find(|place| place.hand.is(counter) || place.hand.is_new());
        found.filter(|place| !place.hand.is_new())
    }

    /// Adds a counter that is not there, unless all its places are taken. One caller at a time.
    pub(super) fn add(&self, counter: CounterId, account: Account) -> bool {
        let (page, home) = self.locate(counter);
        let mut places = page.get_or_init(|| Page::new(self.places)).places(home);
        let Some(place) = places.find(|place| place.hand.is_free()) else {
            return false;
        };
        // Somebody may have waited for the counter that was here.
        let mut free = place.account.lock();
        place.hand.begin(counter, account.terms.limit);
        *free = Some(Box::new(account));
        true
    }
}

impl Page {
    fn new(places: usize) -> Self {
        Self {
            hands: iter::repeat_with(Hand::default).take(places).collect(),
            accounts: iter::repeat_with(Mutex::default).take(places).collect(),
        }
    }

    /// The places of a counter, from that where a search begins.
    #[inline]
    fn places(&self, home: usize) -> impl Iterator<Item = Place<'_>> {
        (home..home + REACH).map(|at| {
            let at = at & (self.hands.len() - 1);
            Place {
                hand: &self.hands[at],
                account: &self.accounts[at],
            }
        })
    }
}

impl<'a> Place<'a> {
    /// Waits for the account of a counter; `None` if the edge has forgotten it meanwhile.
    pub(super) fn lock(self, counter: CounterId) -> Option<Guard<'a>> {
        let account = self.account.lock();
        self.hand.is(counter).then_some(account)
    }
}

/// A locked account; `None` in a free place.
pub(super) type Guard<'a> = MutexGuard<'a, Option<Box<Account>>>;

impl fmt::Debug for Table {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Table").finish_non_exhaustive()
    }
}
