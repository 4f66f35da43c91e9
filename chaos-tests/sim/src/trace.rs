//! Event trace of a run: a digest to compare runs, and the last lines for reports.

use std::{collections::VecDeque, fmt};

use parking_lot::Mutex;
use tokio::time::Instant;

/// Lines kept for a report.
const TAIL_LINES: usize = 200;

/// The trace of one run.
pub struct Trace {
    origin: Instant,
    inner: Mutex<Inner>,
}

struct Inner {
    digest: blake3::Hasher,
    events: u64,
    last: VecDeque<String>,
    echo: bool,
}

impl fmt::Debug for Trace {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.debug_struct("Trace").finish_non_exhaustive()
    }
}

impl Trace {
    /// Starts now. With `echo`, every line is also printed.
    #[must_use]
    pub fn new(echo: bool) -> Self {
        Self {
            origin: Instant::now(),
            inner: Mutex::new(Inner {
                digest: blake3::Hasher::new(),
                events: 0,
                last: VecDeque::new(),
                echo,
            }),
        }
    }

    /// Simulated milliseconds since the start.
    #[must_use]
    pub fn now_ms(&self) -> u64 {
        u64::try_from(self.origin.elapsed().as_millis()).unwrap_or(u64::MAX)
    }

    /// Adds one event.
    pub fn note(&self, event: fmt::Arguments<'_>) {
        let line = format!("{:>7} ms  {event}", self.now_ms());
        let mut inner = self.inner.lock();
        inner.digest.update(line.as_bytes());
        inner.digest.update(b"\n");
        inner.events += 1;
        if inner.echo {
            #[expect(clippy::print_stderr, reason = "requested when replaying a seed")]
            {
                eprintln!("{line}");
            }
        }
        if inner.last.len() == TAIL_LINES {
            inner.last.pop_front();
        }
        inner.last.push_back(line);
    }

    /// A digest of everything so far.
    #[must_use]
    pub fn digest(&self) -> String {
        let inner = self.inner.lock();
        format!("{}-{}", inner.events, inner.digest.finalize().to_hex())
    }

    /// The newest lines.
    #[must_use]
    pub fn tail(&self) -> Vec<String> {
        self.inner.lock().last.iter().cloned().collect()
    }
}

/// Adds one event to the trace of a world.
macro_rules! note {
    ($world:expr, $($arguments:tt)*) => {
        $world.trace.note(format_args!($($arguments)*))
    };
}

pub(crate) use note;
