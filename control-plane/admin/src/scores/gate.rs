//! Keeps APIs below the minimum score of their environment from being deployed. It looks at operations, so it covers
//! every method that deploys.

use std::sync::Arc;

use tidegate_control_access::{ENVIRONMENTS, decode};
use tidegate_control_score::{Job, Rules, ScoreKey, Scorer, ScorerError};
use tidegate_model::access::minimum_score;
use tidegate_proto::admin::v1::ScoreReport;
use tidegate_state::{Collection as _, Op, StateReader};
use tokio::time::timeout;

use crate::{AdminError, Call, PreparedWrite, apis::state_after, lookup};

/// The documents that a write holds while it waits for their scores. It is prepared again for more.
const UNSCORED_BYTES_MAX: usize = 64 << 20;

/// Returns the score that an environment requires; 0 for none.
pub(crate) fn minimum(state: &dyn StateReader, environment: &str) -> Result<u32, AdminError> {
    match ENVIRONMENTS.get(state, "", environment)? {
        Some(settings) => Ok(minimum_score(&decode(&settings.value)?)),
        None => Ok(0),
    }
}

/// Rejects a write that deploys an API with too low a score. The pages, rulesets and settings of the same write count.
/// A rollback passes, because it is how an incident is ended.
///
/// Reads have few threads, so this only looks scores up. It fails with [`AdminError::Unscored`] for missing ones.
pub(crate) fn enforce(
    state: &dyn StateReader,
    scorer: &Scorer,
    write: &PreparedWrite,
) -> Result<(), AdminError> {
    let deployments = Vec::from_iter(write.ops.iter().filter_map(|op| match op {
        Op::Deploy(deploy) if deploy.rollback_of == 0 => Some(deploy),
        _ => None,
    }));
    // A write deploys in one environment.
    let Some(environment) = deployments.first().map(|deploy| &deploy.environment) else {
        return Ok(());
    };
    let written = write.ops.iter().find_map(|op| match op {
        Op::PutDocument(put) if put.kind == ENVIRONMENTS.kind && put.record.id == *environment => {
            Some(&put.record)
        }
        _ => None,
    });
    let minimum = match written {
        Some(settings) => minimum_score(&decode(settings)?),
        None => minimum(state, environment)?,
    };
    if minimum == 0 {
        return Ok(());
    }
    let after = state_after(state, write)?;
    let rules = Arc::new(Rules::read(&after, environment)?);
    let (mut unscored, mut bytes) = (Vec::new(), 0);
    for deploy in deployments {
        let api = lookup::api(&after, environment, &deploy.api_id)?.value;
        match scorer.cached(&ScoreKey::of(&after, environment, &api, &rules)?) {
            Some(summary) if summary.score < minimum => {
                let message = format!(
                    "API {:?} has a score of {} %, and environment {environment:?} deploys only from {minimum} %: \
                     store it without deploying, and list its findings with `tidegate score --api`",
                    api.name, summary.score
                );
                return Err(AdminError::precondition("SCORE_TOO_LOW", message));
            }
            None if bytes < UNSCORED_BYTES_MAX => {
                let job = Job::read(&after, environment, api, Arc::clone(&rules))?;
                bytes += job.bytes();
                unscored.push(job);
            }
            _ => {}
        }
    }
    match unscored.is_empty() {
        true => Ok(()),
        false => Err(AdminError::Unscored(unscored)),
    }
}

/// Repeats `attempt` until it lacks no score, and computes those that it lacks in between.
pub(crate) async fn retry_when_scored<T, F>(
    scorer: &Scorer,
    call: &Call,
    attempt: impl Fn() -> F,
) -> Result<T, AdminError>
where
    F: Future<Output = Result<T, AdminError>>,
{
    loop {
        match attempt().await {
            Err(AdminError::Unscored(jobs)) => {
                for job in jobs {
                    score_in_time(scorer, call, job).await?;
                }
            }
            result => return result,
        }
    }
}

/// Scores an API, or fails shortly before the deadline so that the caller learns the reason.
pub(super) async fn score_in_time(
    scorer: &Scorer,
    call: &Call,
    job: Job,
) -> Result<ScoreReport, AdminError> {
    match timeout(call.deadline.remaining().mul_f32(0.9), scorer.score(job)).await {
        Ok(Err(ScorerError::Unfinished)) | Err(_) => Err(AdminError::Unscored(Vec::new())),
        Ok(report) => report.map_err(|error| AdminError::Internal(error.to_string())),
    }
}
