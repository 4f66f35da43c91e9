//! What takes the place of a container image.

use std::{
    collections::BTreeSet,
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::Context as _;

/// The directories that every image takes from this machine, if they exist.
const BASE: [&str; 7] = [
    "/usr",
    "/bin",
    "/sbin",
    "/lib",
    "/lib64",
    "/etc/alternatives",
    "/etc/ssl/certs",
];

/// An image that consists of this machine's `/usr` and some programs.
#[derive(Clone, Debug)]
pub struct Image {
    /// The exact `image` of the containers that use it.
    pub name: String,
    /// The files of its `/usr/local/bin`. Their shared libraries are included.
    pub programs: Vec<PathBuf>,
    /// The command of a container that has none.
    pub entrypoint: Vec<String>,
    /// The user and group of a container that names none.
    pub user: u32,
    /// The user's home, and the default working directory.
    pub home: String,
}

/// A file or directory that appears in a container.
pub(super) struct Mount {
    pub(super) source: PathBuf,
    pub(super) target: PathBuf,
    pub(super) writable: bool,
}

impl Mount {
    pub(super) fn read_only(source: impl Into<PathBuf>, target: impl Into<PathBuf>) -> Self {
        Self {
            source: source.into(),
            target: target.into(),
            writable: false,
        }
    }
}

impl Image {
    /// Returns the image that `deploy/Dockerfile` makes of the programs in a folder.
    #[must_use]
    pub fn tidegate(tag: &str, programs: &Path) -> Self {
        // Tests do not build it for the latest release.
        let controller = programs.join("tidegate-gateway-controller");
        Self {
            name: format!("registry.example.com/tidegate:{tag}"),
            programs: ["tidegate", "tidegate-control", "tidegate-edge"]
                .map(|name| programs.join(name))
                .into_iter()
                .chain(controller.exists().then_some(controller))
                .collect(),
            entrypoint: Vec::new(),
            user: 10001,
            home: "/var/lib/tidegate".to_owned(),
        }
    }

    /// Returns an image whose entrypoint is its only program.
    #[must_use]
    pub fn of_program(name: &str, program: &Path) -> Self {
        let command = program.file_name().unwrap_or_default().to_string_lossy();
        Self {
            name: name.to_owned(),
            programs: vec![program.to_owned()],
            entrypoint: vec![command.into_owned()],
            user: 1000,
            home: "/".to_owned(),
        }
    }

    /// Returns the mounts that make up the image. It creates the directory `bin` for the programs' mount points.
    pub(super) fn mounts(&self, bin: &Path) -> anyhow::Result<Vec<Mount>> {
        fs::create_dir_all(bin)?;
        let target = Path::new("/usr/local/bin");
        let mut mounts = vec![Mount::read_only(bin, target)];
        let mut shared = BTreeSet::from(BASE.map(PathBuf::from));
        for program in &self.programs {
            let name = program.file_name().context("a program has a name")?;
            fs::write(bin.join(name), "")?;
            mounts.push(Mount::read_only(program, target.join(name)));
            // It fails for a static program, which needs no libraries.
            let libraries = String::from_utf8(Command::new("ldd").arg(program).output()?.stdout)?;
            let directories = libraries
                .split_whitespace()
                .filter_map(|word| Path::new(word).parent())
                .filter(|path| {
                    path.is_absolute() && !BASE.iter().any(|base| path.starts_with(base))
                });
            shared.extend(directories.map(Path::to_owned));
        }
        shared.retain(|path| path.exists());
        mounts.extend(shared.iter().map(|path| Mount::read_only(path, path)));
        Ok(mounts)
    }
}
