//! The warning for steps that enlarge produced records.

use tidegate_model::{Notice, NoticeCode};
use tidegate_policy::{Phase, Placement, StepReport};

/// Warns at `path` in the `publish` phase, unless a step of the flow limits the size of batches.
pub(crate) fn warn_of_growth(path: &str, placement: &Placement<'_>, report: &mut StepReport) {
    let mut steps = placement.flow.iter().flat_map(|flow| &flow.publish);
    let is_limited =
        steps.any(|step| step.enabled && !step.configuration["batchBytesMax"].is_null());
    if placement.phase == Some(Phase::MessageRequest) && !is_limited {
        let message = "a full batch of an idempotent producer can grow beyond the topic's `max.message.bytes`, and then fails unless compression makes it fit";
        report
            .notices
            .push(Notice::new(NoticeCode::BatchGrowth, path, message));
    }
}
