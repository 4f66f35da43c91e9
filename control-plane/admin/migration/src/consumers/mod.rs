//! Stores applications and subscriptions.

mod applications;
mod subscriptions;
#[cfg(test)]
mod tests;

pub(crate) use self::{applications::Applications, subscriptions::Subscriptions};
