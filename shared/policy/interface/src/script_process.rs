//! The processes in which user scripts run. Unlike a thread, a process can be stopped in the middle of a built-in function.

use std::fmt;

/// Passes the runs of scripts to other processes.
pub trait ScriptProcesses: fmt::Debug + Send + Sync {
    /// Sends an encoded batch of runs to the process of the calling thread, and blocks until its response. If a run takes
    /// long, `on_partial` gets the response to those before it at once.
    ///
    /// # Errors
    /// Returns [`ScriptProcessError`] if there is no response. The next call starts a new process.
    fn call(
        &self,
        request: &[u8],
        on_partial: &mut dyn FnMut(&[u8]),
    ) -> Result<Vec<u8>, ScriptProcessError>;
}

/// Why a script's process did not respond.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ScriptProcessError {
    /// The run has not begun, so the script is not at fault.
    #[error("cannot start a process for scripts: {0}")]
    Unavailable(String),
    /// The run exceeded a limit, or crashed the engine.
    #[error("the script's process was stopped: {0}")]
    Stopped(String),
}
