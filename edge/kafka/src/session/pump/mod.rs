//! A client and its broker: requests go in, responses come out, in the order of the requests.
//!
//! Both directions are one task. What the edge answers itself waits for its turn between the answers of the broker.

mod counting;
mod inward;
mod outward;
mod quotas;
mod run;
mod streaming;
mod turns;

pub(super) use self::run::{Pump, Renewal};
