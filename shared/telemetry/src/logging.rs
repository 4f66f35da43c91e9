//! The tracing subscriber every program installs first.

use std::{
    backtrace::{Backtrace, BacktraceStatus},
    io::{self, Write},
    panic::{self, PanicHookInfo},
    str::FromStr,
    thread,
};

use tracing_subscriber::{
    EnvFilter, filter::filter_fn, fmt, layer::SubscriberExt as _, util::SubscriberInitExt as _,
};

use crate::{
    masking::{masked, masker},
    output,
};

/// The field that marks the last event before an abort.
const FATAL_FIELD: &str = "fatal";

/// Clients of secrets managers, which log the responses that they receive. No filter enables them.
const SILENCED_TARGETS: [&str; 3] = ["vaultrs", "rustify", "kube"];

/// Environment variable that overrides the default filter, in `tracing` directive syntax.
const FILTER_VARIABLE: &str = "TIDEGATE_LOG";

/// How log lines are written.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum LogFormat {
    /// One human-readable line per event.
    #[default]
    Text,
    /// One JSON object per line.
    Json,
}

/// Why logging could not be set up.
#[derive(Debug, thiserror::Error)]
pub enum LoggingError {
    /// The format is neither `text` nor `json`.
    #[error("unknown log format {0:?}, expected \"text\" or \"json\"")]
    UnknownFormat(String),
    /// The filter directive does not parse.
    #[error("invalid log filter {filter:?}")]
    InvalidFilter {
        /// The directive as given.
        filter: String,
        /// The parser's error.
        #[source]
        source: tracing_subscriber::filter::ParseError,
    },
    /// A subscriber is already installed.
    #[error("a log subscriber is already installed")]
    AlreadyInstalled(#[source] tracing_subscriber::util::TryInitError),
    /// The thread that writes the log cannot be started.
    #[error("cannot start the log writer")]
    Writer(#[source] io::Error),
}

impl FromStr for LogFormat {
    type Err = LoggingError;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        match text {
            "text" => Ok(Self::Text),
            "json" => Ok(Self::Json),
            other => Err(LoggingError::UnknownFormat(other.to_owned())),
        }
    }
}

/// Installs the global subscriber; lines go to standard error.
///
/// Logging never waits for standard error, so call [`output::flush`] before the process exits. An event with the field
/// `fatal` does that itself.
///
/// `default_filter` applies unless the variable `TIDEGATE_LOG` is set.
///
/// # Errors
/// Fails if the filter does not parse or a subscriber exists already.
pub fn init(format: LogFormat, default_filter: &str) -> Result<(), LoggingError> {
    let filter = std::env::var(FILTER_VARIABLE).unwrap_or_else(|_| default_filter.to_owned());
    let filter = EnvFilter::try_new(&filter).map_err(|source| LoggingError::InvalidFilter {
        filter: filter.clone(),
        source,
    })?;
    let is_allowed = |target: &str| !SILENCED_TARGETS.iter().any(|name| target.starts_with(name));
    let registry = tracing_subscriber::registry()
        .with(filter)
        .with(filter_fn(move |event| is_allowed(event.target())));
    let writer = MaskedStderr {
        format,
        is_fatal: false,
    };
    match format {
        LogFormat::Text => registry
            .with(fmt::layer().with_writer(writer).with_ansi(false))
            .try_init(),
        LogFormat::Json => registry
            .with(fmt::layer().json().with_writer(writer))
            .try_init(),
    }
    .map_err(LoggingError::AlreadyInstalled)?;
    output::start().map_err(LoggingError::Writer)?;
    panic::set_hook(Box::new(report_panic));
    Ok(())
}

/// Replaces the default hook, which blocks on standard error even for a panic that is caught.
fn report_panic(info: &PanicHookInfo<'_>) {
    let (thread, backtrace) = (thread::current(), Backtrace::capture());
    let name = thread.name().unwrap_or("<unnamed>");
    output::write_stderr(masked(match backtrace.status() {
        BacktraceStatus::Captured => format!("thread '{name}' {info}\n{backtrace}\n"),
        _ => format!("thread '{name}' {info}\n"),
    }));
    if name == "main" {
        output::flush();
    }
}

/// Queues lines for standard error with secrets masked. The subscriber writes each event in one call.
#[derive(Clone, Copy)]
struct MaskedStderr {
    format: LogFormat,
    is_fatal: bool,
}

impl fmt::MakeWriter<'_> for MaskedStderr {
    type Writer = Self;

    fn make_writer(&self) -> Self {
        *self
    }

    fn make_writer_for(&self, event: &tracing::Metadata<'_>) -> Self {
        let is_fatal = event.fields().field(FATAL_FIELD).is_some();
        Self { is_fatal, ..*self }
    }
}

impl Write for MaskedStderr {
    fn write(&mut self, bytes: &[u8]) -> io::Result<usize> {
        if let Some(masker) = masker() {
            let line = String::from_utf8_lossy(bytes);
            let line = line.trim_end_matches('\n');
            let masked = match self.format {
                LogFormat::Text => masker.mask(line),
                LogFormat::Json => masker.mask_json(line),
            };
            output::write_stderr(format!("{masked}\n"));
        } else {
            output::write_stderr(bytes);
        }
        if self.is_fatal {
            output::flush();
        }
        Ok(bytes.len())
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}
