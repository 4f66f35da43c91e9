//! The JSON encodings of Avro data.

/// JSON representation of types that JSON lacks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum JsonForm {
    /// Avro's JSON encoding: union branches are tagged by name, and bytes are strings with one
    /// character per byte.
    Avro,
    /// The Protocol Buffers mapping: union values are untagged, bytes are Base64, and longs may be
    /// strings.
    Protobuf,
}
