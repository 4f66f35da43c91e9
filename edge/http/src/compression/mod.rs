//! Compresses responses, as a `compression` step has asked (RFC 9110 §8.4 and §12.5.3).

mod accept;
mod encoder;
mod entity_tag;
mod response;

pub(crate) use self::{
    entity_tag::{repeat_held_tag, restore_tags},
    response::compress,
};
