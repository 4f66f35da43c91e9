//! `subscription transfer`: moves the open subscriptions of a plan to another plan.

use std::collections::BTreeSet;

use futures::future::join_all;
use serde_json::json;
use tidegate_input::Progress;
use tidegate_model::api::PlanStatus;
use tidegate_proto::admin::v1::{
    Api, Impact, Plan, Subscription, SubscriptionStatus, TransferSubscriptionRequest,
};

use super::service;
use crate::{
    args::{Global, TransferArgs},
    commands::{
        apis,
        client::{
            idempotency_key,
            impact::{Action, Change},
        },
    },
    failure::{Failure, if_permitted},
    output::{self, Column, column},
    render::findings,
};

/// Each call waits for the edges, so calls share that wait.
const CONCURRENT_TRANSFERS: usize = 16;

const COLUMNS: &[Column] = &[
    column("ID", "id"),
    column("APPLICATION", "applicationName"),
    column("OUTCOME", "outcome"),
    column("ERROR", "error"),
];

/// Each subscription moves in its own write, so the same command continues after a failure.
pub(super) async fn run(global: &Global, args: TransferArgs) -> Result<(), Failure> {
    let api = apis::find(global, &args.api).await?;
    let from = find_plan(&api, "--from", &args.from)?;
    let to = find_plan(&api, "--to", &args.to)?;
    check_plans(from, to)?;
    let action = Action::Transfer {
        from: &from.id,
        to: &to.id,
    };
    let preview = Change::new(action, None, &api.id).preview(global).await;
    let impact = if_permitted(preview)?.and_then(|preview| preview.impact);
    let mut all = service::all(global, api.id.clone(), String::new()).await?;
    all.retain(|one| {
        !matches!(
            one.status(),
            SubscriptionStatus::Closed | SubscriptionStatus::Rejected
        )
    });
    let (open, others): (Vec<_>, Vec<_>) = all.into_iter().partition(|one| one.plan_id == from.id);
    if !open.is_empty() {
        require_consent(impact.as_ref(), &args)?;
    }
    let results = if args.dry_run {
        predict_each(&open, &others, to)
    } else {
        transfer_each(global, &open, to).await?
    };
    let rows = open.iter().enumerate().map(|(index, one)| {
        let (outcome, error) = match results.get(index) {
            Some(Ok(())) if !args.dry_run => ("transferred", None),
            Some(Err(failure)) => ("failed", Some(failure.to_string())),
            _ => ("remaining", None),
        };
        json!({"id": one.id, "applicationName": one.application_name, "outcome": outcome, "error": error})
    });
    output::list(global.output, COLUMNS, rows.collect())?;
    let (moved, suffix) = if args.dry_run {
        (0, " (dry run)")
    } else {
        (results.iter().flatten().count(), "")
    };
    let summary = format!(
        "transferred: {moved}, remaining: {}{suffix}",
        open.len() - moved
    );
    match results.into_iter().rev().find_map(Result::err) {
        Some(last) if args.dry_run => Err(last.map_message(|cause| format!("{cause}\n{summary}"))),
        Some(last) => Err(last
            .map_message(|cause| format!("{cause}\n{summary}; run the command again to continue"))),
        None => {
            output::note(&summary);
            Ok(())
        }
    }
}

/// Prints the findings, and fails if a breaking or unknown impact would take effect without consent.
fn require_consent(impact: Option<&Impact>, args: &TransferArgs) -> Result<(), Failure> {
    for line in findings::lines(impact) {
        output::note(&format!("{}: {}", line.label, line.text));
    }
    if impact.is_none() {
        output::note("warning: the impact is unknown, because you may not read the API");
    }
    let may_break = impact.is_none_or(|impact| impact.findings.iter().any(|one| one.breaking));
    if may_break && !args.allow_breaking {
        let message = "this transfer needs --allow-breaking";
        if !args.dry_run {
            return Err(Failure::failed(message));
        }
        output::note(&format!("note: {message}"));
    }
    Ok(())
}

/// Returns the results that a transfer would have, given the open subscriptions of the API's other plans.
fn predict_each(
    open: &[Subscription],
    others: &[Subscription],
    to: &Plan,
) -> Vec<Result<(), Failure>> {
    let of_target = others.iter().filter(|one| one.plan_id == to.id);
    let subscribed: BTreeSet<_> = of_target.map(|one| one.application_id.as_str()).collect();
    let results = open.iter().map(|one| {
        if subscribed.contains(one.application_id.as_str()) {
            Err(Failure::failed(
                "the application already has an open subscription to this plan",
            ))
        } else {
            Ok(())
        }
    });
    results.collect()
}

/// Returns the results in the order of `open`. They end soon after a failure that all further calls would have too.
async fn transfer_each(
    global: &Global,
    open: &[Subscription],
    to: &Plan,
) -> Result<Vec<Result<(), Failure>>, Failure> {
    let client = service::client(global).await?;
    let progress = Progress::steps("transferring", open.len(), "subscriptions");
    let mut results = Vec::new();
    for batch in open.chunks(CONCURRENT_TRANSFERS) {
        let calls = batch.iter().map(|subscription| {
            let request = TransferSubscriptionRequest {
                environment: global.environment.clone(),
                id: subscription.id.clone(),
                plan: to.id.clone(),
                idempotency_key: idempotency_key(),
            };
            let mut client = client.clone();
            async move { client.transfer_subscription(request).await }
        });
        let mut must_stop = false;
        for result in join_all(calls.collect::<Vec<_>>()).await {
            let result = result.map(drop).map_err(Failure::from);
            must_stop |=
                matches!(&result, Err(failure) if failure.is_transient() || failure.is_denied());
            results.push(result);
            progress.advance(1);
        }
        if must_stop {
            break;
        }
    }
    Ok(results)
}

fn find_plan<'a>(api: &'a Api, flag: &str, given: &str) -> Result<&'a Plan, Failure> {
    if let Some(plan) = api.plans.iter().find(|plan| plan.id == given) {
        return Ok(plan);
    }
    let mut named = api.plans.iter().filter(|plan| plan.name == given);
    let problem = match (named.next(), named.next()) {
        (Some(plan), None) => return Ok(plan),
        (Some(_), Some(_)) => format!("several plans are named {given:?}, so give the ID"),
        (None, _) => format!("the API has no plan {given:?}"),
    };
    Err(Failure::failed(format!("{flag}: {problem}")))
}

/// Reports once, and in a dry run too, what the node would reject for every subscription.
fn check_plans(from: &Plan, to: &Plan) -> Result<(), Failure> {
    let problem = if from.id == to.id {
        "is that of --from".to_owned()
    } else if to.security != from.security {
        format!(
            "has the security {:?}, not {:?}",
            to.security, from.security
        )
    } else if to.status != PlanStatus::Published.as_str() {
        format!("is {}, not published", to.status)
    } else {
        return Ok(());
    };
    Err(Failure::failed(format!("--to: the plan {problem}")))
}
