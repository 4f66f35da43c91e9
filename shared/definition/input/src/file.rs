//! Bounded reads of files and standard input.

use std::{
    fs::File,
    io::{self, Read},
    path::Path,
};

use tidegate_model::text::{DecodeError, decode};

/// Maximum size in bytes of a settings, certificate, key or token file.
pub const TEXT_BYTES_MAX: usize = 4 * 1024 * 1024;

/// A file that cannot be read. The message names the file and includes the cause.
#[derive(Debug, thiserror::Error)]
#[error("cannot read {name}: {cause}")]
pub struct ReadError {
    name: String,
    cause: Cause,
}

#[derive(Debug, thiserror::Error)]
enum Cause {
    #[error(transparent)]
    Io(#[from] io::Error),
    #[error("it is larger than {0} bytes")]
    TooLarge(usize),
    #[error(transparent)]
    Encoding(DecodeError),
}

impl ReadError {
    fn new(path: &Path, cause: Cause) -> Self {
        let name = path.display().to_string();
        Self { name, cause }
    }
}

/// Reads a file without decoding it. The limit also applies to pipes and devices, whose size is not
/// known in advance.
///
/// # Errors
/// Fails if the file cannot be read or has more than `bytes_max` bytes.
pub fn read_bytes(path: &Path, bytes_max: usize) -> Result<Vec<u8>, ReadError> {
    let file = File::open(path).map_err(Cause::Io);
    let content = file.and_then(|file| read_bounded(file, bytes_max));
    content.map_err(|cause| ReadError::new(path, cause))
}

/// Reads standard input to its end.
///
/// # Errors
/// As [`read_bytes`].
pub fn read_stdin(bytes_max: usize) -> Result<Vec<u8>, ReadError> {
    read_bounded(io::stdin().lock(), bytes_max).map_err(|cause| ReadError {
        name: "standard input".to_owned(),
        cause,
    })
}

/// Reads and decodes a text file of at most [`TEXT_BYTES_MAX`].
///
/// # Errors
/// As [`read_bytes`], or with the position of bytes that cannot be decoded.
pub fn read_text(path: &Path) -> Result<String, ReadError> {
    let content = read_bytes(path, TEXT_BYTES_MAX)?;
    match decode(&content) {
        Ok(text) => Ok(text.into_owned()),
        Err(error) => Err(ReadError::new(path, Cause::Encoding(error))),
    }
}

fn read_bounded(source: impl Read, bytes_max: usize) -> Result<Vec<u8>, Cause> {
    let mut content = Vec::new();
    source
        .take(bytes_max as u64 + 1)
        .read_to_end(&mut content)?;
    if content.len() > bytes_max {
        return Err(Cause::TooLarge(bytes_max));
    }
    Ok(content)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_is_decoded_and_errors_name_the_file() {
        let file = tempfile::NamedTempFile::new().unwrap();
        std::fs::write(&file, b"\xFF\xFEa\0\r\0\n\0").unwrap();
        assert_eq!(read_text(file.path()).unwrap(), "a\n");
        std::fs::write(&file, b"caf\xE9").unwrap();
        let name = file.path().display();
        assert_eq!(
            read_text(file.path()).unwrap_err().to_string(),
            format!("cannot read {name}: line 1, column 4: invalid UTF-8; save the file as UTF-8")
        );
    }

    #[test]
    fn an_endless_source_is_read_up_to_the_limit() {
        assert!(matches!(
            read_bounded(io::repeat(b'a'), 10),
            Err(Cause::TooLarge(10))
        ));
        assert_eq!(read_bounded(&b"abc"[..], 3).unwrap(), b"abc");
    }
}
