//! Uploaded files: their storage, and their use by other resources.

mod stored;
mod upload;
mod uses;

pub(crate) use self::{
    stored::{MEDIA, all, copies},
    upload::bytes_max,
    uses::{conflict_with_deletion, require, require_image, use_keys, users},
};
pub use self::{
    stored::{Media, content, find, hash_of, of_api},
    upload::put,
    uses::delete,
};
