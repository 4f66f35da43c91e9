//! Release build with profile-guided optimisation. The edge is compiled twice, the second time with
//! a profile of mixed traffic. Without the tool that merges profiles, it is compiled once.

use std::{
    env, fs,
    io::{self, Write as _},
    path::{Path, PathBuf},
    process::Command,
    time::SystemTime,
};

use anyhow::{Context as _, ensure};

const EDGE: &str = "tidegate-edge";

/// What is built without a profile. The benchmarks generate the traffic.
const OTHER_PACKAGES: [&str; 4] = [
    "tidegate-cli",
    "tidegate-control-plane",
    "tidegate-gateway-controller",
    "tidegate-benches",
];

/// Programs that run beside the edge while it is trained.
const COMPANIONS: [&str; 2] = ["tidegate", "tidegate-control"];

/// Makes the linker group hot code, which would otherwise be scattered over many megabytes.
const GROUP_HOT_CODE: &str = "-Clink-arg=-Wl,-z,keep-text-section-prefix";

/// Builds the programs into `release/` of the target folder.
pub(crate) fn run(root: &Path) -> anyhow::Result<()> {
    let target = env::var_os("CARGO_TARGET_DIR").map_or_else(|| root.join("target"), PathBuf::from);
    let release = target.join("release");
    let compiler = Compiler::detect()?;
    let mut build = cargo(root, &target);
    let packages = OTHER_PACKAGES.iter().flat_map(|name| ["--package", name]);
    build.arg("--bins").args(packages);
    let Some(profdata) = compiler.profdata() else {
        run_checked(build.args(["--package", EDGE]))?;
        writeln!(
            io::stderr(),
            "built without profile-guided optimisation, which needs the llvm-profdata of LLVM {}: rustup component add llvm-tools",
            compiler.llvm
        )?;
        return Ok(());
    };
    run_checked(&mut build)?;

    let folder = target.join("profile");
    let (raw, profile) = (folder.join("raw"), folder.join("edge.profdata"));
    let generate = format!("-Cprofile-generate={}", raw.display());
    let instrumented = compiler.edge(root, &folder, &[&generate])?;
    let trainer = release.join("tidegate-benches");
    // A new profile would compile the edge again, although nothing has changed.
    if modified(&profile) < modified(&instrumented).max(modified(&trainer)) {
        if raw.exists() {
            fs::remove_dir_all(&raw)?;
        }
        let beside = instrumented.with_file_name("");
        for program in COMPANIONS {
            fs::copy(release.join(program), beside.join(program))?;
        }
        run_checked(
            Command::new(trainer)
                .args(["train", "--programs"])
                .arg(beside),
        )?;
        run_checked(
            Command::new(profdata)
                .args(["merge", "--output"])
                .args([&profile, &raw]),
        )?;
    }

    let use_profile = format!("-Cprofile-use={}", profile.display());
    let optimised = compiler.edge(root, &folder, &[&use_profile, GROUP_HOT_CODE])?;
    let edge = release.join(EDGE);
    // It may be a hard link to Cargo's copy of an edge without a profile, which must not be overwritten.
    if edge.exists() {
        fs::remove_file(&edge)?;
    }
    fs::copy(optimised, edge)?;
    Ok(())
}

/// Returns when a file was last written, if it exists.
fn modified(file: &Path) -> Option<SystemTime> {
    fs::metadata(file).and_then(|file| file.modified()).ok()
}

/// The compiler that cargo calls.
struct Compiler {
    /// Host target triple.
    host: String,
    /// Major version of its LLVM: profiles are read by the same version only.
    llvm: String,
    sysroot: PathBuf,
}

impl Compiler {
    fn detect() -> anyhow::Result<Self> {
        let version = output(Command::new("rustc").arg("-vV"))?;
        let field = |name: &str| {
            let line = version.lines().find_map(|line| line.strip_prefix(name));
            line.with_context(|| format!("rustc -vV does not report {name:?}"))
        };
        let llvm = field("LLVM version: ")?;
        Ok(Self {
            host: field("host: ")?.to_owned(),
            llvm: llvm.split('.').next().unwrap_or(llvm).to_owned(),
            sysroot: output(Command::new("rustc").args(["--print", "sysroot"]))?
                .trim()
                .into(),
        })
    }

    /// Returns the program that merges profiles, if the toolchain or the system has it.
    fn profdata(&self) -> Option<PathBuf> {
        let own = format!("lib/rustlib/{}/bin/llvm-profdata", self.host);
        let system = format!("llvm-profdata-{}", self.llvm);
        [self.sysroot.join(own), system.into()]
            .into_iter()
            .find(|program| output(Command::new(program).arg("--version")).is_ok())
    }

    /// Compiles the edge with extra flags and returns the binary's path. The explicit `--target`
    /// keeps the flags away from build scripts.
    fn edge(&self, root: &Path, folder: &Path, flags: &[&str]) -> anyhow::Result<PathBuf> {
        let flags = format!("target.{}.rustflags={flags:?}", self.host);
        let mut build = cargo(root, folder);
        build.args(["--package", EDGE, "--bins", "--target", &self.host]);
        run_checked(build.args(["--config", &flags]))?;
        Ok(folder.join(&self.host).join("release").join(EDGE))
    }
}

fn cargo(root: &Path, target: &Path) -> Command {
    let mut command = Command::new("cargo");
    command
        .current_dir(root)
        .args(["build", "--locked", "--release", "--target-dir"])
        .arg(target);
    command
}

fn run_checked(command: &mut Command) -> anyhow::Result<()> {
    let status = command
        .status()
        .with_context(|| format!("cannot run {command:?}"))?;
    ensure!(status.success(), "failed: {command:?}");
    Ok(())
}

fn output(command: &mut Command) -> anyhow::Result<String> {
    let output = command
        .output()
        .with_context(|| format!("cannot run {command:?}"))?;
    ensure!(output.status.success(), "failed: {command:?}");
    Ok(String::from_utf8(output.stdout)?)
}
