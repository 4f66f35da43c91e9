//! Uploaded files: their storage, their use by other resources, and the service.

mod access;
mod service;
mod stored;
mod upload;
mod uses;

pub(crate) use self::{
    access::may_watch,
    service::MediaService,
    stored::{MEDIA, Media, content, find, hash_of, is_internal, of_api},
    upload::put,
    uses::{conflict_with_deletion, require, require_image, use_keys},
};
