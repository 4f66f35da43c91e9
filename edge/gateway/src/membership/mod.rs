//! This edge as a member of its cluster: the key it made, the certificate it got for it, and whom it believes.
//!
//! The key never leaves this machine. A certificate is renewed after two thirds of its life; one that has ended is renewed
//! all the same for some days, by the key alone. None of this concerns traffic.

mod call;
mod credentials;
mod keep;
mod state;
mod store;
#[cfg(test)]
mod tests;

pub(crate) use self::{
    credentials::{Credentials, Patience, Unreachable},
    keep::{LOOK_EVERY, keep},
    state::Membership,
    store::StoreError,
};
