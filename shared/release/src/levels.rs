//! The feature level of each version.

/// The releases that can run beside this one, oldest first, each with its level.
const RELEASES: [(u32, &str); 2] = [(8, "0.4.0"), (9, "0.5.0")];

/// The level of the oldest release that can run beside this one. A node serves clients only from this level on.
pub const MINIMUM: u32 = RELEASES[0].0;

/// The level of this release.
pub const SUPPORTED: u32 = RELEASES[RELEASES.len() - 1].0;

/// Returns the major, minor and patch number of a version, which may end in a commit. They order the releases.
#[must_use]
pub fn numbers(version: &str) -> Vec<u64> {
    let parts = version.split(|c: char| !c.is_ascii_digit()).take(3);
    parts.map_while(|part| part.parse().ok()).collect()
}

/// Returns the level of a program that reports `version`, at most [`SUPPORTED`]; `None` if it is older than [`MINIMUM`].
///
/// Text that is no version, as another client of the gRPC API may send, counts as this release.
#[must_use]
pub fn level_of(version: &str) -> Option<u32> {
    let own = numbers(version);
    let mut newest_first = RELEASES.iter().rev();
    let release = newest_first.find(|(_, first)| own.len() < 3 || own >= numbers(first));
    release.map(|(level, _)| *level)
}

/// Returns the oldest version that has `level` and can run beside this one.
#[must_use]
pub fn version_of(level: u32) -> &'static str {
    let release = RELEASES.iter().find(|(own, _)| *own >= level);
    release.map_or("a later release", |(_, version)| version)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_release_is_this_one() {
        let own = numbers(env!("CARGO_PKG_VERSION"));
        assert_eq!(numbers(version_of(SUPPORTED))[..2], own[..2]);
    }

    #[test]
    fn a_version_has_the_level_of_its_release() {
        for (version, level) in [
            ("0.3.9+7cea6187", None),
            ("0.4.0+7496abaf", Some(8)),
            ("0.4.12", Some(8)),
            ("0.5.0", Some(9)),
            ("0.10.0", Some(SUPPORTED)),
            ("", Some(SUPPORTED)),
        ] {
            assert_eq!(level_of(version), level, "{version}");
        }
    }
}
