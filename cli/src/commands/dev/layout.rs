//! File layout and lock of the `tidegate dev` data directory.

use std::{
    fs::{self, File, TryLockError},
    path::{Path, PathBuf},
};

use serde_json::Value;

use crate::{failure::Failure, output::pretty, private_file};

/// The data directory of one local system, locked while this value lives.
#[derive(Debug)]
pub(super) struct Layout {
    root: PathBuf,
    _lock: File,
}

impl Layout {
    /// Creates the directory if needed, for the user only, and takes its lock.
    pub(super) fn open(root: &Path) -> Result<Self, Failure> {
        let explain = |error| Failure::failed(format!("cannot use {}: {error}", root.display()));
        private_file::create_dir(&root.join("logs")).map_err(explain)?;
        let root = root.canonicalize().map_err(explain)?;
        let lock = File::create(root.join("lock")).map_err(explain)?;
        match lock.try_lock() {
            Ok(()) => Ok(Self { root, _lock: lock }),
            Err(TryLockError::WouldBlock) => Err(Failure::failed(format!(
                "another `tidegate dev` runs in {}: stop it, or pass --data-dir or --ephemeral",
                root.display()
            ))),
            Err(TryLockError::Error(error)) => Err(explain(error)),
        }
    }

    pub(super) fn root(&self) -> &Path {
        &self.root
    }

    pub(super) fn node(&self, number: usize) -> PathBuf {
        self.root.join(format!("control-{number}"))
    }

    pub(super) fn edge(&self, number: usize) -> PathBuf {
        self.root.join(format!("edge-{number}"))
    }

    pub(super) fn log(&self, name: &str) -> PathBuf {
        self.root.join("logs").join(format!("{name}.log"))
    }

    pub(super) fn plan(&self) -> PathBuf {
        self.root.join("dev.json")
    }

    pub(super) fn endpoints(&self) -> PathBuf {
        self.root.join("endpoints.json")
    }

    /// The cluster's CA certificates, written by its first node.
    pub(super) fn ca_certificate(&self) -> PathBuf {
        self.root.join("pki").join("ca.pem")
    }

    /// The key shared by control-plane nodes.
    pub(super) fn cluster_key(&self) -> PathBuf {
        self.root.join("pki").join("cluster.key")
    }

    pub(super) fn web_ca_certificate(&self) -> PathBuf {
        self.root.join("pki").join("web-ca.pem")
    }

    pub(super) fn web_ca_key(&self) -> PathBuf {
        self.root.join("pki").join("web-ca.key")
    }

    pub(super) fn web_certificate(&self) -> PathBuf {
        self.root.join("pki").join("web.pem")
    }

    pub(super) fn web_key(&self) -> PathBuf {
        self.root.join("pki").join("web.key")
    }

    pub(super) fn admin_token(&self) -> PathBuf {
        self.root.join("admin-token")
    }

    /// Join bundle for new edges.
    pub(super) fn join_bundle(&self) -> PathBuf {
        self.root.join("edges.join")
    }

    /// Publishes the addresses; the file appears whole, once everything is ready.
    pub(super) fn write_endpoints(&self, endpoints: &Value) -> Result<(), Failure> {
        private_file::write(&self.endpoints(), pretty(endpoints).as_bytes())
    }

    /// Removes `endpoints.json`, so that clients do not mistake a stopped system for a running one.
    pub(super) fn remove_endpoints(&self) {
        // Missing when the start failed; then there is nothing to withdraw.
        let _ = fs::remove_file(self.endpoints());
    }

    pub(super) fn sample_was_deployed(&self) -> bool {
        self.sample_marker().exists()
    }

    pub(super) fn mark_sample_deployed(&self) -> Result<(), Failure> {
        Ok(fs::write(self.sample_marker(), "")?)
    }

    fn sample_marker(&self) -> PathBuf {
        self.root.join("sample-deployed")
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    #[test]
    fn only_a_new_directory_is_made_private() {
        let mode = |path: &Path| fs::metadata(path).unwrap().permissions().mode() & 0o777;
        let shared = tempfile::tempdir().unwrap();
        fs::set_permissions(shared.path(), fs::Permissions::from_mode(0o755)).unwrap();
        let new = shared.path().join("new");
        Layout::open(&new).unwrap();
        assert_eq!(mode(&new), 0o700);
        Layout::open(shared.path()).unwrap();
        assert_eq!(mode(shared.path()), 0o755);
        assert_eq!(mode(&shared.path().join("logs")), 0o700);
    }
}
