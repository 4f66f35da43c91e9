//! Shares the resources of a node among its callers.
//!
//! Work that ends soon waits in a [`FairQueue`], where callers take turns. What a client holds for as long as it likes,
//! such as a stream, is counted by a [`FairLimit`], which rejects the largest users first. Withdrawals of access have
//! instances of their own, in a [`ByPriority`].
//!
//! The authentication layer runs each call in the [scope](Caller::scope) of its [`Caller`], so code that knows nothing
//! of calls can still charge the right one.

mod caller;
mod limit;
mod priority;
mod queue;
mod resource;

pub use self::{
    caller::{Caller, network_of},
    limit::{FairLimit, LimitPermit},
    priority::{ActionLookup, ByPriority, Priority},
    queue::{Concurrency, FairQueue, QueuePermit},
    resource::SharedResource,
};
