//! A message body that streams: from a client, from an upstream, or made here.

mod error;
mod http2;
mod observed;
mod stream;
mod trailed;

pub(crate) use self::http2::Sender;
pub use self::{
    error::BodyError,
    http2::Http2Body,
    observed::{BodyEnd, ObservedBody},
    stream::Body,
};
