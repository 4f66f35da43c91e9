//! Collects what the parts of a traced API tell, while its request runs.

use std::{sync::Arc, time::Duration};

use parking_lot::Mutex;

use super::entries::{Change, FlowTrace, StepOutcome, StepTrace};
use crate::flow::FlowObserver;

/// Steps that are recorded: more than any definition that people read has.
const STEPS_MAX: usize = 500;

/// What was told so far. Shared by the parts of one traced API; no lock is held while a step runs.
#[derive(Debug, Default)]
pub struct Recorder {
    record: Mutex<Record>,
}

/// Everything that was recorded of one request.
#[derive(Debug, Default)]
pub struct Record {
    /// Plans that were passed over, by id, with the reason.
    pub passed_plans: Vec<(String, String)>,
    /// The flows that were considered, in order.
    pub flows: Vec<FlowTrace>,
    /// The steps that were reached, in order.
    pub steps: Vec<StepTrace>,
    /// The number of steps beyond the limit.
    pub steps_left_out: usize,
}

impl Recorder {
    /// A plan is not the one of this request.
    pub(crate) fn plan_passed(&self, id: &str, reason: String) {
        let passed = (id.to_owned(), reason);
        self.record.lock().passed_plans.push(passed);
    }

    /// A step begins; gives its number, or `None` if there is no room for it.
    pub(super) fn begin(&self, step: StepTrace) -> Option<usize> {
        let mut record = self.record.lock();
        if record.steps.len() >= STEPS_MAX {
            record.steps_left_out += 1;
            return None;
        }
        record.steps.push(step);
        Some(record.steps.len() - 1)
    }

    /// The step of that number has ended.
    pub(super) fn end(
        &self,
        step: usize,
        outcome: StepOutcome,
        duration: Duration,
        changes: Vec<Change>,
    ) {
        if let Some(step) = self.record.lock().steps.get_mut(step) {
            step.outcome = outcome;
            step.duration = duration;
            step.changes = changes;
        }
    }

    /// Takes what was recorded.
    pub fn take(&self) -> Record {
        std::mem::take(&mut self.record.lock())
    }
}

/// Tells the recorder about the choice of flows in one chain.
#[derive(Debug)]
pub(crate) struct FlowRecorder {
    recorder: Arc<Recorder>,
    /// Places and names by position in the chain.
    flows: Vec<(String, String)>,
}

impl FlowRecorder {
    pub(crate) fn new(recorder: &Arc<Recorder>, flows: Vec<(String, String)>) -> Self {
        Self {
            recorder: Arc::clone(recorder),
            flows,
        }
    }
}

impl FlowObserver for FlowRecorder {
    fn looked_at(&self, position: usize, reason: Option<&'static str>) {
        let Some((place, name)) = self.flows.get(position).cloned() else {
            return;
        };
        let flow = FlowTrace {
            place,
            name,
            reason,
        };
        self.recorder.record.lock().flows.push(flow);
    }
}
