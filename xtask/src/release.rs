//! Release build with profile-guided optimisation. The edge is compiled twice, the second time with
//! a profile of real traffic.

use std::{
    env, fs,
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::{Context as _, ensure};

/// Programs that run beside the edge while it is trained.
const COMPANIONS: [&str; 2] = ["tidegate", "tidegate-control"];

/// Makes the linker group hot code, which would otherwise be scattered over many megabytes.
const GROUP_HOT_CODE: &str = "-Clink-arg=-Wl,-z,keep-text-section-prefix";

/// Builds every program into `release/` of the target folder.
pub(crate) fn run(root: &Path) -> anyhow::Result<()> {
    let target = env::var_os("CARGO_TARGET_DIR").map_or_else(|| root.join("target"), PathBuf::from);
    let release = target.join("release");
    let compiler = Compiler::detect()?;
    let profdata = compiler.profdata()?;
    let others = ["--workspace", "--bins", "--exclude", "tidegate-edge"];
    run_checked(cargo(root, &target).args(others))?;

    let folder = target.join("profile");
    let raw = folder.join("raw");
    if raw.exists() {
        fs::remove_dir_all(&raw)?;
    }
    let generate = format!("-Cprofile-generate={}", raw.display());
    let instrumented = compiler.edge(root, &folder, &[&generate])?;
    let beside = instrumented.with_file_name("");
    for program in COMPANIONS {
        fs::copy(release.join(program), beside.join(program))?;
    }
    run_checked(
        Command::new(release.join("tidegate-benches"))
            .args(["http", "train"])
            .arg(beside),
    )?;

    let profile = folder.join("edge.profdata");
    run_checked(
        Command::new(profdata)
            .arg("merge")
            .arg("--output")
            .arg(&profile)
            .arg(&raw),
    )?;
    let use_profile = format!("-Cprofile-use={}", profile.display());
    let optimised = compiler.edge(root, &folder, &[&use_profile, GROUP_HOT_CODE])?;
    fs::copy(optimised, release.join("tidegate-edge"))?;
    Ok(())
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

    /// The program that merges profiles: of the toolchain or of the system.
    fn profdata(&self) -> anyhow::Result<PathBuf> {
        let own = self
            .sysroot
            .join("lib/rustlib")
            .join(&self.host)
            .join("bin/llvm-profdata");
        if own.is_file() {
            return Ok(own);
        }
        let system = format!("llvm-profdata-{}", self.llvm);
        let found = output(Command::new(&system).arg("--version"));
        found.with_context(|| {
            format!(
                "install llvm-{}, or run: rustup component add llvm-tools",
                self.llvm
            )
        })?;
        Ok(system.into())
    }

    /// Compiles the edge with extra flags and returns the binary's path. The explicit `--target`
    /// keeps the flags away from build scripts.
    fn edge(&self, root: &Path, folder: &Path, flags: &[&str]) -> anyhow::Result<PathBuf> {
        let flags = format!("target.{}.rustflags={flags:?}", self.host);
        let mut build = cargo(root, folder);
        build.args([
            "--package",
            "tidegate-edge",
            "--bins",
            "--target",
            &self.host,
        ]);
        run_checked(build.args(["--config", &flags]))?;
        Ok(folder.join(&self.host).join("release/tidegate-edge"))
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
