//! The JSON encodings of Avro data.

/// How JSON writes what it has no type for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum JsonForm {
    /// As Avro does: branches of unions have their name, and bytes are text with one character for each.
    Avro,
    /// As Protocol Buffers do: values stand for themselves, bytes are Base64, and long numbers may be text.
    Protobuf,
}
