//! Writes a message as JSON, and stops as soon as the result exceeds a limit.

use std::io::{self, Write};

use prost_reflect::{DynamicMessage, SerializeOptions};
use serde_json::{Serializer, ser::Formatter};

/// Maximum data size in bytes. A decoded value takes many times the space that it takes in a packed list.
pub(crate) const DATA_BYTES_MAX: usize = 4 * 1024 * 1024;
/// Maximum result size in bytes.
pub(super) const RESULT_BYTES_MAX: usize = 16 * 1024 * 1024;
/// Maximum nesting of objects.
const DEPTH_MAX: usize = 128;
/// Maximum nesting of `Any` values, each of which is decoded from a copy of its bytes.
const ANY_DEPTH_MAX: usize = 16;

/// Appends the JSON of a message to `out`.
///
/// # Errors
/// Fails if the message exceeds a limit or has no JSON form. The error may quote the message.
pub(crate) fn write_json(
    message: &DynamicMessage,
    options: &SerializeOptions,
    out: &mut Vec<u8>,
) -> serde_json::Result<()> {
    let mut serializer = Serializer::with_formatter(SizeLimit(out), DepthLimit::default());
    message.serialize_with_options(&mut serializer, options)
}

struct SizeLimit<'a>(&'a mut Vec<u8>);

impl Write for SizeLimit<'_> {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if self.0.len() + bytes.len() > RESULT_BYTES_MAX {
            return Err(io::Error::other(format!(
                "more than {RESULT_BYTES_MAX} bytes of JSON"
            )));
        }
        self.0.write(bytes)
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[derive(Default)]
struct DepthLimit {
    depth: usize,
    /// The depths of the open objects that have a `@type`, as an `Any` does.
    any_depths: Vec<usize>,
}

impl Formatter for DepthLimit {
    fn begin_object<W: ?Sized + Write>(&mut self, writer: &mut W) -> io::Result<()> {
        self.depth += 1;
        if self.depth > DEPTH_MAX || self.any_depths.len() > ANY_DEPTH_MAX {
            return Err(io::Error::other("nested too deeply"));
        }
        writer.write_all(b"{")
    }

    fn end_object<W: ?Sized + Write>(&mut self, writer: &mut W) -> io::Result<()> {
        self.any_depths.pop_if(|depth| *depth == self.depth);
        self.depth -= 1;
        writer.write_all(b"}")
    }

    fn write_string_fragment<W: ?Sized + Write>(
        &mut self,
        writer: &mut W,
        fragment: &str,
    ) -> io::Result<()> {
        if fragment == "@type" && self.any_depths.last() != Some(&self.depth) {
            self.any_depths.push(self.depth);
        }
        writer.write_all(fragment.as_bytes())
    }
}
