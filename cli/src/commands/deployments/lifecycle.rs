//! `start` and `stop`.

use tidegate_proto::admin::v1::{DeployApiRequest, StartApiRequest, StopApiRequest};

use super::{deploy, target::TargetKind};
use crate::{
    args::{Global, ResourceRef, StopArgs},
    commands::{
        apis::{self, assets},
        client::{
            idempotency_key,
            impact::{self, Action, Change},
        },
    },
    failure::Failure,
    output, render,
};

pub(crate) async fn start(global: &Global, target: ResourceRef) -> Result<(), Failure> {
    if let Some(kind) = target.kind.asset {
        let change = Change::new(Action::Deploy, Some(kind), &target.name);
        let checked = change.check(global, false).await;
        let shown = checked.map_err(|failure| {
            failure.map_message(|message| {
                message.replace("add --allow-breaking", "use `deploy --allow-breaking`")
            })
        })?;
        let request = DeployApiRequest {
            environment: global.environment.clone(),
            api: target.name.clone(),
            idempotency_key: idempotency_key(),
            ..DeployApiRequest::default()
        };
        let deployment = assets::deploy(global, kind, request).await?;
        shown.update(global, deployment.impact.as_ref());
        return deploy::print_deployment(
            global,
            TargetKind::Asset(kind),
            &target.name,
            &deployment,
        );
    }
    let request = StartApiRequest {
        environment: global.environment.clone(),
        api: target.name,
        idempotency_key: idempotency_key(),
    };
    let api = apis::client(global)
        .await?
        .start_api(request)
        .await?
        .into_inner();
    impact::show(global, &api.impact);
    let sentence = format!("{} started", api.name);
    let value = impact::add(global, render::api(&api), api.impact.as_ref());
    output::outcome(global.output, &sentence, &value)
}

pub(crate) async fn stop(global: &Global, args: StopArgs) -> Result<(), Failure> {
    if args.what.kind.asset.is_some() {
        return assets::undeploy(global, args).await;
    }
    let change = Change::new(Action::Stop, None, &args.what.name);
    if args.dry_run {
        return change.dry_run(global).await;
    }
    let shown = change.announce(global).await;
    let request = StopApiRequest {
        environment: global.environment.clone(),
        api: args.what.name,
        idempotency_key: idempotency_key(),
    };
    let api = apis::client(global)
        .await?
        .stop_api(request)
        .await?
        .into_inner();
    shown.update(global, api.impact.as_ref());
    let sentence = format!("{} stopped", api.name);
    let value = impact::add(global, render::api(&api), api.impact.as_ref());
    output::outcome(global.output, &sentence, &value)
}
