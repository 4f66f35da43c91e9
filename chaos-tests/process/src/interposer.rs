//! Disk and clock fault injection through a small `LD_PRELOAD` library.

use std::{
    collections::HashMap,
    fs::{self, File},
    os::unix::fs::{FileExt as _, MetadataExt as _},
    path::{Path, PathBuf},
    time::Duration,
};

use nix::errno::Errno;

use crate::sandbox::system;

const SOURCE: &str = include_str!("interposer.c");

/// The compiled library.
#[derive(Debug, Clone)]
pub(crate) struct Interposer {
    library: PathBuf,
}

impl Interposer {
    /// Compiles the library into `directory`.
    pub(crate) fn compile(directory: &Path) -> anyhow::Result<Self> {
        let library = directory.join("interposer.so");
        let source = directory.join("interposer.c");
        fs::write(&source, SOURCE)?;
        let (from, to) = (source.display().to_string(), library.display().to_string());
        system(
            "cc",
            &["-O1", "-Wall", "-shared", "-fPIC", "-o", &to, &from],
            "",
        )?;
        Ok(Self { library })
    }

    /// Creates the fault control file for one process, with no faults set.
    pub(crate) fn fault_control(&self, path: &Path) -> anyhow::Result<FaultControl> {
        let file = File::create(path)?;
        file.set_len(CONTROL_BYTES)?;
        Ok(FaultControl {
            library: self.library.clone(),
            path: path.to_owned(),
            file,
        })
    }
}

/// Three 8-byte integers, as declared in the library.
const CONTROL_BYTES: u64 = 24;
/// Journal record per fsync: inode and file length.
const SYNCED_BYTES: usize = 16;
const CLOCK_AHEAD: u64 = 0;
const SYNC_STALLS: u64 = 8;
const SYNC_ERROR: u64 = 16;

/// Controls the disk and clock faults of one process.
#[derive(Debug)]
pub struct FaultControl {
    library: PathBuf,
    path: PathBuf,
    file: File,
}

impl FaultControl {
    /// Environment variables that load the interposer.
    pub(crate) fn environment(&self) -> [(&'static str, &Path); 2] {
        [
            ("LD_PRELOAD", &self.library),
            ("TIDEGATE_CHAOS_ORDERS", &self.path),
        ]
    }

    /// Sets the wall clock ahead.
    ///
    /// # Errors
    /// Fails if the control file cannot be written.
    pub fn clock_ahead(&self, by: Duration) -> anyhow::Result<()> {
        self.write(CLOCK_AHEAD, i64::try_from(by.as_secs())?)
    }

    /// Sets the wall clock back.
    ///
    /// # Errors
    /// Fails if the control file cannot be written.
    pub fn clock_back(&self, by: Duration) -> anyhow::Result<()> {
        self.write(CLOCK_AHEAD, -i64::try_from(by.as_secs())?)
    }

    /// Blocks or unblocks every fsync.
    ///
    /// # Errors
    /// Fails if the control file cannot be written.
    pub fn stall_disk(&self, stalls: bool) -> anyhow::Result<()> {
        self.write(SYNC_STALLS, i64::from(stalls))
    }

    /// Makes every fsync fail.
    ///
    /// # Errors
    /// Fails if the control file cannot be written.
    pub fn fail_fsync(&self, error: Errno) -> anyhow::Result<()> {
        self.write(SYNC_ERROR, i64::from(error as i32))
    }

    /// Clears all faults.
    ///
    /// # Errors
    /// Fails if the control file cannot be written.
    pub fn clear(&self) -> anyhow::Result<()> {
        [CLOCK_AHEAD, SYNC_STALLS, SYNC_ERROR]
            .into_iter()
            .try_for_each(|offset| self.write(offset, 0))
    }

    /// Truncates every file under `directory` to its synced length, as after a power cut. The
    /// process must not be running.
    ///
    /// # Errors
    /// Fails if the files cannot be read or truncated.
    pub(crate) fn drop_unsynced(&self, directory: &Path) -> anyhow::Result<()> {
        let mut journal = self.path.clone().into_os_string();
        journal.push(".synced");
        let journal = fs::read(journal)?;
        let number = |bytes: &[u8]| bytes.try_into().map(u64::from_ne_bytes);
        let mut lengths = HashMap::new();
        for synced in journal.as_chunks::<SYNCED_BYTES>().0 {
            let (file, length) = synced.split_at(SYNCED_BYTES / 2);
            lengths.insert(number(file)?, number(length)?);
        }
        truncate_to_synced(directory, &lengths)
    }

    fn write(&self, offset: u64, value: i64) -> anyhow::Result<()> {
        Ok(self.file.write_all_at(&value.to_ne_bytes(), offset)?)
    }
}

/// All files are written sequentially, so the synced data is a prefix.
fn truncate_to_synced(directory: &Path, lengths: &HashMap<u64, u64>) -> anyhow::Result<()> {
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        if entry.file_type()?.is_dir() {
            truncate_to_synced(&entry.path(), lengths)?;
            continue;
        }
        let metadata = entry.metadata()?;
        let synced = lengths.get(&metadata.ino()).copied().unwrap_or_default();
        if synced < metadata.len() {
            File::options()
                .write(true)
                .open(entry.path())?
                .set_len(synced)?;
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use std::{io::Write as _, process::Command};

    use super::*;

    #[test]
    fn drops_unsynced_data() -> anyhow::Result<()> {
        let dir = std::env::temp_dir().join(format!("tidegate-chaos-{}", std::process::id()));
        let disk = dir.join("disk");
        fs::create_dir_all(&disk)?;
        let fault_control = Interposer::compile(&dir)?.fault_control(&dir.join("orders"))?;
        let (source, file) = (dir.join("source"), disk.join("file"));
        fs::write(&source, "kept")?;
        let ran = Command::new("dd")
            .arg(format!("if={}", source.display()))
            .arg(format!("of={}", file.display()))
            .args(["conv=fsync", "status=none"])
            .envs(fault_control.environment())
            .status()?;
        anyhow::ensure!(ran.success());
        let mut written = File::options().append(true).open(&file)?;
        written.write_all(b"lost")?;
        File::create(disk.join("never"))?.write_all(b"lost")?;
        fault_control.drop_unsynced(&disk)?;
        assert_eq!(fs::read(&file)?, b"kept");
        assert_eq!(fs::read(disk.join("never"))?, b"");
        fs::remove_dir_all(dir)?;
        Ok(())
    }
}
