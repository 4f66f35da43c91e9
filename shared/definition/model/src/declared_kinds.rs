//! The manifests that are stored in another form.

use crate::document::PlainKind;

/// The kinds whose manifests are validated like those of plain kinds, but describe something that is stored in another
/// form.
pub const DECLARED_KINDS: [&PlainKind; 3] = [
    &crate::access::USER_MANIFEST,
    &crate::access::MEMBERS,
    &crate::media::MEDIA_MANIFEST,
];
