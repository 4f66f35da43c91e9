//! Who is charged for the use of a resource.

use std::{
    net::{IpAddr, Ipv6Addr},
    sync::Arc,
};

tokio::task_local! {
    static CURRENT: Caller;
}

/// The holder of one share.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Caller {
    /// A user, by name. More tokens or sessions give a user no larger share.
    User(Arc<str>),
    /// A token with a role, by ID.
    Token(Arc<str>),
    /// An edge, by ID.
    Edge(Arc<str>),
    /// The clients without credentials in one [network](network_of).
    Anonymous(Option<IpAddr>),
    /// The writes that hold a lock. Other callers wait for them, so they must not queue behind their own caller's work.
    LockHolder,
    /// The background work of the cluster.
    Node,
}

impl Caller {
    /// Returns the caller of a client that is known only by its address.
    pub fn anonymous(address: Option<IpAddr>) -> Self {
        Self::Anonymous(address.map(network_of))
    }

    /// Returns the caller that this task works for, or [`Caller::Node`] outside any scope.
    pub fn current() -> Self {
        CURRENT.try_with(Self::clone).unwrap_or(Self::Node)
    }

    /// Runs `work` with this as the current caller. A task that it spawns needs a scope of its own.
    pub fn scope<F: Future>(self, work: F) -> impl Future<Output = F::Output> {
        CURRENT.scope(self, work)
    }
}

/// Returns an IPv4 address as it is, and of IPv6 the /64, all of which one client can use.
pub fn network_of(address: IpAddr) -> IpAddr {
    match address.to_canonical() {
        IpAddr::V4(address) => address.into(),
        IpAddr::V6(address) => Ipv6Addr::from_bits(address.to_bits() >> 64 << 64).into(),
    }
}
