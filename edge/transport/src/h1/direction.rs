//! Which messages one direction of a connection carries.

/// The kind of message that one direction of a connection carries.
#[derive(Clone, Copy, Debug)]
pub(crate) enum MessageKind {
    Requests,
    Responses,
}
