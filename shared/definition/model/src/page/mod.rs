//! The manifest `Page`: documentation of an API or of the portal.

mod gravitee;
mod import;
mod kind;
mod metadata;
pub(crate) mod read;
mod spec;
#[cfg(test)]
mod tests;

pub use self::{
    gravitee::{STORED_MARK, access_from_gravitee, from_gravitee, to_gravitee},
    import::{documentation, not_kept},
    kind::{PageType, parse_description},
    metadata::{Metadata, metadata},
    read::{DEPTH_MAX, PAGE, TEXT_BYTES_MAX, is_language},
    spec::{Access, Attachment, Page, TemplateMode, Translation, Visibility, free_name},
};
