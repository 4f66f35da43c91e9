//! Broker login of the edge: with its own credentials, or with credentials that expressions compute
//! for each client.
//!
//! Expressions about clients are evaluated once per connection, so one client's credentials never
//! reach another's connection.

mod aws;
mod bound;
mod compile;
mod credential_template;
mod salted;
mod sasl_exchange;
#[cfg(test)]
mod tests;
mod token;

pub use self::{
    bound::{BoundLogin, LoginError},
    compile::{Login, RoundTrip},
    salted::SaltedPasswords,
    sasl_exchange::log_in,
};
