//! The form of a rule.

/// The workspace crates that a crate may use, and the crates that it must never use.
pub(crate) struct Rule {
    pub(crate) name: &'static str,
    pub(crate) workspace: &'static [&'static str],
    pub(crate) never: &'static [&'static str],
}

/// Forbidden for sans-I/O crates: runtimes, sockets, clocks.
pub(super) const RUNTIME: &[&str] = &["tokio", "tonic", "hyper", "tracing", "rand"];

/// Forbidden for sans-I/O crates that are also independent of the wire protocol.
pub(super) const PURE: &[&str] = &[
    "tokio",
    "tonic",
    "hyper",
    "tracing",
    "rand",
    "tidegate-proto",
];

/// Returns the rule of a crate that uses no other of the workspace.
pub(super) const fn leaf(name: &'static str, never: &'static [&'static str]) -> Rule {
    Rule {
        name,
        workspace: &[],
        never,
    }
}
