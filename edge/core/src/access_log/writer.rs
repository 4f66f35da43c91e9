//! The writer thread: dequeues records and appends lines.

use std::{
    borrow::Cow,
    fs::{self, File, OpenOptions},
    io::{self, BufWriter, Stdout, Write},
    os::unix::fs::{MetadataExt as _, OpenOptionsExt as _},
    path::PathBuf,
    sync::mpsc::{Receiver, TryRecvError},
};

use tidegate_telemetry::masking::masker;

use super::{AccessLogTarget, AccessRecord, RecordExport};

/// Size of the write buffer.
const BUFFER_BYTES: usize = 64 * 1024;

/// Readable by the owner and its group: paths and addresses are personal data.
const FILE_MODE: u32 = 0o640;

/// Where lines go.
pub(super) struct Outputs {
    pub(super) output: Option<Output>,
    pub(super) export: Option<RecordExport>,
}

impl Outputs {
    fn write(&mut self, record: &AccessRecord) -> io::Result<()> {
        let mut line = serde_json::to_string(record)?;
        if let Some(Cow::Owned(masked)) = masker().map(|masker| masker.mask_json(&line)) {
            line = masked;
        }
        let written = self
            .output
            .as_mut()
            .map_or(Ok(()), |output| output.write(&line));
        if let Some(export) = &self.export {
            export(record, line);
        }
        written
    }

    fn flush(&mut self) -> io::Result<()> {
        self.output.as_mut().map_or(Ok(()), Output::flush)
    }
}

/// An opened target.
pub(super) enum Output {
    Stdout(BufWriter<Stdout>),
    File {
        path: PathBuf,
        file: BufWriter<File>,
    },
}

impl Output {
    pub(super) fn open(target: AccessLogTarget) -> io::Result<Output> {
        match target {
            AccessLogTarget::Stdout => Ok(Output::Stdout(BufWriter::with_capacity(
                BUFFER_BYTES,
                io::stdout(),
            ))),
            AccessLogTarget::File(path) => {
                let file = open_file(&path)?;
                Ok(Output::File { path, file })
            }
        }
    }

    fn write(&mut self, line: &str) -> io::Result<()> {
        let writer: &mut dyn Write = match self {
            Output::Stdout(writer) => writer,
            Output::File { file, .. } => file,
        };
        writer.write_all(line.as_bytes())?;
        writer.write_all(b"\n")
    }

    /// Flushes the buffer, then reopens the file if it was rotated.
    fn flush(&mut self) -> io::Result<()> {
        match self {
            Output::Stdout(writer) => writer.flush(),
            Output::File { path, file } => {
                file.flush()?;
                let written = file.get_ref().metadata()?;
                let same = fs::metadata(&*path).is_ok_and(|named| {
                    (named.dev(), named.ino()) == (written.dev(), written.ino())
                });
                if !same {
                    *file = open_file(path)?;
                }
                Ok(())
            }
        }
    }
}

fn open_file(path: &PathBuf) -> io::Result<BufWriter<File>> {
    let file = OpenOptions::new()
        .append(true)
        .create(true)
        .mode(FILE_MODE)
        .open(path)?;
    Ok(BufWriter::with_capacity(BUFFER_BYTES, file))
}

/// Writes records until every sender is dropped; flushes whenever the queue is empty.
pub(super) fn run(queue: &Receiver<Box<AccessRecord>>, mut output: Outputs) {
    let mut failing = false;
    while let Ok(first) = queue.recv() {
        let written = write_burst(queue, &first, &mut output);
        // A full disk fails every burst: log once on failure and once on recovery.
        match written {
            Ok(()) if failing => {
                failing = false;
                tracing::info!("access log writes have resumed");
            }
            Err(error) if !failing => {
                failing = true;
                tracing::error!(%error, "cannot write the access log");
            }
            Ok(()) | Err(_) => {}
        }
    }
}

fn write_burst(
    queue: &Receiver<Box<AccessRecord>>,
    first: &AccessRecord,
    output: &mut Outputs,
) -> io::Result<()> {
    output.write(first)?;
    loop {
        match queue.try_recv() {
            Ok(record) => output.write(&record)?,
            Err(TryRecvError::Empty | TryRecvError::Disconnected) => return output.flush(),
        }
    }
}
