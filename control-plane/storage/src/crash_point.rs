//! Named crash points at which a test can abort the process.

#[cfg(not(test))]
pub(crate) fn reach(_name: &str) {}

/// Aborts if the environment selects this crash point.
#[cfg(test)]
pub(crate) fn reach(name: &str) {
    if std::env::var(VARIABLE).is_ok_and(|selected| selected == name) {
        std::process::abort();
    }
}

/// Environment variable that selects the crash point of a re-executed test binary.
#[cfg(test)]
pub(crate) const VARIABLE: &str = "TIDEGATE_TEST_CRASH_POINT";
