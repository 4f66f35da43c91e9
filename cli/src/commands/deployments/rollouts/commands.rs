//! `rollout status|pause|resume|promote|abort`, and the call that starts a rollout.

use tidegate_proto::admin::v1::{
    AssetKind, DeployApiRequest, Deployment, ListRolloutsRequest, Rollout, RolloutRequest,
    RolloutStrategy, StartRolloutRequest, rollout_service_client::RolloutServiceClient,
};
use tonic::{Response, Status};

use super::{
    follow::{follow, request, wait_after_rollout},
    text,
};
use crate::{
    args::{Format, Global, ResourceRef, RolloutCommand},
    commands::{
        client::{idempotency_key, impact},
        deployments::{
            target::{Target, TargetKind},
            wait::wait_for_edges,
        },
    },
    connection::{self, Cluster},
    failure::Failure,
    output, render,
};

pub(crate) async fn run(global: &Global, command: RolloutCommand) -> Result<(), Failure> {
    let mut client = client(global).await?;
    let write = |what: ResourceRef| RolloutRequest {
        idempotency_key: idempotency_key(),
        ..request(global, what.kind.asset, what.name)
    };
    match command {
        RolloutCommand::Status { api: None, .. } => list(global, &mut client).await,
        RolloutCommand::Status {
            api: Some(name),
            kind,
            wait,
        } => {
            let request = request(global, kind.asset, name);
            let rollout = message(client.get_rollout(request.clone()).await)?;
            if wait {
                print_at_end(global, rollout, request).await
            } else {
                print_status(global, &rollout)
            }
        }
        RolloutCommand::Pause { what } => {
            let rollout = message(client.pause_rollout(write(what)).await)?;
            print_outcome(global, &rollout, "paused")
        }
        RolloutCommand::Resume { what, wave } => {
            let rollout = message(
                client
                    .resume_rollout(RolloutRequest {
                        wave,
                        ..write(what)
                    })
                    .await,
            )?;
            print_outcome(global, &rollout, "resumed")
        }
        RolloutCommand::Promote { what, wait } => {
            let rollout = message(client.promote_rollout(write(what)).await)?;
            print_outcome(global, &rollout, "promoted")?;
            if wait {
                output::note(
                    &wait_for_edges(global, target(&rollout), None)
                        .await?
                        .summary,
                );
            }
            Ok(())
        }
        RolloutCommand::Abort { what, wait } => {
            let rollout = message(client.abort_rollout(write(what)).await)?;
            impact::show(global, &rollout.impact);
            print_outcome(global, &rollout, "aborted")?;
            if wait {
                let rollback = target(&rollout).next();
                output::note(&wait_for_edges(global, rollback, None).await?.summary);
            }
            Ok(())
        }
    }
}

/// Makes the deployment that `request` describes, in waves. With `asset`, its field `api` names one of that kind.
pub(crate) async fn start(
    global: &Global,
    asset: Option<AssetKind>,
    request: DeployApiRequest,
    strategy: RolloutStrategy,
) -> Result<Deployment, Failure> {
    let RolloutRequest {
        api,
        asset,
        asset_kind,
        ..
    } = super::follow::request(global, asset, request.api);
    let request = StartRolloutRequest {
        environment: request.environment,
        api,
        asset,
        asset_kind,
        label: request.label,
        message: request.message,
        if_match: request.if_match,
        idempotency_key: request.idempotency_key,
        strategy: Some(strategy),
        force: request.force,
    };
    message(client(global).await?.start_rollout(request).await)
}

async fn client(global: &Global) -> Result<RolloutServiceClient<Cluster>, Failure> {
    Ok(RolloutServiceClient::new(
        connection::connect(global).await?,
    ))
}

fn message<T>(response: Result<Response<T>, Status>) -> Result<T, Failure> {
    Ok(response?.into_inner())
}

async fn list(global: &Global, client: &mut RolloutServiceClient<Cluster>) -> Result<(), Failure> {
    let request = ListRolloutsRequest {
        with_rolled_back: false,
        environment: global.environment.clone(),
        with_assets: true,
    };
    let rollouts = message(client.list_rollouts(request).await)?.rollouts;
    let rows = rollouts.iter().map(render::rollout).collect();
    output::list(global.output, render::ROLLOUT_COLUMNS, rows)
}

/// Waits for the end of `rollout` and for the edges, and prints the status that `request` then returns.
async fn print_at_end(
    global: &Global,
    rollout: Rollout,
    request: RolloutRequest,
) -> Result<(), Failure> {
    let target = target(&rollout);
    let ending = follow(global, target).await?;
    let propagation = wait_after_rollout(global, target, &ending, None).await;
    let newest = message(client(global).await?.get_rollout(request).await)?;
    print_status(global, &newest)?;
    output::note(&propagation?.summary);
    Ok(())
}

fn target(rollout: &Rollout) -> Target<'_> {
    Target {
        kind: TargetKind::of_rollout(rollout),
        id: &rollout.api_id,
        name: &rollout.api_name,
        number: rollout.deployment,
    }
}

fn print_status(global: &Global, rollout: &Rollout) -> Result<(), Failure> {
    if matches!(global.output, Format::Json | Format::Yaml) {
        return output::one(global.output, &render::described_rollout(rollout));
    }
    output::line(&text::status(rollout, global.output == Format::Wide))?;
    if let Some(hint) = text::resume_hint(global, rollout) {
        output::note(&hint);
    }
    Ok(())
}

fn print_outcome(global: &Global, rollout: &Rollout, what: &str) -> Result<(), Failure> {
    let sentence = format!("rollout of {} {what}", rollout.api_name);
    let value = impact::add(global, render::rollout(rollout), rollout.impact.as_ref());
    output::outcome(global.output, &sentence, &value)
}
