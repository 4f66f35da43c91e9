//! Durable file-system operations, and aborting the process when they fail.

use std::{
    cell::Cell,
    error::Error as StdError,
    fs::{self, File},
    io,
    os::unix::fs::DirBuilderExt as _,
    panic::resume_unwind,
    path::Path,
    process,
};

use crate::Error;

/// The OS message for a full disk.
const NO_SPACE: &str = "No space left on device";
/// The OS message for the per-process or system-wide open-file limit.
const NO_FILES: &str = "Too many open files";
/// Phrase in errors about data written by a newer release.
const THIS_RELEASE: &str = "this release";

/// Bytes after which a growing file is synced. The log shares the disk, and syncing gigabytes at
/// once, as for a Raft snapshot, would stall it.
pub(crate) const SYNC_BYTES: u64 = 8 << 20;

thread_local! {
    static ABORT_HOOK: Cell<Option<fn(&str)>> = const { Cell::new(None) };
}

/// Installs a hook for this thread: [`abort_process`] calls `hook` with the reason and unwinds
/// instead of aborting. For simulations, where several nodes share one process.
pub fn set_abort_hook(hook: fn(&str)) {
    ABORT_HOOK.set(Some(hook));
}

/// Logs why storage can no longer be trusted and aborts the process.
///
/// After a failed write or fsync the kernel may have dropped the dirty pages, so a retry that
/// succeeds proves nothing; only a restart that reads back what is really on disk does.
pub fn abort_process(activity: &'static str, error: &dyn StdError) -> ! {
    let causes = chain(error);
    if let Some(hook) = ABORT_HOOK.get() {
        hook(&format!("{activity}: {causes}"));
        resume_unwind(Box::new("a simulated process aborted"));
    }
    let remedy = remedy(&causes);
    tracing::error!(
        activity,
        error = causes,
        fatal = true,
        "aborting the process: {remedy}"
    );
    process::abort();
}

/// Returns advice for the operator. `causes` already names the file.
fn remedy(causes: &str) -> &'static str {
    if causes.contains(NO_SPACE) {
        "the disk is full; free some space on it and start the node again, nothing acknowledged is lost"
    } else if causes.contains(NO_FILES) {
        "raise the limit of open files (with systemd by LimitNOFILE) and start the node again, nothing acknowledged is lost"
    } else if causes.contains(THIS_RELEASE) {
        "the others run a newer release; install it here too and start the node again, nothing is lost"
    } else {
        "check the disk, then start the node again; nothing acknowledged is lost unless the disk lost it"
    }
}

/// Returns the space available to this process on the file system of `path`.
///
/// # Errors
/// Fails if `statvfs` fails.
pub fn free_bytes(path: &Path) -> io::Result<u64> {
    let found = nix::sys::statvfs::statvfs(path)?;
    Ok(found
        .blocks_available()
        .saturating_mul(found.fragment_size()))
}

fn chain(error: &dyn StdError) -> String {
    let mut causes = error.to_string();
    let mut source = error.source();
    while let Some(cause) = source {
        causes.push_str(": ");
        causes.push_str(&cause.to_string());
        source = cause.source();
    }
    causes
}

/// Attaches the path and the verb to an error of the operating system.
pub(crate) fn file_error(action: &'static str, path: &Path) -> impl FnOnce(io::Error) -> Error {
    move |source| Error::File {
        action,
        path: path.to_owned(),
        source,
    }
}

/// Makes the entries of a directory (creations, renames, deletions) durable.
pub(crate) fn sync_directory(path: &Path) -> Result<(), Error> {
    File::open(path)
        .and_then(|directory| directory.sync_all())
        .map_err(file_error("sync", path))
}

/// Makes every file below `path`, and the directories themselves, durable.
pub(crate) fn sync_tree(path: &Path) -> Result<(), Error> {
    for entry in fs::read_dir(path).map_err(file_error("list", path))? {
        let entry = entry.map_err(file_error("list", path))?;
        let child = entry.path();
        if entry
            .file_type()
            .map_err(file_error("inspect", &child))?
            .is_dir()
        {
            sync_tree(&child)?;
        } else {
            File::open(&child)
                .and_then(|file| file.sync_all())
                .map_err(file_error("sync", &child))?;
        }
    }
    sync_directory(path)
}

/// Renames `from` to `to` atomically and durably. Both must have the same parent.
pub(crate) fn rename(from: &Path, to: &Path) -> Result<(), Error> {
    fs::rename(from, to).map_err(file_error("rename", from))?;
    match to.parent() {
        Some(parent) => sync_directory(parent),
        None => Ok(()),
    }
}

/// Durably creates `path` and its parents with mode 0700, since RocksDB creates world-readable
/// files that hold secrets.
pub(crate) fn create_directory(path: &Path) -> Result<(), Error> {
    fs::DirBuilder::new()
        .recursive(true)
        .mode(0o700)
        .create(path)
        .map_err(file_error("create", path))?;
    match path.parent() {
        Some(parent) if !parent.as_os_str().is_empty() => sync_directory(parent),
        _ => Ok(()),
    }
}

/// Removes a directory tree; one that does not exist is fine.
pub(crate) fn remove_tree(path: &Path) -> Result<(), Error> {
    match fs::remove_dir_all(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        other => other.map_err(file_error("remove", path)),
    }
}

/// Removes a file; one that does not exist is fine.
pub(crate) fn remove_file(path: &Path) -> Result<(), Error> {
    match fs::remove_file(path) {
        Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
        other => other.map_err(file_error("remove", path)),
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::PermissionsExt as _;

    use super::*;

    #[test]
    fn remedy_matches_cause() {
        for (causes, expected) in [
            ("IO error: No space left on device", "free some space"),
            ("IO error: Too many open files", "LimitNOFILE"),
            ("operation 0 is unknown to this release", "install it here"),
            (
                "needs feature level 5, this release has 4",
                "install it here",
            ),
            ("Corruption: block checksum mismatch", "check the disk"),
        ] {
            let remedy = remedy(causes);
            assert!(remedy.contains(expected), "{causes}: {remedy}");
        }
    }

    #[test]
    fn database_directory_is_private() {
        let parent = tempfile::tempdir().unwrap();
        let path = parent.path().join("state");
        create_directory(&path).unwrap();
        let mode = fs::metadata(&path).unwrap().permissions().mode();
        assert_eq!(mode & 0o777, 0o700);
    }
}
