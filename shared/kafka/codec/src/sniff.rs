//! Detects other protocols on a Kafka port.

/// A protocol other than Kafka.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OtherProtocol {
    /// A TLS handshake on a plaintext port.
    #[error("a TLS client on a port without TLS")]
    TlsHello,
    /// A TLS alert: the peer requires or rejects TLS.
    #[error("a TLS alert")]
    TlsAlert,
    /// An HTTP request or response.
    #[error("HTTP")]
    Http,
}

/// Recognises other protocols by the four bytes of a frame's length prefix. As lengths they are all
/// 350 MB or more, larger than any accepted request or real response.
#[must_use]
pub fn detect_protocol(length: [u8; 4]) -> Option<OtherProtocol> {
    match &length {
        [0x16, 0x03, ..] => Some(OtherProtocol::TlsHello),
        [0x15, 0x03, ..] => Some(OtherProtocol::TlsAlert),
        b"GET " | b"POST" | b"PUT " | b"HEAD" | b"DELE" | b"OPTI" | b"PATC" | b"CONN" | b"PRI "
        | b"HTTP" => Some(OtherProtocol::Http),
        _ => None,
    }
}
