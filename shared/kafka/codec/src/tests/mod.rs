//! Every version of every message, against the types of the `kafka-protocol` crate and the bytes of a client.

mod bounds;
mod clients;
mod fetch;
mod oracle;
mod rejections;
