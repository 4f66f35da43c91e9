//! Shows what an action will break. A preview is a call of its own, so that no node can take it for the action.

use std::time::Duration;

use serde_json::{Value, json};
use tidegate_impact::FindingKind;
use tidegate_proto::admin::v1::{
    ApplyResponse, AssetKind, Impact, ImpactFinding, PreviewDeploymentRequest,
    PreviewDeploymentResponse, PreviewImpactRequest, api_service_client::ApiServiceClient,
    preview_impact_request::Action as WireAction,
};

use crate::{
    args::{Format, Global},
    connection,
    failure::Failure,
    output,
    render::{self, findings, notices},
};

/// A preview must not hold up its action during an incident.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(3);
pub(crate) const WITHDRAWAL_TIMEOUT: Duration = Duration::from_millis(500);

pub(crate) const UNCHECKED: &str =
    "warning: the impact of this change could not be checked in advance";

#[derive(Debug, Clone, Copy)]
pub(crate) enum Action<'a> {
    Deploy,
    /// A deployment of the draft, without the checks that need the right to deploy.
    Review,
    RollBackTo(u64),
    Stop,
    Delete,
    ClosePlan(&'a str),
    /// A move of subscribers between these plans.
    Transfer {
        from: &'a str,
        to: &'a str,
    },
}

/// An action on an API or an asset.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Change<'a> {
    action: Action<'a>,
    asset: Option<AssetKind>,
    name: &'a str,
}

impl<'a> Change<'a> {
    pub(crate) fn new(action: Action<'a>, asset: Option<AssetKind>, name: &'a str) -> Self {
        Self {
            action,
            asset,
            name,
        }
    }

    /// Prints the findings as the result of the command. Fails if they are not available.
    pub(crate) async fn dry_run(self, global: &Global) -> Result<(), Failure> {
        print_dry_run(global, self.name, &self.preview(global).await?)
    }

    /// Prints the findings before the action. A failure is left to the action, whose response has them too.
    pub(crate) async fn announce(self, global: &Global) -> Shown {
        if !is_shown(global) {
            return Shown::default();
        }
        let limit = match self.action {
            Action::Stop => WITHDRAWAL_TIMEOUT,
            // On a terminal they wait for a confirmation, which needs the findings.
            Action::Delete | Action::ClosePlan(_) if !output::is_interactive() => {
                WITHDRAWAL_TIMEOUT
            }
            _ => TIMEOUT,
        };
        let preview = tokio::time::timeout(limit, self.preview(global)).await;
        let Ok(Ok(preview)) = preview else {
            return Shown::unchecked();
        };
        if preview.impact.is_none() {
            return Shown::unchecked();
        }
        Shown::print(global, &preview.impact)
    }

    /// Like [`Self::announce`], but fails if the action would open access without the user's consent.
    pub(crate) async fn check(
        self,
        global: &Global,
        allows_breaking: bool,
    ) -> Result<Shown, Failure> {
        if allows_breaking {
            return Ok(self.announce(global).await);
        }
        let preview = match self.preview(global).await {
            Ok(preview) => preview,
            Err(failure) if failure.is_transient() => return Err(failure),
            // The action has the same cause to fail, and explains it better.
            Err(_) => return Ok(Shown::default()),
        };
        let mut found = preview.impact.iter().flat_map(|impact| &impact.findings);
        let opens =
            found.any(|finding| finding.breaking && FindingKind::opens_access(&finding.code));
        if !opens {
            return Ok(Shown::print(global, &preview.impact));
        }
        let lines = findings::lines(&preview.impact).into_iter();
        let causes: Vec<_> = lines
            .map(|line| format!("{}: {}", line.label, line.text))
            .collect();
        Err(Failure::failed(format!(
            "this opens access, so nothing was changed\n{}\nif that is intended, add --allow-breaking",
            causes.join("\n")
        )))
    }

    pub(crate) async fn preview(
        self,
        global: &Global,
    ) -> Result<PreviewDeploymentResponse, Failure> {
        let (action, plan, target_plan) = match self.action {
            Action::RollBackTo(0) => return Err(Failure::failed("--to: numbers start at 1")),
            Action::RollBackTo(number) => return self.preview_deployment(global, number).await,
            Action::Deploy if self.asset.is_none() => {
                return self.preview_deployment(global, 0).await;
            }
            Action::Deploy | Action::Review => (WireAction::Deploy, "", ""),
            Action::Stop => (WireAction::Stop, "", ""),
            Action::Delete => (WireAction::Delete, "", ""),
            Action::ClosePlan(plan) => (WireAction::ClosePlan, plan, ""),
            Action::Transfer { from, to } => (WireAction::Transfer, from, to),
        };
        let request = PreviewImpactRequest {
            environment: global.environment.clone(),
            api: self.name.to_owned(),
            asset_kind: self.asset.map_or("", render::asset_kind).to_owned(),
            action: action.into(),
            plan: plan.to_owned(),
            target_plan: target_plan.to_owned(),
        };
        let mut client = ApiServiceClient::new(connection::connect(global).await?);
        Ok(PreviewDeploymentResponse {
            impact: Some(client.preview_impact(request).await?.into_inner()),
            ..PreviewDeploymentResponse::default()
        })
    }

    async fn preview_deployment(
        self,
        global: &Global,
        rollback_to: u64,
    ) -> Result<PreviewDeploymentResponse, Failure> {
        let request = PreviewDeploymentRequest {
            environment: global.environment.clone(),
            api: self.name.to_owned(),
            rollback_to,
        };
        let mut client = ApiServiceClient::new(connection::connect(global).await?);
        Ok(client.preview_deployment(request).await?.into_inner())
    }
}

/// Prints a preview as the result of a command.
pub(crate) fn print_dry_run(
    global: &Global,
    name: &str,
    preview: &PreviewDeploymentResponse,
) -> Result<(), Failure> {
    show(global, &preview.impact);
    notices::warn(&preview.notices);
    let sentence = match &preview.impact {
        Some(impact) if !impact.findings.is_empty() => "nothing was changed (dry run)",
        _ => "no findings; nothing was changed (dry run)",
    };
    let notices: Vec<_> = preview.notices.iter().map(notices::value).collect();
    let value = json!({"name": name, "dryRun": true, "notices": notices});
    let value = findings::add(value, preview.impact.as_ref());
    output::outcome(global.output, sentence, &value)
}

/// Prints the findings of a dry run before its write. A failure is left to the write, whose response has them too.
pub(crate) async fn announce_dry_run<E>(
    global: &Global,
    dry_run: impl Future<Output = Result<ApplyResponse, E>>,
) -> Shown {
    if !is_shown(global) {
        return Shown::default();
    }
    match tokio::time::timeout(TIMEOUT, dry_run).await {
        Ok(Ok(preview)) => Shown::print(global, of_results(&preview)),
        Ok(Err(_)) => Shown::default(),
        Err(_) => Shown::unchecked(),
    }
}

pub(crate) fn of_results(response: &ApplyResponse) -> impl Iterator<Item = &Impact> {
    response
        .results
        .iter()
        .filter_map(|one| one.impact.as_ref())
}

/// What was printed before an action.
#[derive(Debug, Default)]
#[must_use]
pub(crate) struct Shown(Vec<Impact>);

impl Shown {
    pub(crate) fn print<'a>(
        global: &Global,
        impacts: impl IntoIterator<Item = &'a Impact>,
    ) -> Self {
        let impacts: Vec<_> = impacts.into_iter().cloned().collect();
        show(global, &impacts);
        Self(impacts)
    }

    fn unchecked() -> Self {
        if output::is_interactive() {
            output::note(UNCHECKED);
        }
        Self::default()
    }

    /// Prints the findings of the action itself, unless the preview had the same.
    pub(crate) fn update<'a>(self, global: &Global, actual: impl IntoIterator<Item = &'a Impact>) {
        show(global, actual.into_iter().filter(|one| !self.has(one)));
    }

    fn has(&self, actual: &Impact) -> bool {
        // Messages are not compared, because their numbers of requests keep changing.
        fn key(one: &ImpactFinding) -> (&str, &str, &str) {
            (&one.code, &one.api_id, &one.plan_id)
        }
        self.0.iter().any(|shown| {
            let keys = shown.findings.iter().map(key);
            keys.eq(actual.findings.iter().map(key))
                && (!actual.findings.is_empty() || shown == actual)
        })
    }
}

/// Prints findings to standard error.
pub(crate) fn show<'a>(global: &Global, impacts: impl IntoIterator<Item = &'a Impact>) {
    if is_shown(global) {
        for line in findings::lines(impacts) {
            output::note(&format!("{}: {}", line.label, line.text));
        }
    }
}

/// A script finds them in its JSON or YAML instead.
fn is_shown(global: &Global) -> bool {
    matches!(global.output, Format::Table | Format::Wide) || output::is_interactive()
}

/// Adds the findings to a result, except in the table formats, where [`show`] prints them.
pub(crate) fn add(global: &Global, result: Value, impact: Option<&Impact>) -> Value {
    match global.output {
        Format::Json | Format::Yaml => findings::add(result, impact),
        Format::Table | Format::Wide => result,
    }
}

/// Like [`output::done`] for a deletion, with its findings.
pub(crate) fn print_deleted(
    global: &Global,
    kind: &str,
    name: &str,
    impact: Option<&Impact>,
) -> Result<(), Failure> {
    let value = json!({"kind": kind, "name": name, "outcome": "deleted"});
    let sentence = format!("{kind} {name} deleted");
    output::outcome(global.output, &sentence, &add(global, value, impact))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_what_the_preview_lacked_is_printed_again() {
        let impact = |code: &str, requests| Impact {
            findings: vec![ImpactFinding {
                code: code.to_owned(),
                requests,
                ..ImpactFinding::default()
            }],
            ..Impact::default()
        };
        let shown = Shown(vec![Impact::default(), impact("route-vanishes", Some(1))]);
        assert!(shown.has(&impact("route-vanishes", Some(2))));
        assert!(!shown.has(&impact("access-opens", None)));
        assert!(!shown.has(&Impact {
            missing_data: "The comparison has failed.".to_owned(),
            ..Impact::default()
        }));
    }
}
