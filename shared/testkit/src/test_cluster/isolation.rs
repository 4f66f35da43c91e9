//! Runs the current test again as the first process of new network, mount and PID namespaces.
//!
//! When that process exits, the kernel ends all others, and frees their interfaces, rules and files.

use std::{
    env,
    process::{self, Command},
    thread,
};

use anyhow::{Context as _, ensure};

use super::command::{output, sh};

/// The directory for all files of the cluster. It is in memory, and exists only inside the namespaces.
pub(super) const STATE: &str = "/run/cluster";
/// The variable that is set inside the namespaces.
const MARKER: &str = "INSIDE_TEST_CLUSTER";

pub(super) fn is_inside() -> bool {
    process::id() == 1 && env::var_os(MARKER).is_some()
}

/// Runs the test of the calling thread inside the namespaces, and returns its result.
pub(super) fn run_test() -> anyhow::Result<()> {
    let thread = thread::current();
    let test = thread.name().context("not the thread of a test")?;
    let report = run_program(&[test, "--exact", "--include-ignored", "--nocapture"])?;
    ensure!(report.contains(" 1 passed"), "{test} did not run: {report}");
    Ok(())
}

/// Runs this program inside the namespaces, and returns its standard output.
pub(super) fn run_program(arguments: &[&str]) -> anyhow::Result<String> {
    output(Command::new("unshare").args(["--net", "true"])).context("a test cluster needs root")?;
    let mut command = Command::new("setpriv");
    command
        .args(["--pdeathsig=KILL", "unshare", "--kill-child"])
        .args(["--net", "--pid", "--mount-proc", "--propagation=private"])
        .arg(env::current_exe()?)
        .args(arguments)
        .env(MARKER, "1")
        .env("PATH", env::var("PATH")? + ":/usr/sbin:/sbin")
        .stderr(process::Stdio::inherit());
    for proxy in ["http_proxy", "https_proxy", "all_proxy"] {
        command.env_remove(proxy).env_remove(proxy.to_uppercase());
    }
    output(&mut command)
}

/// Creates [`STATE`], and gives this process a private `/etc` with the given `resolv.conf`.
pub(super) fn mount_state(resolver: &str) -> anyhow::Result<()> {
    ensure!(is_inside(), "this would change the machine's own mounts");
    // The users of containers must be able to read what is prepared for them.
    nix::sys::stat::umask(nix::sys::stat::Mode::from_bits_truncate(0o022));
    sh(&format!(
        "mount --no-mtab -t tmpfs -o mode=755 tmpfs /run
         mkdir {STATE} && cd {STATE}
         mkdir api bin claims etc home logs overlay pods
         echo '{resolver}' > etc/resolv.conf
         echo '127.0.0.1 localhost' > etc/hosts
         mount -t overlay -o lowerdir=/etc,upperdir=etc,workdir=overlay overlay /etc"
    ))
}
