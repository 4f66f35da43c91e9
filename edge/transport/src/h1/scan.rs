//! Extracts heads from bytes that arrive incrementally.

use std::sync::LazyLock;

use bytes::{Bytes, BytesMut};
use memchr::memmem::Finder;

use super::HeadError;

/// The CR LF of the last line, followed by the empty line.
static END: LazyLock<Finder<'static>> = LazyLock::new(|| Finder::new(b"\r\n\r\n"));

/// Remembers how far a head has been scanned, so that each byte is scanned once however it arrives.
#[derive(Debug, Default)]
pub(crate) struct HeadScan {
    scanned: usize,
}

impl HeadScan {
    /// Takes the head off the front of `input`; returns it parsed and as text, or `None` if more bytes are needed. `input`
    /// may only grow between two calls, and is unchanged after an error.
    ///
    /// `read` parses the head at the front of a text and returns it with its length.
    pub(crate) fn take<T>(
        &mut self,
        input: &mut BytesMut,
        bytes_max: usize,
        read: impl Fn(&[u8]) -> Result<(T, usize), HeadError>,
    ) -> Result<Option<(T, Bytes)>, HeadError> {
        if input.is_empty() {
            return Ok(None);
        }
        // Most heads arrive whole, and parsing one finds its end. An error here may only mean that bytes are missing.
        if self.scanned == 0
            && let Ok((head, length)) = read(&input[..])
            && length <= bytes_max
        {
            return Ok(Some((head, input.split_to(length).freeze())));
        }
        let Some(length) = self.find_end(input, bytes_max)? else {
            return Ok(None);
        };
        let (head, _length) = read(&input[..length])?;
        Ok(Some((head, input.split_to(length).freeze())))
    }

    /// Looks for the empty line that ends the head at the front of `input`.
    ///
    /// Returns the head's length with that line, or `None` if more bytes are needed. Lines must end
    /// with CR LF. RFC 9112 §2.2 allows accepting a bare LF, but parsers that differ on it enable
    /// smuggling, so it is rejected, and immediately, since the empty line may never come. In a
    /// complete head, the line parser detects it.
    pub(super) fn find_end(
        &mut self,
        input: &[u8],
        bytes_max: usize,
    ) -> Result<Option<usize>, HeadError> {
        if input.len() == self.scanned && input.len() < bytes_max {
            return Ok(None);
        }
        let window = &input[..input.len().min(bytes_max)];
        if window.starts_with(b"\r\n") {
            return Ok(Some(2));
        }
        let from = self.scanned.saturating_sub(3);
        if let Some(offset) = END.find(&window[from..]) {
            self.scanned = 0;
            return Ok(Some(from + offset + 4));
        }
        if has_bare_line_feed(window, self.scanned) {
            return Err(HeadError::BareLineFeed);
        }
        self.scanned = window.len();
        if input.len() >= bytes_max {
            Err(HeadError::TooLarge)
        } else {
            Ok(None)
        }
    }
}

/// Whether `text` has a line feed without a carriage return at `from` or later.
pub(super) fn has_bare_line_feed(text: &[u8], from: usize) -> bool {
    let mut feeds = memchr::memchr_iter(b'\n', &text[from..]).map(|offset| from + offset);
    feeds.any(|feed| feed == 0 || text[feed - 1] != b'\r')
}
