//! Secrets in the files under one directory.

use std::{
    fs::{self, File},
    io::{self, Read as _},
    path::{Path, PathBuf},
};

use futures::{FutureExt as _, future::BoxFuture};
use tidegate_secret::{SECRET_BYTES_MAX, SecretData, SecretDataError};
use zeroize::Zeroizing;

use super::content;
use crate::{
    provider::{Provider, Read, ReadError},
    settings::{ProviderSettings, SettingError},
};

/// Maximum number of files in the directory of one secret.
const KEYS_MAX: usize = 1024;

/// A path is a file with one value, or a directory with a file for each key, as Kubernetes mounts a Secret.
#[derive(Debug)]
pub(super) struct FileProvider {
    directory: PathBuf,
}

impl FileProvider {
    pub(super) fn new(settings: &ProviderSettings) -> Result<Self, SettingError> {
        settings.accept_only(&["directory"])?;
        let directory = settings.directory.clone();
        let directory = directory.filter(|directory| !directory.as_os_str().is_empty());
        let missing = || SettingError::new("directory", "required for the type file");
        Ok(Self {
            directory: directory.ok_or_else(missing)?,
        })
    }
}

impl Provider for FileProvider {
    fn read<'a>(&'a self, path: &'a str) -> BoxFuture<'a, Result<Read, ReadError>> {
        let (directory, path) = (self.directory.clone(), path.to_owned());
        let reading = tokio::task::spawn_blocking(move || read(&directory, &path));
        let failed = |error: tokio::task::JoinError| ReadError::Unavailable(error.to_string());
        async move { Ok(reading.await.map_err(failed)??.into()) }.boxed()
    }
}

fn read(directory: &Path, path: &str) -> Result<SecretData, ReadError> {
    // A volume that is not mounted says nothing about its secrets.
    let unavailable = |error| ReadError::Unavailable(format!("{}: {error}", directory.display()));
    let root = directory.canonicalize().map_err(unavailable)?;
    let path = confined(&root, &root.join(path))?;
    if !path.is_dir() {
        return Ok(content::from_value(&read_file(&path)?)?);
    }
    let (mut files, mut bytes) = (Vec::new(), 0);
    for (index, entry) in fs::read_dir(&path)?.enumerate() {
        if index == KEYS_MAX {
            let problem = format!("the directory has more than {KEYS_MAX} entries");
            return Err(ReadError::Invalid(problem));
        }
        let entry = entry?;
        if !entry.path().is_file() {
            continue;
        }
        let value = content::normalized(&read_file(&confined(&root, &entry.path())?)?);
        bytes += value.len();
        if bytes > SECRET_BYTES_MAX {
            return Err(SecretDataError::TooLarge.into());
        }
        files.push((entry.file_name().to_string_lossy().into_owned(), value));
    }
    let entries = files.iter().map(|(key, value)| (key.as_str(), &value[..]));
    Ok(SecretData::new(entries)?)
}

/// Resolves symbolic links, which must stay under `root`.
fn confined(root: &Path, path: &Path) -> Result<PathBuf, ReadError> {
    let resolved = path.canonicalize()?;
    if !resolved.starts_with(root) {
        let problem = "a symbolic link leads out of the provider's directory";
        return Err(ReadError::Invalid(problem.to_owned()));
    }
    Ok(resolved)
}

fn read_file(path: &Path) -> Result<Zeroizing<Vec<u8>>, ReadError> {
    // Opening a named pipe would block.
    let metadata = fs::metadata(path)?;
    if !metadata.is_file() {
        return Err(ReadError::Invalid("not a regular file".to_owned()));
    }
    let bytes = usize::try_from(metadata.len()).ok();
    let bytes = bytes.filter(|bytes| *bytes <= SECRET_BYTES_MAX);
    // With room for all of it, because a buffer that grows leaves copies behind.
    let mut content = Zeroizing::new(Vec::with_capacity(
        bytes.ok_or(SecretDataError::TooLarge)? + 1,
    ));
    let limit = SECRET_BYTES_MAX as u64 + 1;
    File::open(path)?.take(limit).read_to_end(&mut content)?;
    Ok(content)
}

impl From<io::Error> for ReadError {
    fn from(error: io::Error) -> Self {
        match error.kind() {
            io::ErrorKind::NotFound | io::ErrorKind::NotADirectory => Self::NotFound,
            io::ErrorKind::PermissionDenied => Self::Denied,
            _ => Self::Unavailable(error.to_string()),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::os::unix::fs::symlink;

    use super::*;

    #[test]
    fn reads_a_file_and_a_directory_as_kubernetes_mounts_it() {
        let root = tempfile::tempdir().unwrap();
        let shop = root.path().join("shop");
        fs::create_dir_all(shop.join("..2026_01_01")).unwrap();
        fs::write(shop.join("..2026_01_01/password"), "hunter2\n").unwrap();
        symlink("..2026_01_01", shop.join("..data")).unwrap();
        symlink("..data/password", shop.join("password")).unwrap();
        let values = |path| {
            let data = read(root.path(), path).unwrap();
            format!("{:?}", data.values().collect::<Vec<_>>())
        };
        assert_eq!(values("shop"), r#"[("password", "hunter2")]"#);
        assert_eq!(values("shop/password"), r#"[("value", "hunter2")]"#);
    }

    #[test]
    fn tells_a_missing_secret_from_a_missing_volume() {
        let root = tempfile::tempdir().unwrap();
        assert_eq!(read(root.path(), "shop").unwrap_err(), ReadError::NotFound);
        let error = read(&root.path().join("volume"), "shop").unwrap_err();
        assert!(matches!(error, ReadError::Unavailable(_)), "{error}");
    }

    #[test]
    fn rejects_links_out_of_the_directory_and_large_files() {
        let outer = tempfile::tempdir().unwrap();
        let root = outer.path().join("secrets");
        fs::create_dir_all(root.join("shop")).unwrap();
        fs::write(outer.path().join("private"), "private").unwrap();
        symlink("../../private", root.join("shop/password")).unwrap();
        fs::write(root.join("large"), vec![b'a'; SECRET_BYTES_MAX + 1]).unwrap();
        for (path, problem) in [
            ("shop", "leads out"),
            ("shop/password", "leads out"),
            ("large", "larger than"),
        ] {
            let error = read(&root, path).unwrap_err().to_string();
            assert!(error.contains(problem), "{path}: {error}");
        }
    }
}
