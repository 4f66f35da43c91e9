//! `diff`: shows what `apply` would change and break, and stores nothing.

use serde_json::json;
use tidegate_model::Kind;
use tidegate_proto::admin::v1::{
    ApiHealth, ApplyRequest, ApplyResponse, ApplyResult, HealthCause, apply_result::Outcome,
};

use crate::{
    args::{DiffArgs, DiffFormat, Format, Global},
    commands::{
        apis::status,
        client::{apply, impact},
        files::sources,
    },
    failure::Failure,
    output,
    render::{self, findings, markdown, notices},
};

struct Comparison {
    response: ApplyResponse,
    /// What the differences leave out.
    notes: Vec<String>,
}

pub(crate) async fn run(global: &Global, args: DiffArgs) -> Result<(), Failure> {
    let is_data = matches!(global.output, Format::Json | Format::Yaml);
    if is_data && args.format == DiffFormat::Markdown {
        return Err(Failure::usage("--format markdown conflicts with --output"));
    }
    let request = ApplyRequest {
        environment: global.environment.clone(),
        documents: sources::read_all(&args.files)?,
        dry_run: true,
        live: args.live,
        batch: args.batch,
        managed_by: args.managed.managed_by.unwrap_or_default(),
        prune: args.managed.prune,
        adopt: args.managed.adopt,
        ..ApplyRequest::default()
    };
    let comparison = compare(global, request).await?;
    match args.format {
        DiffFormat::Markdown => output::raw(comparison.markdown(&global.environment).as_bytes())?,
        DiffFormat::Text => comparison.print(global)?,
    }
    if comparison.differs() && args.exit_code {
        return Err(Failure::differs("there are differences"));
    }
    Ok(())
}

async fn compare(global: &Global, mut request: ApplyRequest) -> Result<Comparison, Failure> {
    let mut notes = Vec::new();
    let is_live = request.live;
    let mut response = match apply::prepare(global, &mut request).await? {
        None => ApplyResponse::default(),
        Some(mut client) => client.diff(request).await?.into_inner(),
    };
    if is_live && !response.results.is_empty() {
        match status::list(global, &[]).await {
            Ok(apis) => mark_rejected(&mut response.results, &apis),
            Err(failure) => notes.push(format!(
                "it is unknown whether edges reject a deployment: {failure}"
            )),
        }
    }
    let hint = if is_live { "" } else { "; see diff --live" };
    for result in &response.results {
        let (kind, name, how) = (&result.kind, &result.name, &result.live_difference);
        if !how.is_empty() {
            notes.push(output::printable(&format!("{kind} {name}: {how}{hint}")));
        }
    }
    Ok(Comparison { response, notes })
}

/// The node compares with what it has deployed, which an edge that rejects it does not run.
fn mark_rejected(results: &mut [ApplyResult], apis: &[ApiHealth]) {
    for api in apis {
        if let Some(reason) = api
            .reasons
            .iter()
            .find(|reason| reason.cause() == HealthCause::DeploymentRejected)
            && let Some(result) = results
                .iter_mut()
                .find(|result| result.kind == Kind::Api.manifest_kind() && result.id == api.api_id)
        {
            result.live_difference.clone_from(&reason.message);
            if result.outcome() == Outcome::Unchanged {
                result.set_outcome(Outcome::Updated);
            }
        }
    }
}

impl Comparison {
    fn changed(&self) -> impl Iterator<Item = &ApplyResult> {
        let results = self.response.results.iter();
        results.filter(|one| one.outcome() != Outcome::Unchanged)
    }

    fn differs(&self) -> bool {
        self.changed().next().is_some()
    }

    fn print(&self, global: &Global) -> Result<(), Failure> {
        let results = &self.response.results;
        if matches!(global.output, Format::Json | Format::Yaml) {
            let values = results.iter().map(|one| {
                let live = json!({"liveDifference": render::text(&one.live_difference)});
                output::merge(apply::value(one), live)
            });
            output::one(global.output, &values.collect())?;
        } else {
            for result in results {
                apply::warn(result);
            }
            if !self.differs() {
                output::line("no differences")?;
            }
            for result in self.changed() {
                output::line(&format!("# {}", apply::sentence(result, false)))?;
                // Applications have no text to compare.
                if !result.diff.is_empty() {
                    output::line(result.diff.trim_end())?;
                }
            }
        }
        // Last, so that a long diff does not push them off the screen.
        impact::show(global, impact::of_results(&self.response));
        for note in &self.notes {
            output::note(&format!("note: {note}"));
        }
        Ok(())
    }

    fn markdown(&self, environment: &str) -> String {
        let lines = findings::lines(impact::of_results(&self.response));
        let mut parts: Vec<_> = lines
            .iter()
            .map(|one| markdown::item(one.label, &one.text))
            .collect();
        parts.extend(self.notes.iter().map(|note| markdown::item("note", note)));
        for result in &self.response.results {
            for notice in &result.notices {
                let prefix = format!("{} {}: ", result.kind, result.name);
                parts.push(markdown::item("warning", &notices::text(&prefix, notice)));
            }
        }
        for result in self.changed() {
            parts.push(markdown::section(
                &apply::sentence(result, false),
                &result.diff,
            ));
        }
        let title = if self.differs() {
            format!("Changes in the environment {environment}")
        } else {
            format!("No differences in the environment {environment}")
        };
        markdown::comment(&title, parts)
    }
}

#[cfg(test)]
mod tests {
    use tidegate_proto::admin::v1::HealthReason;

    use super::*;

    #[test]
    fn a_rejected_deployment_differs_but_a_failing_backend_does_not() {
        for (cause, expected) in [
            (HealthCause::DeploymentRejected, Outcome::Updated),
            (HealthCause::EndpointDown, Outcome::Unchanged),
        ] {
            let mut results = [ApplyResult {
                kind: "Api".to_owned(),
                id: "shop".to_owned(),
                outcome: Outcome::Unchanged.into(),
                ..ApplyResult::default()
            }];
            let reasons = vec![HealthReason {
                cause: cause.into(),
                ..HealthReason::default()
            }];
            mark_rejected(
                &mut results,
                &[ApiHealth {
                    api_id: "shop".to_owned(),
                    reasons,
                    ..ApiHealth::default()
                }],
            );
            assert_eq!(results[0].outcome(), expected);
        }
    }
}
