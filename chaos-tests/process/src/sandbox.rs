//! Private network, mount and PID namespaces. They hide a run from the rest of the machine, and the
//! kernel cleans them up however the run exits.

use std::{
    env,
    ffi::OsStr,
    fs,
    os::unix::fs::MetadataExt as _,
    process::{Command, ExitStatus, Stdio},
    time::Duration,
};

use anyhow::{Context as _, bail, ensure};
use tidegate_testkit::wait_for;

/// Set inside the sandbox; the value selects verbose output.
const INSIDE: &str = "TIDEGATE_CHAOS_INSIDE";
const VERBOSE: &str = "told";
/// Longest time one run may take.
const RUN_MAX: Duration = Duration::from_secs(600);
/// Exercises the kernel features and tools that a run needs.
const PROBE: &str = "mount -t tmpfs none /run && ip netns add probe && ip link add probe type veth && nft flush ruleset";

/// True for a program that [`run_inside`] started.
#[must_use]
pub fn is_inside() -> bool {
    env::var_os(INSIDE).is_some()
}

/// Checks that this machine can run scenarios.
///
/// # Errors
/// Fails with the reason if it cannot.
pub fn check() -> anyhow::Result<()> {
    let output = sandboxed_command("sh")
        .args(["-c", PROBE])
        .stdin(Stdio::null())
        .output()
        .context("setpriv is missing")?;
    let stderr = String::from_utf8_lossy(&output.stderr);
    ensure!(
        output.status.success(),
        "namespaces, iproute2 and nftables are needed: {}",
        stderr.trim()
    );
    Ok(())
}

/// Returns true if the sandboxed run prints events as they happen.
#[must_use]
pub fn is_verbose() -> bool {
    env::var_os(INSIDE).is_some_and(|how| how == VERBOSE)
}

/// Re-executes this program in a sandbox for one scenario.
///
/// # Errors
/// Fails if it cannot be started or times out, in which case it is killed.
pub fn run_inside(scenario: &str, is_verbose: bool) -> anyhow::Result<ExitStatus> {
    let mut child = sandboxed_command(env::current_exe()?)
        .arg(scenario)
        .env(INSIDE, if is_verbose { VERBOSE } else { "silent" })
        .spawn()?;
    let status = wait_for(scenario, RUN_MAX, || Ok(child.try_wait()?));
    if status.is_err() {
        child.kill()?;
        child.wait()?;
    }
    status
}

/// Sets up the sandbox. Call once, before anything else.
///
/// # Errors
/// Fails if a system command fails.
pub fn prepare() -> anyhow::Result<()> {
    // Network namespace names are files under `/run`.
    system("mount", &["-t", "tmpfs", "none", "/run"], "")?;
    system("ip", &["link", "set", "lo", "up"], "")
}

/// Builds a command that runs in new namespaces. It and its children die with this process.
fn sandboxed_command(program: impl AsRef<OsStr>) -> Command {
    let mut command = Command::new("setpriv");
    command.args(["--pdeathsig", "KILL", "unshare"]);
    let is_root = fs::metadata("/proc/self").is_ok_and(|own| own.uid() == 0);
    if !is_root {
        command.args(["--user", "--map-root-user"]);
    }
    command
        .args(["--net", "--mount", "--pid", "--mount-proc"])
        .args(["--fork", "--kill-child"])
        .arg(program);
    command
}

/// Runs a system tool with `input` on stdin. On failure the error includes its stderr.
pub(crate) fn system(program: &str, arguments: &[&str], input: &str) -> anyhow::Result<()> {
    use std::io::Write as _;
    let mut child = Command::new(program)
        .args(arguments)
        .stdin(Stdio::piped())
        .stdout(Stdio::null())
        .stderr(Stdio::piped())
        .spawn()
        .with_context(|| format!("cannot start {program}"))?;
    let mut stdin = child.stdin.take().context("stdin is not piped")?;
    stdin.write_all(input.as_bytes())?;
    drop(stdin);
    let output = child.wait_with_output()?;
    if !output.status.success() {
        let stderr = String::from_utf8_lossy(&output.stderr);
        bail!("{program} {}: {}", arguments.join(" "), stderr.trim());
    }
    Ok(())
}
