//! What a field means to the connection it came over (RFC 9110 §7.6).

/// Fields that mean something to this hop, apart from all others.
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
    /// Ends at this hop whatever `Connection` says, and means nothing here.
    HopByHop,
    /// `TE`.
    Te,
    /// `Transfer-Encoding`.
    TransferEncoding,
    /// `Upgrade`.
    Upgrade,
}

impl FieldKind {
    /// What a field is by its name, a token in any case. The length tells most names apart.
    #[must_use]
    pub fn of(name: &[u8]) -> Self {
        match name.len() {
            2 if is(name, b"te") => Self::Te,
            4 if is(name, b"host") => Self::Host,
            4 if is(name, b"date") => Self::Date,
            6 if is(name, b"expect") => Self::Expect,
            7 if is(name, b"upgrade") => Self::Upgrade,
            10 if is(name, b"connection") => Self::Connection,
            10 if is(name, b"keep-alive") => Self::HopByHop,
            14 if is(name, b"content-length") => Self::ContentLength,
            14 if is(name, b"http2-settings") => Self::HopByHop,
            16 if is(name, b"proxy-connection") => Self::HopByHop,
            17 if is(name, b"transfer-encoding") => Self::TransferEncoding,
            _ => Self::Other,
        }
    }

    /// Whether all fields of this kind have one name.
    #[inline]
    pub(super) fn is_one_name(self) -> bool {
        !matches!(self, Self::Other | Self::HopByHop)
    }

    /// Whether the field ends at this hop.
    #[must_use]
    pub fn is_hop_by_hop(self) -> bool {
        matches!(
            self,
            Self::Connection | Self::HopByHop | Self::Te | Self::TransferEncoding
        )
    }
}

/// Whether the token `name` is `wanted` in any case, without a branch per byte. Setting the bit 0x20 makes a letter
/// small, and no other character of a token becomes a letter, a digit or a hyphen by it.
#[inline]
fn is<const LENGTH: usize>(name: &[u8], wanted: &[u8; LENGTH]) -> bool {
    let Some((name, [])) = name.split_first_chunk::<LENGTH>() else {
        return false;
    };
    let differences = name.iter().zip(wanted);
    differences.fold(0, |all, (byte, wanted)| all | (byte | 0x20) ^ wanted) == 0
}
