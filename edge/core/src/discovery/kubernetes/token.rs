//! Token files. The author of a definition chooses both the file and the server that receives it.

use std::io;

use http::HeaderValue;

use crate::discovery::provider::DiscoveryError;

/// Largest token.
const TOKEN_BYTES_MAX: usize = 64 * 1024;

/// Reads the token for one request: Kubernetes replaces it before it expires.
pub(super) fn bearer(file: &str) -> Result<HeaderValue, DiscoveryError> {
    let failed = |source| DiscoveryError::File {
        file: file.into(),
        source,
    };
    let content = tidegate_keystore::read_file(file).map_err(failed)?;
    let token = content.strip_prefix("\u{feff}".as_bytes());
    let token = token.unwrap_or(&content).trim_ascii();
    // Wider than RFC 6750, as real tokens are (Rancher's have a colon), but it excludes JSON, settings and binary keys.
    let is_allowed = |byte: &u8| byte.is_ascii_graphic() && *byte != b'"';
    let is_token = (1..=TOKEN_BYTES_MAX).contains(&token.len()) && token.iter().all(is_allowed);
    let value = HeaderValue::from_bytes(&[b"Bearer ", token].concat());
    let mut value = value.ok().filter(|_| is_token).ok_or_else(|| {
        let problem = "expected one bearer token of at most 64 KiB, without spaces or quotes";
        failed(io::Error::new(io::ErrorKind::InvalidData, problem))
    })?;
    value.set_sensitive(true);
    Ok(value)
}
