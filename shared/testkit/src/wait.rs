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

/// Polling interval.
const POLL_INTERVAL: Duration = Duration::from_millis(20);

/// Calls `poll` until it returns a value.
///
/// # Errors
/// Fails with `what` and the last error once `deadline` has passed.
pub fn wait_for<T>(
    what: &str,
    deadline: Duration,
    mut poll: impl FnMut() -> anyhow::Result<Option<T>>,
) -> anyhow::Result<T> {
    let end = Instant::now() + deadline;
    let mut last = String::from("not yet");
    loop {
        match poll() {
            Ok(Some(value)) => return Ok(value),
            Ok(None) => {}
            Err(error) => last = format!("{error:#}"),
        }
        if Instant::now() > end {
            bail!("waited {deadline:?} for {what}: {last}");
        }
        thread::sleep(POLL_INTERVAL);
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
    eventually(what, TEST_TIMEOUT, || {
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
