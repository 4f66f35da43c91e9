//! Sanity check of credentials before a directory is queried.

/// Longest name or password in bytes.
const BYTES_MAX: usize = 1024;

/// Whether the credentials are worth querying. A directory may treat an empty password as an
/// anonymous bind and accept it (RFC 4513 §5.1.2).
pub(crate) fn are_plausible(user: &str, password: &str) -> bool {
    let fits = |text: &str| !text.is_empty() && text.len() <= BYTES_MAX;
    fits(user) && fits(password)
}
