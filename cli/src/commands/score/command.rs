//! Scores the documents, prints the findings and chooses the exit code.

use std::{
    collections::HashSet,
    fs,
    io::{self, IsTerminal as _},
    path::Path,
};

use serde_json::json;
use tidegate_model::{
    Edition,
    document::{SourceOptions, parse_values, without_tests},
};
use tidegate_score::{Finding, LintOptions, Ruleset, Severity, Summary};

use super::{
    cluster,
    files::{self, Disk, STDIN},
    formats, patterns, reports,
};
use crate::{
    args::{FindingsFormat, Format, Global, OutputFile, ScoreArgs},
    failure::Failure,
    output,
};

pub(crate) async fn run(global: &Global, args: &ScoreArgs) -> Result<(), Failure> {
    let destinations = destinations(args)?;

    let mut has_unscored_page = false;
    let (mut findings, score) = match &args.api {
        Some(api) => {
            let report = cluster::report(global, api).await?;
            has_unscored_page = report
                .documents
                .iter()
                .any(|document| !document.error.is_empty());
            cluster::findings(report)
        }
        None if args.all => return cluster::list(global).await,
        None => lint(args)?,
    };
    findings.retain(|finding| !args.display_only_failures || fails(args, finding));
    for (format, file) in destinations {
        let text = || {
            render(
                format.unwrap_or(FindingsFormat::Stylish),
                args,
                &findings,
                score,
            )
        };
        match (file, format, global.output) {
            (Some(file), ..) => fs::write(file, text()).map_err(|error| {
                Failure::usage(format!("cannot write {}: {error}", file.display()))
            })?,
            (None, None, Format::Json | Format::Yaml) => {
                output::one(global.output, &json!(findings))?
            }
            (None, ..) => output::raw(text().as_bytes())?,
        }
    }
    exit(args, &findings)?;
    if args.strict && has_unscored_page {
        return Err(Failure::failed(
            "--strict allows no page that cannot be scored",
        ));
    }
    Ok(())
}

fn exit(args: &ScoreArgs, findings: &[Finding]) -> Result<(), Failure> {
    match findings
        .iter()
        .filter(|finding| fails(args, finding))
        .count()
    {
        0 => Ok(()),
        _ if args.quiet => Err(Failure::failed("")),
        failing => Err(Failure::failed(format!(
            "{} at or above --fail-severity",
            formats::counted(failing, "finding")
        ))),
    }
}

/// Returns the findings and the mean score of files.
fn lint(args: &ScoreArgs) -> Result<(Vec<Finding>, u32), Failure> {
    if args.resolver.is_some() {
        return Err(Failure::usage(
            "--resolver is not supported: only references to local files are followed",
        ));
    }
    let ruleset = files::ruleset(args.ruleset.as_deref())?;
    let progress = |text: String| {
        if args.verbose && !args.quiet {
            output::note(&text);
        }
    };
    progress(format!(
        "the ruleset has {} on",
        formats::counted(ruleset.enabled_rules(), "rule")
    ));
    let no_documents = || Failure::usage("name the documents, or --api, or --all");
    let documents = if !args.files.is_empty() {
        patterns::documents(&args.files)?
    } else if io::stdin().is_terminal() {
        return Err(no_documents());
    } else {
        [STDIN.to_owned()].into()
    };
    let (mut findings, mut scores) = (Vec::new(), Vec::new());
    for file in documents {
        progress(format!("checking {file}"));
        let text = files::document(&file, args.encoding)
            .map_err(|cause| Failure::usage(format!("{file}: {cause}")))?;
        if args.files.is_empty() && text.is_empty() {
            return Err(no_documents());
        }
        let name = if file == STDIN {
            files::absolute(&args.stdin_filepath)
        } else {
            file
        };
        let text = match without_tests(text.as_bytes()) {
            Some(rest) if rest.is_empty() => continue,
            rest => rest.unwrap_or(text),
        };
        require_readable(&name, &text)?;
        for found in lint_file(args, &ruleset, &name, &text) {
            scores.push(Summary::of(&found).score());
            findings.extend(found);
        }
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

/// An invalid `tidegate/v2` manifest has no definition to score, and must not pass for a file of an unknown format.
fn require_readable(name: &str, text: &str) -> Result<(), Failure> {
    let has_v2 = text.contains(Edition::V2.api_version())
        && parse_values(name, text.as_bytes(), SourceOptions::DEFINITION).is_ok_and(|all| {
            all.iter()
                .any(|one| Edition::of_manifest(one) == Some(Edition::V2))
        });
    if has_v2 && let Err(violations) = tidegate_check::parse_source(name, text.as_bytes()) {
        let lines: Vec<_> = violations.iter().map(ToString::to_string).collect();
        return Err(Failure::failed(lines.join("\n")));
    }
    Ok(())
}

/// Returns the findings of a file; for manifests, those of each API.
fn lint_file(args: &ScoreArgs, ruleset: &Ruleset, name: &str, text: &str) -> Vec<Vec<Finding>> {
    let options = LintOptions {
        ignores_unknown_format: args.ignore_unknown_format,
        ..LintOptions::default()
    };
    let mut written = ruleset.lint(name, text, &Disk, options);
    let mut apis = ruleset.lint_manifests(name, text, tidegate_check::parse_with_lines);
    if apis.is_empty() {
        return vec![written];
    }
    let documents = parse_values(name, text.as_bytes(), SourceOptions::DEFINITION);
    if !args.quiet && documents.is_ok_and(|documents| documents.len() > apis.len()) {
        output::note(&format!(
            "note: {name}: only the APIs among its documents are scored"
        ));
    }
    written.retain(|finding| {
        !["parser", "invalid-ref", "unrecognized-format"].contains(&finding.code.as_str())
    });
    apis[0].append(&mut written);
    apis[0].sort_by_key(|finding| finding.range.start);
    apis
}

/// A format and its file. `None` is the default format, or standard output.
type Destination<'a> = (Option<FindingsFormat>, Option<&'a Path>);

fn destinations(args: &ScoreArgs) -> Result<Vec<Destination<'_>>, Failure> {
    let mut formats: Vec<_> = args.format.iter().copied().map(Some).collect();
    formats.extend(args.format.is_empty().then_some(None));
    let mut destinations: Vec<_> = formats.into_iter().map(|format| (format, None)).collect();
    for OutputFile { format, path } in &args.output_file {
        let is_only = destinations.len() == 1;
        let found = destinations.iter_mut().find(|(own, file)| {
            file.is_none()
                && format.map_or(is_only, |format| {
                    own.unwrap_or(FindingsFormat::Stylish) == format
                })
        });
        let unpaired = || {
            Failure::usage(format!(
                "{} is the file of no --format: with several formats, write --output.FORMAT FILE",
                path.display()
            ))
        };
        found.ok_or_else(unpaired)?.1 = Some(path.as_path());
    }
    match destinations
        .iter()
        .filter(|(_, file)| file.is_none())
        .count()
    {
        0 | 1 => Ok(destinations),
        _ => Err(Failure::usage(
            "only one format can go to standard output: give the others --output.FORMAT FILE",
        )),
    }
}

fn render(format: FindingsFormat, args: &ScoreArgs, findings: &[Finding], score: u32) -> String {
    let failing = || {
        findings
            .iter()
            .filter(|finding| fails(args, finding))
            .cloned()
            .collect::<Vec<_>>()
    };
    let with_links = || {
        let link = |finding: &Finding| match finding
            .documentation_url
            .as_ref()
            .filter(|_| args.show_documentation_url)
        {
            Some(url) => Finding {
                message: format!("{} {url}", finding.message),
                ..finding.clone()
            },
            None => finding.clone(),
        };
        findings.iter().map(link).collect::<Vec<_>>()
    };
    match format {
        FindingsFormat::Stylish | FindingsFormat::Pretty => {
            formats::stylish(&with_links(), score) + "\n"
        }
        FindingsFormat::Text => formats::text(&with_links()),
        FindingsFormat::Json => output::pretty(&json!(findings)) + "\n",
        FindingsFormat::Sarif => output::pretty(&formats::sarif(findings)) + "\n",
        FindingsFormat::CodeClimate | FindingsFormat::Gitlab => {
            output::pretty(&formats::code_climate(findings)) + "\n"
        }
        // JUnit has only tests that fail.
        FindingsFormat::Junit => formats::junit(&failing()) + "\n",
        FindingsFormat::GithubActions => formats::github_actions(findings),
        FindingsFormat::Teamcity => formats::teamcity(findings),
        FindingsFormat::Markdown => reports::markdown(&with_links(), score),
        FindingsFormat::Html => reports::html(&with_links(), score),
    }
}

fn fails(args: &ScoreArgs, finding: &Finding) -> bool {
    finding.severity <= Severity::from(args.fail_severity as u8)
}
