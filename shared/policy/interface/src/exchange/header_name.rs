//! Header names that differ in HTTP, but that some upstreams cannot distinguish.
//!
//! CGI and the interfaces derived from it (WSGI, Rack, PHP) map `X-User`, `X_User` and `X.User` to
//! one variable.

use crate::byte_search::any_byte;

/// Whether a header name has a character other than letters, digits and `-`.
#[must_use]
#[inline]
pub fn is_unusual_name(name: &[u8]) -> bool {
    any_byte(name, |byte| !byte.is_ascii_alphanumeric() & (byte != b'-'))
}

/// Whether two header names are equal when case is ignored and all separators count as `-`.
#[must_use]
#[inline]
pub fn are_lookalike_names(one: &[u8], other: &[u8]) -> bool {
    let fold = |byte: &u8| byte.is_ascii_alphanumeric().then_some(byte | 0x20);
    one.len() == other.len() && one.iter().map(fold).eq(other.iter().map(fold))
}
