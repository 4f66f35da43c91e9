//! `deploy` and `rollback`.

use serde::Serialize;
use serde_json::{Value, json};
use tidegate_proto::admin::v1::{DeployApiRequest, Deployment, RollbackApiRequest};

use super::{
    rollouts::{self, Ending, wait_after_rollout, wait_for_rollout},
    target::{Target, TargetKind},
};
use crate::{
    args::{DeployArgs, Format, Global, RollbackArgs, WaitArgs},
    commands::{
        apis::{self, assets},
        client::{
            idempotency_key,
            impact::{Action, Change},
        },
    },
    failure::Failure,
    output, render,
};

pub(crate) async fn deploy(global: &Global, args: DeployArgs) -> Result<(), Failure> {
    let strategy = rollouts::strategy(&args.strategy)?;
    let asset = args.what.kind.asset;
    let change = Change::new(Action::Deploy, asset, &args.what.name);
    if args.dry_run {
        return change.dry_run(global).await;
    }
    let shown = change.check(global, args.allow_breaking).await?;
    let request = DeployApiRequest {
        environment: global.environment.clone(),
        api: args.what.name.clone(),
        label: args.label.unwrap_or_default(),
        message: args.message.unwrap_or_default(),
        if_match: args.if_match.unwrap_or_default(),
        idempotency_key: idempotency_key(),
        skip_rollout: args.no_waves,
        force: args.force,
    };
    let deployment = match (strategy, asset) {
        (Some(strategy), _) => rollouts::start(global, asset, request, strategy).await?,
        (None, Some(kind)) => assets::deploy(global, kind, request).await?,
        (None, None) => {
            let mut client = apis::client(global).await?;
            client.deploy_api(request).await?.into_inner()
        }
    };
    shown.update(global, deployment.impact.as_ref());
    report_and_wait(
        global,
        asset.map_or(TargetKind::Api, TargetKind::Asset),
        &args.what.name,
        &deployment,
        args.wait,
    )
    .await
}

pub(crate) async fn rollback(global: &Global, args: RollbackArgs) -> Result<(), Failure> {
    let change = Change::new(Action::RollBackTo(args.to), None, &args.api);
    if args.dry_run {
        return change.dry_run(global).await;
    }
    let shown = change.check(global, args.allow_breaking).await?;
    let request = RollbackApiRequest {
        environment: global.environment.clone(),
        api: args.api.clone(),
        number: args.to,
        label: args.label.unwrap_or_default(),
        message: args.message.unwrap_or_default(),
        idempotency_key: idempotency_key(),
    };
    let deployment = apis::client(global)
        .await?
        .rollback_api(request)
        .await?
        .into_inner();
    shown.update(global, deployment.impact.as_ref());
    report_and_wait(global, TargetKind::Api, &args.api, &deployment, args.wait).await
}

async fn report_and_wait(
    global: &Global,
    target_kind: TargetKind,
    name: &str,
    deployment: &Deployment,
    waits: WaitArgs,
) -> Result<(), Failure> {
    if !waits.is_enabled() {
        return print_deployment(global, target_kind, name, deployment);
    }
    // Before waiting, which may fail.
    render::notices::warn(&deployment.notices);
    let target = Target::new(target_kind, name, deployment);
    let ending = wait_for_rollout(global, target, deployment).await?;
    let mut ended = Deployment {
        rolling_out: false,
        ..deployment.clone()
    };
    if let Ending::RolledBack { reason } = &ending
        && matches!(global.output, Format::Json | Format::Yaml)
    {
        ended.current = false;
        ended.withdrawn_reason.clone_from(reason);
        output::one(global.output, &with_findings(&ended))?;
    }
    let propagation = wait_after_rollout(global, target, &ending, waits.min_edges).await?;
    let value = json!(ActiveDeployment {
        deployment: with_findings(&ended),
        active_edges: propagation.active
    });
    output::outcome(global.output, &sentence(name, &ended), &value)?;
    output::note(&propagation.summary);
    Ok(())
}

#[derive(Serialize)]
#[serde(rename_all = "camelCase")]
struct ActiveDeployment {
    #[serde(flatten)]
    deployment: Value,
    active_edges: usize,
}

fn with_findings(deployment: &Deployment) -> Value {
    render::findings::add(render::deployment(deployment), deployment.impact.as_ref())
}

/// Prints what was deployed.
pub(super) fn print_deployment(
    global: &Global,
    kind: TargetKind,
    name: &str,
    deployment: &Deployment,
) -> Result<(), Failure> {
    render::notices::warn(&deployment.notices);
    output::outcome(
        global.output,
        &sentence(name, deployment),
        &with_findings(deployment),
    )?;
    if deployment.rolling_out {
        output::note(&rollouts::follow_hint(global, kind, name));
    }
    Ok(())
}

fn sentence(name: &str, deployment: &Deployment) -> String {
    let mut sentence = format!("{name} {}", render::deployment_outcome(deployment));
    if deployment.rollback_of != 0 {
        sentence.push_str(&format!(", as it was in number {}", deployment.rollback_of));
    }
    sentence
}
