//! Scores the documents, prints the findings and chooses the exit code.

use std::collections::HashSet;

use serde_json::json;
use tidegate_score::{Files as _, Finding, LintOptions, Severity, Summary};

use super::{
    cluster,
    files::{self, Disk, STDIN},
    formats,
};
use crate::{
    args::{FindingsFormat, Format, Global, ScoreArgs},
    failure::Failure,
    output,
};

pub(crate) async fn run(global: &Global, args: &ScoreArgs) -> Result<(), Failure> {
    let (findings, score) = match &args.api {
        Some(api) => cluster::findings(cluster::report(global, api).await?),
        None if args.all => return cluster::list(global).await,
        None => lint(args)?,
    };
    print(global.output, args, findings, score)
}

/// Returns the findings and the mean score of files.
fn lint(args: &ScoreArgs) -> Result<(Vec<Finding>, u32), Failure> {
    let ruleset = files::ruleset(args.ruleset.as_deref())?;
    let options = LintOptions {
        ignores_unknown_format: args.ignore_unknown_format,
        ..LintOptions::default()
    };
    let (mut findings, mut scores) = (Vec::new(), Vec::new());
    for file in files::documents(&args.files)? {
        let text = Disk
            .read(&file)
            .map_err(|cause| Failure::usage(format!("{file}: {cause}")))?;
        let name = if file == STDIN {
            files::absolute(&args.stdin_filepath)
        } else {
            file
        };
        let found = ruleset.lint(&name, &text, &Disk, options);
        scores.push(Summary::of(&found).score());
        findings.extend(found);
    }
    if scores.len() > 1 {
        // Several documents may refer to one file.
        let mut seen = HashSet::new();
        findings.retain(|finding| seen.insert(finding.clone()));
        findings.sort_by(|left, right| {
            (&left.source, left.range.start).cmp(&(&right.source, right.range.start))
        });
    }
    Ok((findings, tidegate_score::mean(scores).unwrap_or_default()))
}

fn print(
    format: Format,
    args: &ScoreArgs,
    mut findings: Vec<Finding>,
    score: u32,
) -> Result<(), Failure> {
    let threshold = Severity::from(args.fail_severity as u8);
    let is_junit = matches!(args.format, Some(FindingsFormat::Junit));
    // JUnit has only tests that fail.
    findings.retain(|finding| {
        finding.severity <= threshold || !(args.display_only_failures || is_junit)
    });
    match (args.format, format) {
        (Some(FindingsFormat::Json), _) => output::one(Format::Json, &json!(findings))?,
        (None, Format::Json | Format::Yaml) => output::one(format, &json!(findings))?,
        (Some(FindingsFormat::Sarif), _) => output::one(Format::Json, &formats::sarif(&findings))?,
        (Some(FindingsFormat::Junit), _) => output::line(&formats::junit(&findings))?,
        (Some(FindingsFormat::GithubActions), _) => {
            output::raw(formats::github_actions(&findings).as_bytes())?
        }
        _ => output::line(&formats::stylish(&findings, score))?,
    }
    match findings
        .iter()
        .filter(|finding| finding.severity <= threshold)
        .count()
    {
        0 => Ok(()),
        failing => Err(Failure::failed(format!(
            "{} at or above --fail-severity",
            formats::counted(failing, "finding")
        ))),
    }
}
