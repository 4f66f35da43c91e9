//! `--wait`: follows a deployment to the edges, and reports on how many it is active.

use std::time::{Duration, Instant};

use tidegate_model::SECRET_UNAVAILABLE;
use tidegate_proto::admin::v1::{
    DeploymentProgress, WatchDeploymentRequest, api_service_client::ApiServiceClient,
    edge_progress::Phase,
};
use tokio::time::timeout;

use super::target::{Target, TargetKind};
use crate::{args::Global, connection, failure::Failure, output, render};

/// Pause before a broken progress stream is opened again.
const RETRY_PAUSE: Duration = Duration::from_millis(200);
/// How long an edge may take to connect to another node after the loss of its own.
const RECONNECT_WAIT: Duration = Duration::from_secs(20);

/// Result of waiting for a deployment.
#[derive(Debug)]
pub(crate) struct Propagation {
    /// Connected edges on which it is active.
    pub active: usize,
    /// Human-readable summary.
    pub summary: String,
}

/// Waits until the deployment is active on every connected edge that is entitled to it.
///
/// Fails if an edge rejects it, on timeout, and with fewer than `min_edges` edges, which is one by default.
pub(super) async fn wait_for_edges(
    global: &Global,
    target: Target<'_>,
    min_edges: Option<usize>,
) -> Result<Propagation, Failure> {
    let Target {
        kind,
        id,
        name,
        number,
    } = target;
    let mut last = DeploymentProgress::default();
    let followed = async {
        follow(global, kind, id, number, &mut last).await?;
        let deadline = Instant::now() + RECONNECT_WAIT;
        while min_edges != Some(0) && may_be_reconnecting(&last) && Instant::now() < deadline {
            tokio::time::sleep(RETRY_PAUSE).await;
            follow(global, kind, id, number, &mut last).await?;
        }
        Ok::<_, Failure>(())
    };
    if let Ok(outcome) = timeout(global.timeout, followed).await {
        outcome?;
    } else if !(last.settled && may_be_reconnecting(&last)) {
        let waiting: Vec<_> = with_phase(&last, Phase::Pending).collect();
        return Err(Failure::failed(format!(
            "deployment {number} is recorded, but not active everywhere after {}: waiting for {}",
            humantime::format_duration(global.timeout),
            list_or(&waiting, ", ", "the control plane"),
        )));
    }
    let active = with_phase(&last, Phase::Active).count();
    let summary = summary(name, &last, active);
    match min_edges {
        Some(min) if active < min => Err(Failure::failed(format!(
            "deployment {number} is recorded, but --min-edges is {min}: {summary}"
        ))),
        None if active == 0 => Err(Failure::failed(format!(
            "deployment {number} is recorded, but {summary}"
        ))),
        _ => Ok(Propagation { active, summary }),
    }
}

/// Returns whether no edge is waited for, and no connected edge with other tags explains that.
fn may_be_reconnecting(progress: &DeploymentProgress) -> bool {
    match progress.edges.as_slice() {
        [] => progress.other_edge_tags.is_empty(),
        matching => matching.iter().all(|edge| edge.absent),
    }
}

/// Summarises on how many edges a deployment is active. At zero it lists the tags, to reveal a
/// mistyped one.
fn summary(name: &str, progress: &DeploymentProgress, active: usize) -> String {
    let edges = if active == 1 { "edge" } else { "edges" };
    if active > 0 {
        return if progress.stopped {
            format!("{name} has reached {active} {edges}, but is stopped")
        } else {
            format!("{name} is active on {active} {edges}")
        };
    }
    let mut lines = vec![format!("{name} is active on no edge")];
    let mut add = |label: &str, list: String| lines.push(format!("  {label}: {list}"));
    add("its tags", list_or(&progress.tags, ",", "none"));
    if !progress.plan_tags.is_empty() {
        add("tags of its plans", progress.plan_tags.join(","));
    }
    if !progress.required_tags.is_empty() {
        add("an edge needs all of", progress.required_tags.join(","));
    }
    let others = progress
        .other_edge_tags
        .iter()
        .map(|tags| match tags.as_str() {
            "" => "none, which selects only untagged APIs",
            tags => tags,
        });
    let others = others.collect::<Vec<_>>().join("; ");
    if others.is_empty() {
        add("connected edges", "none".to_owned());
    } else {
        add("tags of connected edges", others);
    }
    let absent: Vec<_> = progress.edges.iter().map(|edge| &*edge.edge_id).collect();
    if !absent.is_empty() {
        add("matching, but not connected", absent.join(", "));
    }
    lines.join("\n")
}

fn list_or<T: std::borrow::Borrow<str>>(items: &[T], separator: &str, empty: &str) -> String {
    match items {
        [] => empty.to_owned(),
        items => items.join(separator),
    }
}

async fn follow(
    global: &Global,
    target_kind: TargetKind,
    id: &str,
    number: u64,
    last: &mut DeploymentProgress,
) -> Result<(), Failure> {
    loop {
        match follow_once(global, target_kind, id, number, last).await {
            Ok(true) => return check_rejections(last, number),
            Ok(false) => {}
            // The node may have crashed; the deployment is still recorded, so retry transient
            // errors.
            Err(failure) if !failure.is_transient() => return Err(failure),
            Err(_transient) => {}
        }
        tokio::time::sleep(RETRY_PAUSE).await;
    }
}

async fn follow_once(
    global: &Global,
    target_kind: TargetKind,
    id: &str,
    number: u64,
    last: &mut DeploymentProgress,
) -> Result<bool, Failure> {
    let mut client = ApiServiceClient::new(connection::connect_unbounded(global).await?);
    let request = WatchDeploymentRequest {
        environment: global.environment.clone(),
        api: id.to_owned(),
        number,
        asset_kind: match target_kind {
            TargetKind::Api => String::new(),
            TargetKind::Asset(kind) => render::asset_kind(kind).to_owned(),
        },
    };
    let mut progress = client.watch_deployment(request).await?.into_inner();
    while let Some(step) = progress.message().await? {
        if output::is_stderr_terminal() && !step.settled {
            let active = with_phase(&step, Phase::Active).count();
            let expected = step.edges.iter().filter(|edge| !edge.absent).count();
            output::note(&format!("active on {active} of {expected} edges"));
        }
        *last = step;
        if last.settled {
            return Ok(true);
        }
    }
    Ok(false)
}

fn check_rejections(progress: &DeploymentProgress, number: u64) -> Result<(), Failure> {
    // An edge that has left may have been replaced by one that runs the deployment.
    let is_active = with_phase(progress, Phase::Active).next().is_some();
    let rejections: Vec<String> = progress
        .edges
        .iter()
        .filter(|edge| !(edge.absent && is_active))
        .filter_map(|edge| Some((edge, edge.refusal.as_ref()?)))
        .map(|(edge, rejection)| {
            let place = if rejection.message.starts_with(&rejection.path) {
                String::new()
            } else {
                format!(" at {}", rejection.path)
            };
            format!(
                "\n  {}: {}{place}: {}",
                edge.edge_id, rejection.code, rejection.message
            )
        })
        .collect();
    if rejections.is_empty() {
        return Ok(());
    }
    let mut reasons = progress
        .edges
        .iter()
        .filter_map(|edge| edge.refusal.as_ref());
    let hint = if reasons.any(|rejection| rejection.code == SECRET_UNAVAILABLE) {
        "\nedges retry automatically, and activate the deployment as soon as they can read its secrets"
    } else {
        ""
    };
    Err(Failure::failed(format!(
        "deployment {number} was rejected by{}{hint}",
        rejections.concat()
    )))
}

/// The edges in a phase, without those that are not connected and not waited for.
fn with_phase(progress: &DeploymentProgress, phase: Phase) -> impl Iterator<Item = &str> {
    progress
        .edges
        .iter()
        .filter(move |edge| edge.phase() == phase && !edge.absent)
        .map(|edge| edge.edge_id.as_str())
}

#[cfg(test)]
mod tests {
    use tidegate_proto::admin::v1::{EdgeProgress, EdgeRefusal};

    use super::*;

    #[test]
    fn the_rejection_of_an_edge_that_has_left_counts_until_another_runs_the_deployment() {
        let rejecting = |absent| EdgeProgress {
            phase: Phase::Refused.into(),
            refusal: Some(EdgeRefusal::default()),
            absent,
            ..EdgeProgress::default()
        };
        let active = || EdgeProgress {
            phase: Phase::Active.into(),
            ..EdgeProgress::default()
        };
        for (edges, passes) in [
            (vec![rejecting(true), active()], true),
            (vec![rejecting(true)], false),
            (vec![rejecting(false), active()], false),
        ] {
            let progress = DeploymentProgress {
                edges,
                ..DeploymentProgress::default()
            };
            assert_eq!(
                check_rejections(&progress, 2).is_ok(),
                passes,
                "{progress:?}"
            );
        }
    }

    #[test]
    fn only_a_missing_secret_is_said_to_be_retried() {
        let message = |code: &str| {
            let edge = EdgeProgress {
                edge_id: "fra".to_owned(),
                refusal: Some(EdgeRefusal {
                    code: code.to_owned(),
                    path: "flows[0]".to_owned(),
                    message: "why".to_owned(),
                    ..EdgeRefusal::default()
                }),
                ..EdgeProgress::default()
            };
            let progress = DeploymentProgress {
                edges: vec![edge],
                ..DeploymentProgress::default()
            };
            check_rejections(&progress, 2).unwrap_err().to_string()
        };
        let expected = "fra: secret-unavailable at flows[0]: why\nedges retry automatically";
        assert!(message(SECRET_UNAVAILABLE).contains(expected));
        assert!(message("invalid").ends_with("fra: invalid at flows[0]: why"));
    }
}
