//! Sends the runs of scripts to their process.

use std::sync::Arc;

use tidegate_expression::TimeAndRandom;
use tidegate_policy::{OffloadError, ScriptProcessError, ScriptProcesses, Services};

use super::{
    input::Input,
    protocol::{RunOutcome, RunRequest, RunResponse},
    respond::respond,
    script::Script,
};

/// Why a run has no outcome.
#[derive(Debug, thiserror::Error)]
pub(super) enum RunError {
    /// The script threw, reached a limit, or left something that cannot be used.
    #[error("{0}")]
    Script(String),
    #[error(transparent)]
    Offload(#[from] OffloadError),
    #[error(transparent)]
    Process(#[from] ScriptProcessError),
    #[error("invalid message to or from the script's process: {0}")]
    Protocol(#[from] postcard::Error),
}

impl From<String> for RunError {
    fn from(cause: String) -> Self {
        Self::Script(cause)
    }
}

/// The services that a run needs on its thread.
pub(super) struct Runner {
    pub(super) clock: Arc<dyn TimeAndRandom>,
    processes: Option<Arc<dyn ScriptProcesses>>,
}

impl Runner {
    pub(super) fn new(services: &Services) -> Self {
        Self {
            clock: Arc::clone(&services.time_and_random),
            processes: services.script_processes.clone(),
        }
    }

    /// Runs a script in its kept engine, or else in a new one. It blocks the thread.
    pub(super) fn run(&self, script: &Script, input: &Input) -> Result<RunOutcome, RunError> {
        if script.is_reusable
            && let Some(outcome) = self.run_in(EngineKind::Kept, script, input)?
        {
            return Ok(outcome);
        }
        let outcome = self.run_in(EngineKind::New, script, input)?;
        Ok(outcome.ok_or(postcard::Error::DeserializeBadOption)?)
    }

    /// Returns nothing if a kept engine cannot do the run.
    pub(super) fn run_in(
        &self,
        engine: EngineKind,
        script: &Script,
        input: &Input,
    ) -> Result<Option<RunOutcome>, RunError> {
        let is_kept = engine == EngineKind::Kept;
        let arguments = input.arguments(script, is_kept);
        let request = postcard::to_stdvec(&RunRequest {
            kept: is_kept.then_some(script.id),
            source: &script.source,
            has_value: script.has_value,
            json: &arguments.json,
            request_body: arguments.request_body.as_deref(),
            response_body: arguments.response_body.as_deref(),
        })?;
        let response = match &self.processes {
            Some(processes) => processes.call(&request).inspect_err(|error| {
                if matches!(error, ScriptProcessError::Stopped(_)) {
                    script.mark_slow(&*self.clock);
                }
            })?,
            None => respond(&request, &self.clock)?,
        };
        let RunResponse { outcome, is_slow } = postcard::from_bytes(&response)?;
        if is_slow {
            script.mark_slow(&*self.clock);
        }
        Ok(outcome?)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum EngineKind {
    Kept,
    New,
}
