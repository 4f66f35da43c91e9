//! Telling what is spoken on a port by those who do not speak Kafka.

/// What arrived instead of a frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Foreign {
    /// The beginning of a TLS session, where none is expected.
    #[error("a TLS client on a port without TLS")]
    TlsHello,
    /// A TLS alert: the other side wants TLS, or refuses it.
    #[error("a TLS alert")]
    TlsAlert,
    /// An HTTP request or response.
    #[error("HTTP")]
    Http,
}

/// Recognises other protocols by the four bytes where a frame has its length. Read as lengths, all of these are larger than
/// any request that is accepted, and than responses ever are: 350 MB and more.
#[must_use]
pub fn foreign(length: [u8; 4]) -> Option<Foreign> {
    match &length {
        [0x16, 0x03, ..] => Some(Foreign::TlsHello),
        [0x15, 0x03, ..] => Some(Foreign::TlsAlert),
        b"GET " | b"POST" | b"PUT " | b"HEAD" | b"DELE" | b"OPTI" | b"PATC" | b"CONN" | b"PRI "
        | b"HTTP" => Some(Foreign::Http),
        _ => None,
    }
}
