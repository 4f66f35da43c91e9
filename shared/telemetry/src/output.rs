//! Standard error and standard output of a server. Only dedicated threads write to them, because a pipe that is not read
//! blocks its writer.

use std::{
    io::{self, Write as _},
    sync::{LazyLock, OnceLock},
    thread::{self, JoinHandle},
    time::Duration,
};

use crate::line_queue::LineQueue;

/// How long an exiting process waits for its last lines.
const FLUSH_TIMEOUT: Duration = Duration::from_secs(2);

static STDERR: LazyLock<LineQueue> = LazyLock::new(LineQueue::default);
static WRITER: OnceLock<JoinHandle<()>> = OnceLock::new();

/// Starts the thread that writes to standard error.
pub(crate) fn start() -> io::Result<()> {
    let writer = thread::Builder::new().name("log".to_owned()).spawn(|| {
        let mut reported = 0;
        loop {
            if STDERR.write_next(&mut io::stderr()).is_ok() && STDERR.is_empty() {
                let lines = STDERR.dropped() - reported;
                if lines > 0 {
                    reported += lines;
                    tracing::warn!(lines, "log lines were dropped");
                }
            }
        }
    })?;
    WRITER.get_or_init(|| writer);
    Ok(())
}

/// Queues a line, which includes its line break, for standard error. Before logging is set up, it is written directly.
pub fn write_stderr(line: impl Into<Vec<u8>>) {
    match WRITER.get() {
        Some(_) => STDERR.push(line.into()),
        // There is no other place to report a failure.
        None => drop(io::stderr().write_all(&line.into())),
    }
}

/// Prints the ready line to standard output in the background, after the log lines of the start.
///
/// # Errors
/// Fails if no thread can be started. A failed write is logged.
pub fn print_ready_line(line: String) -> io::Result<()> {
    let printer = thread::Builder::new().name("ready-line".to_owned());
    let print = move || {
        flush();
        if let Err(error) = io::stdout().write_all((line + "\n").as_bytes()) {
            tracing::warn!(%error, "cannot print the ready line");
        }
    };
    printer.spawn(print).map(drop)
}

/// Waits at most two seconds for the queued log lines. Call it before the process exits.
pub fn flush() {
    STDERR.flush(FLUSH_TIMEOUT);
}

/// Returns the number of log lines that were lost because standard error was full or failed.
#[must_use]
pub fn dropped_lines() -> u64 {
    STDERR.dropped()
}
