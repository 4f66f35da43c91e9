//! Waiting for conditions instead of sleeping for fixed times.

use std::{
    io::Write as _,
    thread,
    time::{Duration, Instant},
};

use anyhow::{bail, ensure};

/// Default timeout for a condition: many times what it takes on a busy machine.
pub const TEST_TIMEOUT: Duration = Duration::from_secs(120);

/// Timeout for detecting a hang. It is below the edge's one-minute idle timeout, which would mask
/// the hang.
pub const HANG_TIMEOUT: Duration = Duration::from_secs(50);

/// Shortest pause between two polls.
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// Longest pause between two polls.
const POLL_INTERVAL_MAX: Duration = Duration::from_millis(400);

/// Calls `poll` until it returns a value.
///
/// The pause grows with the time waited, unless a poll is cheap. Otherwise a poll that runs a command would keep a core busy.
///
/// # Errors
/// Fails with `what` and the last error once `deadline` has passed.
pub fn wait_for<T>(
    what: &str,
    deadline: Duration,
    poll: impl FnMut() -> anyhow::Result<Option<T>>,
) -> anyhow::Result<T> {
    poll_until(what, deadline, POLL_INTERVAL_MAX, poll)
}

fn poll_until<T>(
    what: &str,
    deadline: Duration,
    pause_max: Duration,
    mut poll: impl FnMut() -> anyhow::Result<Option<T>>,
) -> anyhow::Result<T> {
    let start = Instant::now();
    let mut last = String::from("not yet");
    loop {
        let poll_start = Instant::now();
        match poll() {
            Ok(Some(value)) => return Ok(value),
            Ok(None) => {}
            Err(error) => last = format!("{error:#}"),
        }
        if start.elapsed() > deadline {
            bail!("waited {deadline:?} for {what}: {last}");
        }
        let pause = (start.elapsed() / 2).min(poll_start.elapsed() * 8);
        thread::sleep(pause.clamp(POLL_INTERVAL, pause_max));
    }
}

/// Waits until `holds` is true.
///
/// # Errors
/// As [`wait_for`].
pub fn eventually(
    what: &str,
    deadline: Duration,
    mut holds: impl FnMut() -> anyhow::Result<bool>,
) -> anyhow::Result<()> {
    wait_for(what, deadline, || Ok(holds()?.then_some(())))
}

/// As [`eventually`], with only the shortest pause, for a caller that measures the time.
///
/// # Errors
/// As [`wait_for`].
pub fn promptly(
    what: &str,
    deadline: Duration,
    mut holds: impl FnMut() -> anyhow::Result<bool>,
) -> anyhow::Result<()> {
    poll_until(what, deadline, POLL_INTERVAL, || Ok(holds()?.then_some(())))
}

/// Waits until `holds` is true, which must take no longer than `limit` on an idle machine.
///
/// It counts polls instead of seconds. Each poll needs CPU and disk, so load slows it down as much
/// as the awaited operation.
///
/// # Errors
/// As [`wait_for`], and if it took longer.
pub fn within(
    what: &str,
    limit: Duration,
    mut holds: impl FnMut() -> anyhow::Result<bool>,
) -> anyhow::Result<()> {
    let mut disk = tempfile::tempfile()?;
    let mut polls = 0;
    promptly(what, TEST_TIMEOUT, || {
        polls += 1;
        disk.write_all(b"look")?;
        disk.sync_data()?;
        holds()
    })?;
    ensure!(
        POLL_INTERVAL * polls <= limit,
        "{what} took more than {limit:?}"
    );
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn within_detects_late_condition() {
        let comes_after = |polls: u32| {
            let mut polled = 0;
            within("it", 5 * POLL_INTERVAL, move || {
                polled += 1;
                Ok(polled > polls)
            })
        };
        assert!(comes_after(3).is_ok());
        assert!(comes_after(10).is_err());
    }
}
