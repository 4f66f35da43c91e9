//! The only way in which the engine reads anything.

use std::path::{Component, Path, PathBuf};

/// The files that documents and rulesets may name.
pub trait Files: Sync {
    /// Returns the text of a file. Its name is already joined to that of the file that names it.
    ///
    /// # Errors
    /// Why it cannot be read, for people.
    fn read(&self, name: &str) -> Result<String, String>;

    /// Like [`Files::read`], for a file that a ruleset lists in `functions`.
    ///
    /// # Errors
    /// Why it cannot be read, for people.
    fn read_function(&self, name: &str) -> Result<String, String> {
        self.read(name)
    }
}

/// Allows no file.
#[derive(Clone, Copy, Debug)]
pub struct NoFiles;

impl Files for NoFiles {
    fn read(&self, _name: &str) -> Result<String, String> {
        Err("other files are not read here".to_owned())
    }
}

/// Returns the name of the file that `base` calls `relative`.
pub(crate) fn join(base: &str, relative: &str) -> Result<String, String> {
    if relative.contains("://") {
        return Err(
            "URLs are not fetched: download the file, and refer to it by its path".to_owned(),
        );
    }
    let mut joined = PathBuf::new();
    for component in Path::new(base)
        .with_file_name("")
        .join(relative)
        .components()
    {
        match component {
            Component::CurDir => {}
            Component::ParentDir if joined.file_name().is_some() => drop(joined.pop()),
            Component::ParentDir if joined.has_root() => {}
            component => joined.push(component),
        }
    }
    Ok(joined.to_string_lossy().into_owned())
}

/// Returns the name under which the file `base` refers to `name`.
pub(crate) fn relative(base: &str, name: &str) -> PathBuf {
    let mut ancestors = Path::new(base).ancestors().skip(1).enumerate();
    let found = ancestors
        .find_map(|(levels, folder)| Some((levels, Path::new(name).strip_prefix(folder).ok()?)));
    found.map_or_else(
        || name.into(),
        |(levels, rest)| Path::new(&"../".repeat(levels)).join(rest),
    )
}
