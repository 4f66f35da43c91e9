//! Reads the bytes of a key store from a file or from Base64.

use std::io::Read as _;
use std::{fs, io};

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;

use crate::error::StoreError;

/// Maximum size of a certificate or key file, in bytes. A system trust store is about a quarter of
/// it.
const FILE_BYTES_MAX: u64 = 1024 * 1024;

/// Reads a certificate or key file. A definition may name any path, and reading a device or pipe
/// could block forever.
///
/// # Errors
/// The file cannot be read, is not a regular file, or is longer than 1 MiB.
pub fn read_file(file: &str) -> io::Result<Vec<u8>> {
    let metadata = fs::metadata(file)?;
    if !metadata.is_file() {
        return Err(io::Error::other("not a regular file"));
    }
    if metadata.len() > FILE_BYTES_MAX {
        return Err(io::ErrorKind::FileTooLarge.into());
    }
    let mut content = Vec::new();
    fs::File::open(file)?
        .take(FILE_BYTES_MAX)
        .read_to_end(&mut content)?;
    Ok(content)
}

/// Decodes inline store content, which is PEM or base64.
///
/// # Errors
/// [`StoreError::Base64`] if it is neither.
pub fn decode_content(text: &str) -> Result<Vec<u8>, StoreError> {
    if text.contains("-----BEGIN") {
        return Ok(text.as_bytes().to_vec());
    }
    let compact: String = text.split_whitespace().collect();
    BASE64_STANDARD.decode(compact).map_err(StoreError::Base64)
}
