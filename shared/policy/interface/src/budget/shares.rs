//! The shares of one API, and the permits that count against them.

use std::{
    fmt,
    sync::{
        Arc,
        atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed},
    },
};

use super::resource::{Resource, Shed};

pub(super) type PerResource<T> = [T; Resource::ALL.len()];

/// The total of one resource. All workers write to it, so it has its own cache line.
#[derive(Debug)]
#[repr(align(128))]
pub(super) struct Total {
    pub(super) limit: usize,
    pub(super) used: AtomicUsize,
}

impl Total {
    /// Whether an API may hold `held` while all APIs hold `used`.
    fn is_within_threshold(&self, held: usize, used: usize) -> bool {
        tidegate_fair_share::is_within_share(held, used, self.limit)
    }
}

/// One API's use of all resources. Clones count together, and are equal.
#[derive(Clone)]
pub struct ApiShares(Arc<Account>);

struct Account {
    api: Arc<str>,
    totals: Arc<PerResource<Total>>,
    held: PerResource<AtomicUsize>,
    /// The part of `held` that the total does not count.
    excess: PerResource<AtomicUsize>,
    shed: PerResource<AtomicU64>,
}

impl ApiShares {
    pub(super) fn new(api: Arc<str>, totals: Arc<PerResource<Total>>) -> Self {
        Self(Arc::new(Account {
            api,
            totals,
            held: Default::default(),
            excess: Default::default(),
            shed: Default::default(),
        }))
    }

    /// Returns the ID of the API, which is empty for work that belongs to no API.
    #[must_use]
    pub fn api(&self) -> &Arc<str> {
        &self.0.api
    }

    /// Takes `amount` of a resource until the permit is dropped.
    ///
    /// # Errors
    /// The API would exceed its share. The rejection is counted.
    pub fn acquire(&self, resource: Resource, amount: usize) -> Result<Permit, Shed> {
        self.reserve(resource, amount)
            .map_err(|lacking| self.shed(lacking))
    }

    /// Like [`ApiShares::acquire`], but counts no rejection, for a caller that waits or can do without.
    #[must_use]
    pub fn try_acquire(&self, resource: Resource, amount: usize) -> Option<Permit> {
        self.reserve(resource, amount).ok()
    }

    /// Fails with the resource that is lacking, which for a connection may be its files.
    fn reserve(&self, resource: Resource, amount: usize) -> Result<Permit, Resource> {
        let files = match resource.open_files() {
            0 => None,
            each => Some(Box::new(self.reserve(Resource::OpenFiles, each * amount)?)),
        };
        let total = self.total(resource);
        let reserve = |used: usize| {
            let used = used
                .checked_add(amount)
                .filter(|used| *used <= total.limit)?;
            self.may_add(resource, amount, used).then_some(used)
        };
        total
            .used
            .try_update(Relaxed, Relaxed, reserve)
            .map_err(|_used| resource)?;
        let mut permit = self.hold(resource, amount);
        permit.files = files;
        Ok(permit)
    }

    /// Counts what is in use already and so cannot be rejected. Beyond the API's share it takes nothing from the total, which
    /// would fail other APIs. Instead it fails [`ApiShares::check_excess`].
    pub fn charge(&self, resource: Resource, amount: usize) -> Permit {
        self.try_acquire(resource, amount).unwrap_or_else(|| {
            let mut permit = self.hold(resource, amount);
            permit.excess = amount;
            self.0.excess[resource as usize].fetch_add(amount, Relaxed);
            permit
        })
    }

    /// Checks new work that may lead to an [`ApiShares::charge`].
    ///
    /// # Errors
    /// Charges have taken the API beyond its share, and it still is. The rejection is counted.
    #[inline]
    pub fn check_excess(&self, resource: Resource) -> Result<(), Shed> {
        if self.has_excess(resource) {
            return Err(self.shed(resource));
        }
        Ok(())
    }

    /// Whether [`ApiShares::check_excess`] would fail. It counts no rejection.
    #[must_use]
    #[inline]
    pub fn has_excess(&self, resource: Resource) -> bool {
        self.0.excess[resource as usize].load(Relaxed) > 0
            && !self.may_add(resource, 0, self.total(resource).used.load(Relaxed))
    }

    /// Counts a rejection.
    #[cold]
    pub fn shed(&self, resource: Resource) -> Shed {
        self.0.shed[resource as usize].fetch_add(1, Relaxed);
        Shed(resource)
    }

    /// Returns how much of a resource the API holds.
    #[must_use]
    #[inline]
    pub fn held(&self, resource: Resource) -> usize {
        self.0.held[resource as usize].load(Relaxed)
    }

    /// Returns the number of the API's rejections for a resource.
    #[must_use]
    pub fn shed_count(&self, resource: Resource) -> u64 {
        self.0.shed[resource as usize].load(Relaxed)
    }

    /// Whether more than half of a resource is in use, so that what is idle should be released.
    #[must_use]
    pub fn is_scarce(&self, resource: Resource) -> bool {
        let total = self.total(resource);
        total.used.load(Relaxed) > total.limit / 2
            || resource.open_files() > 0 && self.is_scarce(Resource::OpenFiles)
    }

    /// Whether a clone or a permit exists.
    pub(super) fn is_referenced(&self) -> bool {
        Arc::strong_count(&self.0) > 1
    }

    fn total(&self, resource: Resource) -> &Total {
        &self.0.totals[resource as usize]
    }

    /// `used` includes `amount`. An API that holds nothing gets whatever is free.
    fn may_add(&self, resource: Resource, amount: usize, used: usize) -> bool {
        let held = self.held(resource);
        let used = used.saturating_add(self.0.excess[resource as usize].load(Relaxed));
        held == 0
            || self
                .total(resource)
                .is_within_threshold(held.saturating_add(amount), used)
    }

    fn hold(&self, resource: Resource, amount: usize) -> Permit {
        self.0.held[resource as usize].fetch_add(amount, Relaxed);
        Permit {
            shares: self.clone(),
            resource,
            amount,
            excess: 0,
            files: None,
        }
    }
}

impl PartialEq for ApiShares {
    #[inline]
    fn eq(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }
}

impl fmt::Debug for ApiShares {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("ApiShares").field(self.api()).finish()
    }
}

/// An amount of a resource that an API holds until this is dropped.
#[derive(Debug)]
#[must_use]
pub struct Permit {
    shares: ApiShares,
    resource: Resource,
    amount: usize,
    /// The part of `amount` that was charged beyond the share.
    excess: usize,
    /// The file descriptors of connections.
    files: Option<Box<Permit>>,
}

impl Permit {
    /// Returns the shares that it counts against.
    #[must_use]
    #[inline]
    pub fn shares(&self) -> &ApiShares {
        &self.shares
    }

    /// Raises its amount to `amount`, if that is more. It is not for connections.
    ///
    /// # Errors
    /// As [`ApiShares::acquire`]; the permit is then unchanged.
    pub fn grow_to(&mut self, amount: usize) -> Result<(), Shed> {
        if amount > self.amount {
            let mut more = self.shares.acquire(self.resource, amount - self.amount)?;
            self.amount += std::mem::take(&mut more.amount);
        }
        Ok(())
    }

    /// Moves it to another API of the same edge, as when a connection is routed.
    ///
    /// # Errors
    /// As [`ApiShares::acquire`]; the permit is then unchanged.
    pub fn transfer(&mut self, to: &ApiShares) -> Result<(), Shed> {
        let (resource, amount) = (self.resource, self.amount);
        if self.shares == *to {
            return Ok(());
        }
        if self.excess > 0 || !to.may_add(resource, amount, to.total(resource).used.load(Relaxed)) {
            return Err(to.shed(resource));
        }
        if let Some(files) = &mut self.files {
            files.transfer(to)?;
        }
        to.0.held[resource as usize].fetch_add(amount, Relaxed);
        let from = std::mem::replace(&mut self.shares, to.clone());
        from.0.held[resource as usize].fetch_sub(amount, Relaxed);
        Ok(())
    }
}

impl Drop for Permit {
    fn drop(&mut self) {
        self.shares.0.held[self.resource as usize].fetch_sub(self.amount, Relaxed);
        self.shares
            .total(self.resource)
            .used
            .fetch_sub(self.amount - self.excess, Relaxed);
        if self.excess > 0 {
            self.shares.0.excess[self.resource as usize].fetch_sub(self.excess, Relaxed);
        }
    }
}
