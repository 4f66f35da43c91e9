//! Reads the bytes of a key store from a file or from Base64.

use std::io::Read as _;
use std::path::PathBuf;
use std::sync::OnceLock;
use std::{fs, io};

use base64::Engine as _;
use base64::prelude::BASE64_STANDARD;

use crate::error::StoreError;

/// Maximum size of a certificate or key file, in bytes. A system trust store is about a quarter of
/// it.
const FILE_BYTES_MAX: u64 = 1024 * 1024;

/// Unset: every file can be read. Like file permissions, it is a property of the process.
static DIRECTORIES: OnceLock<Vec<PathBuf>> = OnceLock::new();

/// Confines [`read_file`] to these directories for the life of the process. Only the first call has an effect.
pub fn confine_files(directories: Vec<PathBuf>) {
    DIRECTORIES.get_or_init(|| directories);
}

/// Resolves `..` and symbolic links, and requires the result to be in one of `directories`.
fn confined(file: &str, directories: &[PathBuf]) -> io::Result<PathBuf> {
    let file = fs::canonicalize(file)?;
    let mut directories = directories.iter().flat_map(fs::canonicalize);
    if directories.any(|directory| file.starts_with(directory)) {
        return Ok(file);
    }
    let problem = "not in a directory of the edge's setting store-dirs";
    Err(io::Error::new(io::ErrorKind::PermissionDenied, problem))
}

/// Reads a certificate or key file. A definition may name any path, and reading a device or pipe
/// could block forever.
///
/// # Errors
/// The file cannot be read, is outside [the allowed directories](confine_files), is not a regular file, or is
/// longer than 1 MiB.
pub fn read_file(file: &str) -> io::Result<Vec<u8>> {
    let file = match DIRECTORIES.get() {
        Some(directories) => confined(file, directories)?,
        None => file.into(),
    };
    let metadata = fs::metadata(&file)?;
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
