//! One broker for all tests of a process.

use std::{
    process::{Child, Command, Stdio},
    sync::OnceLock,
};

use anyhow::anyhow;

use super::Kafka;

/// Removes a directory when standard input closes, after the broker in it has been killed.
pub(crate) const REMOVE_AT_EXIT: &str = r#"read -r _; sleep 1; rm -rf "$0""#;

impl Kafka {
    /// Returns a cluster of one broker, with node ID 1, that runs until this process exits.
    ///
    /// For tests that change no broker setting or ACL, and whose topic and group names no other
    /// test of the process uses.
    ///
    /// # Errors
    /// As [`Kafka::start`].
    pub fn shared() -> anyhow::Result<&'static Self> {
        static SHARED: OnceLock<anyhow::Result<(Kafka, Child)>> = OnceLock::new();
        let started = SHARED.get_or_init(|| {
            let kafka = Self::start(&[1])?;
            // A static is never dropped, so another process has to remove the files.
            let cleanup = Command::new("sh")
                .args(["-c", REMOVE_AT_EXIT])
                .arg(kafka.directory.path())
                .stdin(Stdio::piped())
                .stdout(Stdio::null())
                .stderr(Stdio::null())
                .spawn()?;
            Ok((kafka, cleanup))
        });
        match started {
            Ok((kafka, _cleanup)) => Ok(kafka),
            Err(error) => Err(anyhow!("the shared broker did not start: {error:#}")),
        }
    }
}
