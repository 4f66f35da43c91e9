//! The client of one cluster: its connections, its metadata and its producers.

mod connections;
mod metadata;
mod producer;

pub use self::connections::Client;
pub(crate) use self::{
    connections::REQUEST_TIMEOUT,
    metadata::{FRESH, USUAL_AGE},
};
