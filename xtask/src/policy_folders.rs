//! Finds the folders of the built-in policies.

use std::{
    fs, io,
    path::{Path, PathBuf},
};

/// Returns the category folders of `tidegate-policies` and the folders directly inside them.
pub(crate) fn list(root: &Path) -> io::Result<Vec<PathBuf>> {
    let mut folders = Vec::new();
    for category in subfolders(&root.join("shared/policy/builtin/src"))? {
        folders.extend(subfolders(&category)?);
        folders.push(category);
    }
    Ok(folders)
}

fn subfolders(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let mut paths = fs::read_dir(folder)?
        .map(|entry| Ok(entry?.path()))
        .collect::<io::Result<Vec<_>>>()?;
    paths.retain(|path| path.is_dir());
    Ok(paths)
}
