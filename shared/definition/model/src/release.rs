//! The versions of the programs.

/// Returns the major, minor and patch number of a version, which may end in a commit. They order the releases.
#[must_use]
pub fn numbers(version: &str) -> Vec<u64> {
    let parts = version.split(|c: char| !c.is_ascii_digit()).take(3);
    parts.map_while(|part| part.parse().ok()).collect()
}
