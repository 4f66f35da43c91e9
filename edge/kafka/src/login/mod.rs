//! How the edge logs in to a cluster: with credentials of its own, or with those that expressions give for a client.
//!
//! Expressions about clients are evaluated once per connection: what one client's connection uses never reaches another's.

mod aws;
mod bound;
mod compile;
mod phrase;
mod salted;
mod talk;
#[cfg(test)]
mod tests;
mod token;

#[cfg(test)]
pub(crate) use self::talk::log_in;
pub(crate) use self::{
    bound::{BoundLogin, LoginError},
    compile::{Ask, Login},
    salted::SaltedPasswords,
};
