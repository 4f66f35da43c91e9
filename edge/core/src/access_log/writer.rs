//! The writer thread: masks lines and appends them.

use std::{
    fs::{self, File, OpenOptions},
    io::{self, BufWriter, Stdout, Write},
    os::unix::fs::{MetadataExt as _, OpenOptionsExt as _},
    path::PathBuf,
};

use tidegate_telemetry::masking::masker;

use super::{
    AccessLogTarget, RecordExport,
    backlog::{Backlog, Batch},
};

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
    /// Passes on every line, even after a failure, and flushes.
    fn write(&mut self, batch: &Batch) -> io::Result<()> {
        let masker = masker();
        if let (None, None, Some(output)) = (&masker, &self.export, &mut self.output) {
            let written = output.writer().write_all(batch.as_bytes());
            return written.and(output.flush());
        }
        let mut written = Ok(());
        for (line, info) in batch.lines() {
            let line = str::from_utf8(line).map_err(io::Error::other)?;
            let line = masker
                .as_ref()
                .map_or(line.into(), |masker| masker.mask_json(line));
            if let Some(output) = &mut self.output {
                written = written.and(output.write(&line));
            }
            if let Some(export) = &self.export {
                export(info, line.into_owned());
            }
        }
        written.and(self.output.as_mut().map_or(Ok(()), Output::flush))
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

    fn writer(&mut self) -> &mut dyn Write {
        match self {
            Output::Stdout(writer) => writer,
            Output::File { file, .. } => file,
        }
    }

    fn write(&mut self, line: &str) -> io::Result<()> {
        let writer = self.writer();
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

/// Writes batches until every sender is dropped.
pub(super) fn run(backlog: &Backlog, mut output: Outputs) {
    let mut failing = false;
    let mut batch = Batch::default();
    while backlog.take(&mut batch) {
        // A full disk fails every batch: log once on failure and once on recovery.
        match output
            .write(&batch)
            .inspect_err(|_| batch.count_as_dropped())
        {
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
