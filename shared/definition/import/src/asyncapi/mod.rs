//! AsyncAPI 2 and 3, as a message API in front of the broker.

mod address;
mod broker;
mod channels;
mod definition;
mod payload;
mod reference;

pub(crate) use definition::import;
