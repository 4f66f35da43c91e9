//! Which messages one direction of a connection carries.

/// What one direction of a connection carries.
#[derive(Clone, Copy, Debug)]
pub(crate) enum MessageKind {
    Requests,
    Responses,
}
