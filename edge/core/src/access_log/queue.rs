//! The bounded queue between workers and the thread that writes the log.

use std::{
    fmt, io,
    path::PathBuf,
    sync::mpsc::{self, SyncSender, TrySendError},
    thread,
    time::{Duration, Instant},
};

use super::{record::AccessRecord, share::Share, writer};

/// Records the queue holds: half a second of 100,000 requests a second would be more than a disk
/// stall should cost in memory, a twentieth is a few megabytes.
const QUEUE_RECORDS_MAX: usize = 4096;

/// How often a writer that has to end is looked at.
const JOIN_POLL: Duration = Duration::from_millis(10);

/// Where records go.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum AccessLogTarget {
    /// Standard output.
    Stdout,
    /// Appended to a file, which is created with mode 0640 if missing. The file is opened again
    /// when it was moved or removed, so that log rotation needs no signal.
    File(PathBuf),
}

/// The sending side, one clone per worker. The writer thread ends when the last clone is gone.
#[derive(Clone)]
pub struct AccessLog {
    pub(super) records: SyncSender<Box<AccessRecord>>,
    pub(super) share: Share,
}

/// The writer of an access log. Waits for the last records in [`AccessLogWriter::join`].
#[derive(Debug)]
pub struct AccessLogWriter(thread::JoinHandle<()>);

/// Why a record was not taken.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the access log is behind")]
pub struct Dropped;

impl AccessLog {
    /// Opens the target and starts the writer.
    ///
    /// # Errors
    /// The file cannot be opened or the thread cannot be started.
    pub fn start(target: AccessLogTarget) -> io::Result<(AccessLog, AccessLogWriter)> {
        let output = writer::Output::open(target)?;
        let (records, queue) = mpsc::sync_channel(QUEUE_RECORDS_MAX);
        let thread = thread::Builder::new()
            .name("access-log".to_owned())
            .spawn(move || writer::run(&queue, output))?;
        let log = AccessLog {
            records,
            share: Share::ALL,
        };
        Ok((log, AccessLogWriter(thread)))
    }

    /// The same log with records of a share of the requests that were answered well. Errors always have one.
    #[must_use]
    pub fn with_share(self, share: Share) -> AccessLog {
        AccessLog { share, ..self }
    }

    /// Which answered requests get a record.
    pub fn share(&self) -> Share {
        self.share
    }

    /// Hands a record to the writer; never blocks.
    ///
    /// # Errors
    /// The queue is full or the writer is gone; the record is lost and should be counted.
    pub fn record(&self, record: Box<AccessRecord>) -> Result<(), Dropped> {
        self.records.try_send(record).map_err(|error| match error {
            TrySendError::Full(_) | TrySendError::Disconnected(_) => Dropped,
        })
    }
}

impl AccessLogWriter {
    /// Waits until every record handed over is written. Call it when no [`AccessLog`] is left.
    pub fn join(self) {
        if self.0.join().is_err() {
            tracing::error!("access log writer panicked");
        }
    }

    /// The same, but no longer than `patience`: a thread that does not end keeps its [`AccessLog`].
    pub fn join_within(self, patience: Duration) {
        let deadline = Instant::now() + patience;
        while !self.0.is_finished() {
            if Instant::now() >= deadline {
                return tracing::warn!("access log not closed: somebody still writes to it");
            }
            thread::sleep(JOIN_POLL);
        }
        self.join();
    }
}

impl fmt::Debug for AccessLog {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("AccessLog").finish_non_exhaustive()
    }
}
