//! Classification of header fields by their meaning for the connection (RFC 9110 §7.6).

/// Distinguishes the fields that matter to this hop from all others.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FieldKind {
    /// Any other field.
    Other,
    /// `Connection`.
    Connection,
    /// `Content-Length`.
    ContentLength,
    /// `Date`.
    Date,
    /// `Expect`.
    Expect,
    /// `Host`.
    Host,
    /// Always hop-by-hop, regardless of `Connection`, and otherwise ignored here.
    HopByHop,
    /// `TE`.
    Te,
    /// `Transfer-Encoding`.
    TransferEncoding,
    /// `Upgrade`.
    Upgrade,
}

impl FieldKind {
    /// Classifies a field by its name, case-insensitively. The length alone separates most names.
    #[must_use]
    #[inline]
    pub fn of(name: &[u8]) -> Self {
        match name.len() {
            2 if eq_token(name, b"te") => Self::Te,
            4 if eq_token(name, b"host") => Self::Host,
            4 if eq_token(name, b"date") => Self::Date,
            6 if eq_token(name, b"expect") => Self::Expect,
            7 if eq_token(name, b"upgrade") => Self::Upgrade,
            10 if eq_token(name, b"connection") => Self::Connection,
            10 if eq_token(name, b"keep-alive") => Self::HopByHop,
            14 if eq_token(name, b"content-length") => Self::ContentLength,
            14 if eq_token(name, b"http2-settings") => Self::HopByHop,
            16 if eq_token(name, b"proxy-connection") => Self::HopByHop,
            17 if eq_token(name, b"transfer-encoding") => Self::TransferEncoding,
            _ => Self::Other,
        }
    }

    /// Whether all fields of this kind have one name.
    #[inline]
    pub(super) fn has_single_name(self) -> bool {
        !matches!(self, Self::Other | Self::HopByHop)
    }

    /// Whether the field is hop-by-hop.
    #[must_use]
    pub fn is_hop_by_hop(self) -> bool {
        matches!(
            self,
            Self::Connection | Self::HopByHop | Self::Te | Self::TransferEncoding
        )
    }
}

/// Whether the token `name` equals `expected` case-insensitively, without a branch per byte.
/// Setting bit 0x20 lower-cases a letter, and turns no other token character into a letter, digit
/// or hyphen.
#[inline]
fn eq_token<const LENGTH: usize>(name: &[u8], expected: &[u8; LENGTH]) -> bool {
    let Some((name, [])) = name.split_first_chunk::<LENGTH>() else {
        return false;
    };
    let differences = name.iter().zip(expected);
    differences.fold(0, |all, (byte, expected)| all | (byte | 0x20) ^ expected) == 0
}
