//! What each kind of traffic adds to analytics.

mod fixture;
mod messages;
mod outcomes;
mod requests;
