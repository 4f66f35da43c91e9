//! The codes of the findings that both the command and a node know.

/// An API needs an asset that cannot move. It is void once the asset is repaired here.
pub const WAITS_FOR_ASSET: &str = "waits-for-asset";
/// A run has undone its own stop of an object that was edited here.
pub const RESUMED: &str = "resumed";
