//! The closed set of error kinds that every error maps to. `tidegate-wire` derives protocol status
//! codes from it.

/// A protocol-independent error category.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum ErrorKind {
    /// The input is invalid.
    InvalidArgument,
    /// The resource does not exist.
    NotFound,
    /// The resource already exists.
    AlreadyExists,
    /// The resource was modified concurrently; read it again and retry.
    Conflict,
    /// The resource's current state does not allow the operation.
    FailedPrecondition,
    /// The caller is not authenticated.
    Unauthenticated,
    /// The caller may not do this.
    PermissionDenied,
    /// A limit was reached.
    ResourceExhausted,
    /// The requested position is no longer retained.
    OutOfRange,
    /// The service is temporarily unavailable; a retry may succeed.
    Unavailable,
    /// The operation timed out; its outcome may be unknown.
    DeadlineExceeded,
    /// The caller cancelled the operation or disconnected.
    Cancelled,
    /// This build does not support the operation.
    Unimplemented,
    /// Stored or transmitted data is corrupt.
    DataLoss,
    /// An internal bug.
    Internal,
}

/// Which side an error comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum ErrorSource {
    /// The client.
    Downstream,
    /// The backend.
    Upstream,
    /// Tidegate itself.
    Internal,
}

impl ErrorKind {
    /// True when the same request may succeed later without being changed.
    #[must_use]
    pub const fn is_retryable(self) -> bool {
        match self {
            Self::Unavailable | Self::DeadlineExceeded | Self::ResourceExhausted => true,
            Self::InvalidArgument
            | Self::NotFound
            | Self::AlreadyExists
            | Self::Conflict
            | Self::FailedPrecondition
            | Self::Unauthenticated
            | Self::PermissionDenied
            | Self::OutOfRange
            | Self::Cancelled
            | Self::Unimplemented
            | Self::DataLoss
            | Self::Internal => false,
        }
    }
}
