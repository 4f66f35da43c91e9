//! Keeps APIs below the minimum score of their environment from being deployed. It looks at operations, so it covers
//! every method that deploys.

use std::{collections::BTreeSet, fmt::Debug, sync::Arc};

use futures::future::BoxFuture;
use tidegate_control_admin_apis::{
    apis::restored,
    deployments::{exempting_definition, only_changes_access, only_restricts},
};
use tidegate_control_admin_core::{
    AdminError, CheckRule, PendingWrite, PreparedWrite, document_text::to_bytes,
    dry_run::after as state_after, environment_settings::EnvironmentSettings, error::Prerequisite,
    lookup, write::Notices,
};
use tidegate_control_credentials::Deadline;
use tidegate_control_rights::{ENVIRONMENTS, decode};
use tidegate_control_score::{Job, Rules, ScoreKey, Scorer, ScorerError};
use tidegate_model::{ErrorCode, access::minimum_score, deployed_part::deployed_part};
use tidegate_proto::admin::v1::ScoreReport;
use tidegate_state::{ApiRecord, EnvironmentId, Op, StateReader};
use tokio::time::timeout;

/// The documents that a write holds while it waits for their scores. It is prepared again for more.
const UNSCORED_BYTES_MAX: usize = 64 << 20;

/// The write rule that keeps APIs below the minimum score from being deployed.
pub struct MinimumScore(pub Scorer);

impl CheckRule for MinimumScore {
    fn check(&self, write: &PendingWrite<'_>, _notices: &mut Notices) -> Result<(), AdminError> {
        enforce(&self.0, write.state, write.prepared)
    }
}

/// The scores that a write waits for.
#[derive(Debug)]
struct Unscored(Scorer, Vec<Job>);

impl Prerequisite for Unscored {
    fn complete(self: Box<Self>, deadline: Deadline) -> BoxFuture<'static, Result<(), AdminError>> {
        Box::pin(async move {
            for job in self.1 {
                score_in_time(&self.0, deadline, job).await?;
            }
            Ok(())
        })
    }
}

/// Rejects a write that deploys an API with too low a score. The pages, rulesets and settings of the same write count.
/// A rollback passes, and so does a deployment that only withdraws access or replaces a credential, because those end incidents.
/// Other changes of access rules may be withdrawals too, so they pass unless they lower the score of what runs.
///
/// Reads have few threads, so this only looks scores up. It defers the write for missing ones.
fn enforce(
    scorer: &Scorer,
    state: &dyn StateReader,
    write: &PreparedWrite,
) -> Result<(), AdminError> {
    let deployments: Vec<_> = write
        .ops
        .iter()
        .filter_map(|op| match op {
            Op::Deploy(deploy) if deploy.rollback_of == 0 => Some(deploy),
            _ => None,
        })
        .collect();
    // A write deploys in one environment.
    let Some(environment) = deployments.first().map(|deploy| &deploy.environment) else {
        return Ok(());
    };
    let minimum = minimum_after(state, environment, write)?;
    if minimum == 0 {
        return Ok(());
    }
    let after = state_after(state, write)?;
    let rules = Arc::new(Rules::read(&after, environment)?);
    let mut unscored = Vec::new();
    let mut bytes = 0;
    let mut score_of = |api: &ApiRecord| -> Result<_, AdminError> {
        let summary = scorer.cached(&ScoreKey::of(&after, environment, api, &rules)?);
        if summary.is_none() && bytes < UNSCORED_BYTES_MAX {
            let job = Job::read(&after, environment, api.clone(), Arc::clone(&rules))?;
            bytes += job.bytes();
            unscored.push(job);
        }
        Ok(summary.map(|summary| summary.score))
    };
    for deploy in deployments {
        let api = lookup::api(&after, environment, &deploy.api_id)?.value;
        let draft = lookup::document(&api)?;
        let next = deployed_part(&draft);
        let running_if =
            |is_exempt| exempting_definition(state, environment, &api.id, &next, is_exempt);
        if running_if(only_restricts)?.is_some() {
            continue;
        }
        let Some(score) = score_of(&api)?.filter(|score| *score < minimum) else {
            continue;
        };
        if let Some(running) = running_if(only_changes_access)? {
            let (document, _) = restored(&draft, &running, &BTreeSet::new());
            let running = ApiRecord {
                document: to_bytes(&document)?,
                ..api.clone()
            };
            if score_of(&running)?.is_none_or(|running_score| running_score <= score) {
                continue;
            }
        }
        let message = format!(
            "API {:?} has a score of {score} %, and environment {environment:?} deploys only from {minimum} %: \
             store it without deploying, and list its findings with `tidegate score --api`",
            api.name
        );
        return Err(AdminError::precondition(ErrorCode::ScoreTooLow, message));
    }
    if unscored.is_empty() {
        return Ok(());
    }
    let scoring = Unscored(scorer.clone(), unscored);
    Err(AdminError::Deferred(Box::new(scoring)))
}

/// Returns the minimum score of an environment, which `write` may change.
fn minimum_after(
    state: &dyn StateReader,
    environment: &EnvironmentId,
    write: &PreparedWrite,
) -> Result<u32, AdminError> {
    let written = write.ops.iter().find_map(|op| match op {
        Op::PutDocument(put) if put.kind == ENVIRONMENTS.kind && put.record.id == *environment => {
            Some(&put.record)
        }
        _ => None,
    });
    Ok(match written {
        Some(settings) => minimum_score(&decode(settings)?),
        None => EnvironmentSettings::read(state, environment)?.minimum_score(),
    })
}

/// Scores an API, or fails shortly before the deadline so that the caller learns the reason.
pub(super) async fn score_in_time(
    scorer: &Scorer,
    deadline: Deadline,
    job: Job,
) -> Result<ScoreReport, AdminError> {
    match timeout(deadline.remaining().mul_f32(0.9), scorer.score(job)).await {
        Ok(Err(ScorerError::Unfinished)) | Err(_) => Err(AdminError::Unreachable {
            code: ErrorCode::ScorePending,
            message: "the API is still being scored; try again".to_owned(),
        }),
        Ok(report) => report.map_err(|error| AdminError::Internal(error.to_string())),
    }
}
