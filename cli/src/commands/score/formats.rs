//! Spectral's output formats.

use std::{collections::BTreeMap, env, fmt::Display, path::Path};

use serde_json::{Value, json};
use tidegate_score::{Finding, Summary};

use crate::output::printable;

pub(super) fn counted(count: impl Display + Copy, noun: &str) -> String {
    match count.to_string().as_str() {
        "1" => format!("1 {noun}"),
        count => format!("{count} {noun}s"),
    }
}

fn level(finding: &Finding, names: [&'static str; 4]) -> &'static str {
    names[usize::from(u8::from(finding.severity))]
}

/// Code review tools need paths within the repository.
fn relative(source: &str) -> String {
    let inside = env::current_dir()
        .ok()
        .and_then(|folder| Path::new(source).strip_prefix(folder).ok());
    inside
        .map_or(source.into(), Path::to_string_lossy)
        .into_owned()
}

/// Returns the first and the last line and column, from 1.
fn region(Finding { range, .. }: &Finding) -> [u32; 4] {
    [
        range.start.line,
        range.start.character,
        range.end.line,
        range.end.character,
    ]
    .map(|number| number.saturating_add(1))
}

fn by_file(findings: &[Finding]) -> impl Iterator<Item = &[Finding]> {
    findings.chunk_by(|left, right| left.source == right.source)
}

pub(super) fn stylish(findings: &[Finding], score: u32) -> String {
    let mut lines = Vec::new();
    for file in by_file(findings) {
        lines.push(printable(&relative(&file[0].source)));
        let code_width = file
            .iter()
            .map(|finding| finding.code.len())
            .max()
            .unwrap_or_default()
            .min(60);
        let place_width = file
            .iter()
            .map(|finding| region(finding)[0].ilog10() as usize + 5)
            .max()
            .unwrap_or_default();
        for finding @ Finding { code, message, .. } in file {
            let ([line, column, ..], path) = (region(finding), finding.dotted_path());
            let (place, level) = (
                format!("{line}:{column}"),
                level(finding, ["error", "warning", "information", "hint"]),
            );
            lines.push(printable(
                format!("  {place:place_width$} {level:11}  {code:code_width$}  {message}  {path}")
                    .trim_end(),
            ));
        }
        lines.push(String::new());
    }
    let Summary {
        errors,
        warnings,
        infos,
        hints,
    } = Summary::of(findings);
    let counts = [
        (errors, "error"),
        (warnings, "warning"),
        (infos, "info"),
        (hints, "hint"),
    ]
    .map(|(count, noun)| counted(count, noun));
    lines.push(format!("Score {score} %: {}", counts.join(", ")));
    lines.join("\n")
}

pub(super) fn sarif(findings: &[Finding]) -> Value {
    let rules: BTreeMap<_, _> = findings
        .iter()
        .map(|finding| (&finding.code, &finding.documentation_url))
        .collect();
    let rules = rules.into_iter().map(|(id, url)| {
        url.as_ref().map_or_else(
            || json!({"id": id}),
            |url| json!({"id": id, "helpUri": url}),
        )
    });
    let results = findings.iter().map(|finding| {
        let [start_line, start_column, end_line, end_column] = region(finding);
        let uri = relative(&finding.source).replace('%', "%25").replace(' ', "%20").replace('#', "%23").replace('?', "%3F");
        json!({
            "ruleId": finding.code,
            "level": level(finding, ["error", "warning", "note", "note"]),
            "message": {"text": finding.message},
            "locations": [{"physicalLocation": {
                "artifactLocation": {"uri": uri},
                "region": {"startLine": start_line, "startColumn": start_column, "endLine": end_line, "endColumn": end_column},
            }}],
        })
    });
    let driver = json!({"name": "tidegate", "version": env!("CARGO_PKG_VERSION"), "rules": Vec::from_iter(rules)});
    json!({
        "$schema": "https://json.schemastore.org/sarif-2.1.0.json",
        "version": "2.1.0",
        "runs": [{"tool": {"driver": driver}, "results": Vec::from_iter(results)}],
    })
}

/// The names are Spectral's, so that a CI server keeps the history of each test.
pub(super) fn junit(findings: &[Finding]) -> String {
    let xml = |text: &str| quick_xml::escape::escape(printable(text)).into_owned();
    let mut lines = vec![
        r#"<?xml version="1.0" encoding="utf-8"?>"#.to_owned(),
        "<testsuites>".to_owned(),
    ];
    for file in by_file(findings) {
        let (name, count) = (xml(&file[0].source), file.len());
        let class = xml(&Path::new(&file[0].source)
            .with_extension("")
            .to_string_lossy());
        lines.push(format!(r#"<testsuite package="org.spectral" time="0" tests="{count}" errors="0" failures="{count}" name="{name}">"#));
        for finding in file {
            let [line, column, ..] = region(finding);
            let [code, message, pointer] =
                [&finding.code, &finding.message, &finding.pointer()].map(|text| xml(text));
            lines.push(format!(
                "<testcase time=\"0\" name=\"org.spectral.{code}({pointer})\" classname=\"{class}\"><failure message=\"{message}\">\
                 line {line}, col {column}, {message} ({code}) at path {pointer}</failure></testcase>"
            ));
        }
        lines.push("</testsuite>".to_owned());
    }
    lines.join("\n") + "\n</testsuites>"
}

pub(super) fn github_actions(findings: &[Finding]) -> String {
    // A line break in a document's text would otherwise start a workflow command.
    let data = |text: &str| {
        text.replace('%', "%25")
            .replace('\r', "%0D")
            .replace('\n', "%0A")
    };
    let property = |text: &str| data(text).replace(':', "%3A").replace(',', "%2C");
    let command = |finding: &Finding| {
        let [line, column, end_line, end_column] = region(finding);
        let (title, file) = (
            property(&finding.code),
            property(&relative(&finding.source)),
        );
        let link = finding
            .documentation_url
            .as_ref()
            .map(|url| format!("\nDocumentation: {url}"))
            .unwrap_or_default();
        format!(
            "::{} title={title},file={file},col={column},endColumn={end_column},line={line},endLine={end_line}::{}\n",
            level(finding, ["error", "warning", "notice", "notice"]),
            data(&[&*finding.message, &link].concat()),
        )
    };
    findings.iter().map(command).collect()
}
