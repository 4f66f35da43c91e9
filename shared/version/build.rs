//! Describes the build, and adds the commit to the version: `TIDEGATE_COMMIT` if it is set, otherwise that of the Git checkout, if any.

use std::{env, error::Error, path::Path, process::Command};

fn main() -> Result<(), Box<dyn Error>> {
    println!("cargo:rerun-if-env-changed=TIDEGATE_COMMIT");
    let given = env::var("TIDEGATE_COMMIT")
        .ok()
        .filter(|commit| !commit.is_empty());
    let mut version = env::var("CARGO_PKG_VERSION")?;
    if let Some(commit) = given.or_else(checked_out_commit) {
        if !commit.bytes().all(|byte| byte.is_ascii_hexdigit()) {
            return Err(format!("TIDEGATE_COMMIT: {commit:?} is not a commit hash").into());
        }
        version = format!("{version}+{commit:.8}");
    }
    println!("cargo:rustc-env=TIDEGATE_VERSION={version}");
    println!("cargo:rustc-env=TIDEGATE_BUILD={}", build()?);
    Ok(())
}

fn build() -> Result<&'static str, env::VarError> {
    Ok(if env::var("PROFILE")? != "release" {
        "development build"
    } else if env::var("CARGO_ENCODED_RUSTFLAGS")?.contains("profile-use") {
        "release build with profile-guided optimisation"
    } else {
        "release build without profile-guided optimisation"
    })
}

fn checked_out_commit() -> Option<String> {
    // The source may be a copy inside another project's repository.
    git(&["--show-prefix"]).filter(|prefix| prefix == "shared/version/")?;
    let branch = git(&["--symbolic-full-name", "HEAD"])?;
    // A packed branch has no file of its own, but a commit to it extends the log of HEAD.
    for name in ["HEAD", "logs/HEAD", &branch] {
        let path = git(&["--git-path", name])?;
        if Path::new(&path).exists() {
            println!("cargo:rerun-if-changed={path}");
        }
    }
    git(&["HEAD"])
}

/// Returns the output of `git rev-parse`, if it succeeds.
fn git(arguments: &[&str]) -> Option<String> {
    let mut git = Command::new("git");
    let output = git.arg("rev-parse").args(arguments).output().ok()?;
    let text = String::from_utf8(output.stdout).ok()?;
    output.status.success().then(|| text.trim().to_owned())
}
