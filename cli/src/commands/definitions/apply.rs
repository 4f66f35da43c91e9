//! `apply`.

use tidegate_proto::admin::v1::{ApplyRequest, ApplyResponse};

use crate::{
    args::{ApplyArgs, Global},
    commands::{
        client::{
            apply::{print_after, send_files, with_deletions_approved},
            apply_files::remove_tests,
            idempotency_key,
            impact::{self, Shown},
        },
        deployments::{
            Target, TargetKind,
            rollouts::{self, wait_after_rollout, wait_for_rollout},
        },
        files::sources,
        routing,
    },
    failure::Failure,
    output, render,
};

pub(crate) async fn apply(global: &Global, args: ApplyArgs) -> Result<(), Failure> {
    let request = ApplyRequest {
        environment: global.environment.clone(),
        documents: sources::read_all(&args.files)?,
        dry_run: args.dry_run,
        batch: args.batch,
        deploy: args.deploy,
        skip_rollout: args.no_waves,
        force: args.force,
        allow_breaking: args.allow_breaking,
        rejects_opening: true,
        label: args.label.unwrap_or_default(),
        message: args.message.unwrap_or_default(),
        if_match: args.if_match.unwrap_or_default(),
        idempotency_key: idempotency_key(),
        managed_by: args.managed.managed_by.unwrap_or_default(),
        prune: args.managed.prune,
        adopt: args.managed.adopt,
        ..ApplyRequest::default()
    };
    let (shown, request) = if request.prune && !request.dry_run {
        with_deletions_approved(global, request).await?
    } else {
        (announce(global, &request).await, request)
    };
    let response = send_files(global, request).await?;
    print_after(global, shown, &response, args.dry_run)?;
    if !args.deploy
        && !args.dry_run
        && output::is_stderr_terminal()
        && let Some(next) = deploy_hint(&response, &global.environment_flag())
    {
        output::note(&next);
    }
    if args.wait.is_enabled() {
        wait_for_all(global, &response, args.wait.min_edges).await?;
        return Box::pin(routing::wait(
            global,
            &response.results,
            args.wait.min_edges,
        ))
        .await;
    }
    for result in &response.results {
        if result
            .deployment
            .as_ref()
            .is_some_and(|one| one.rolling_out)
        {
            output::note(&rollouts::follow_hint(
                global,
                target_kind(&result.kind),
                &result.name,
            ));
        }
    }
    Ok(())
}

fn target_kind(manifest_kind: &str) -> TargetKind {
    render::kind_of_manifest(manifest_kind).map_or(TargetKind::Api, TargetKind::Asset)
}

/// Prints the findings in advance on a terminal. A script is spared the second request.
async fn announce(global: &Global, request: &ApplyRequest) -> Shown {
    if request.dry_run || !output::is_stderr_terminal() {
        return Shown::default();
    }
    let mut preview = ApplyRequest {
        dry_run: true,
        ..request.clone()
    };
    if remove_tests(&mut preview.documents).is_err() || preview.documents.is_empty() {
        return Shown::default();
    }
    impact::announce_dry_run(global, Box::pin(send_files(global, preview))).await
}

/// Waits for each deployment in turn. After a failure it waits only for the rollouts, so that none outlasts the command.
async fn wait_for_all(
    global: &Global,
    response: &ApplyResponse,
    min_edges: Option<usize>,
) -> Result<(), Failure> {
    let mut last_failure = None;
    for result in &response.results {
        let deployment = result.deployment.as_ref();
        let Some(deployment) = deployment.filter(|one| one.rolling_out || last_failure.is_none())
        else {
            continue;
        };
        let target = Target::new(target_kind(&result.kind), &result.name, deployment);
        let waited = async {
            let ending = wait_for_rollout(global, target, deployment).await?;
            wait_after_rollout(global, target, &ending, min_edges).await
        };
        match waited.await {
            Ok(propagation) => output::note(&propagation.summary),
            Err(failure) => {
                if let Some(earlier) = last_failure.replace(failure) {
                    output::print_error(&earlier);
                }
            }
        }
    }
    last_failure.map_or(Ok(()), Err)
}

/// Returns a hint on how to deploy drafts, since applying alone does not change the edges.
fn deploy_hint(response: &ApplyResponse, environment_flag: &str) -> Option<String> {
    let results = response.results.iter();
    let mut drafts = results.filter(|one| one.awaits_deployment);
    let first = drafts.next()?;
    Some(match drafts.next() {
        None => format!(
            "to publish it: tidegate deploy {:?}{environment_flag}",
            first.name
        ),
        Some(_) => "to publish them: run the command again with --deploy".to_owned(),
    })
}

#[cfg(test)]
mod tests {
    use tidegate_proto::admin::v1::ApplyResult;

    use super::*;

    #[test]
    fn hints_only_at_undeployed_drafts() {
        let next = |results: &[(&str, bool)]| {
            let result = |(name, awaits_deployment): &(&str, bool)| ApplyResult {
                name: (*name).to_owned(),
                awaits_deployment: *awaits_deployment,
                ..ApplyResult::default()
            };
            let results = results.iter().map(result).collect();
            deploy_hint(&ApplyResponse { results }, " --env prod")
        };
        assert_eq!(next(&[("Stopped", false)]), None);
        let one = next(&[("Stopped", false), ("New", true)]);
        assert_eq!(
            one.as_deref(),
            Some("to publish it: tidegate deploy \"New\" --env prod")
        );
        let two = next(&[("New", true), ("Newer", true)]);
        assert!(two.unwrap().contains("--deploy"));
    }
}
