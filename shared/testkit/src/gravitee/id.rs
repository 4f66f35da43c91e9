//! UUIDs that sort in no useful order, and end with the index of their object, so that a lookup needs no search.

use aws_lc_rs::digest::{SHA256, digest};

/// Returns the same UUID for the same arguments.
pub(super) fn uuid(namespace: &str, index: usize) -> String {
    let hash = hex::encode(digest(&SHA256, format!("{namespace}/{index}").as_bytes()));
    format!(
        "{}-{}-4{}-8{}-{index:012x}",
        &hash[..8],
        &hash[8..12],
        &hash[12..15],
        &hash[15..18]
    )
}

/// Returns the index from which [`uuid`] has made `id`.
pub(super) fn index_of(namespace: &str, id: &str) -> Option<usize> {
    let index = usize::from_str_radix(id.get(24..)?, 16).ok()?;
    (uuid(namespace, index) == id).then_some(index)
}
