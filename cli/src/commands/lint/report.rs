//! The findings of all files, as text and as JSON.

use serde::Serialize;
use serde_json::{Value, json};
use tidegate_model::{NoticeCode, Violation, document::Lines};
use tidegate_proto::admin::v1::Notice;

use super::document::Findings;
use crate::{failure::Failure, output, render::notices};

#[derive(Debug, Default)]
pub(super) struct Report {
    documents: usize,
    /// Each with its line, or 0 if its source has the position.
    violations: Vec<(Violation, u32)>,
    undeployable: Vec<(Violation, u32)>,
    undeployable_documents: usize,
    /// Each with its file.
    notices: Vec<(String, Notice)>,
}

#[derive(Serialize)]
struct Undeployable {
    #[serde(flatten)]
    violation: Value,
    code: &'static str,
    remedy: &'static str,
}

#[derive(Serialize)]
struct FileNotice<'a> {
    #[serde(flatten)]
    notice: Value,
    source: &'a str,
}

impl Report {
    pub(super) fn add_unreadable(&mut self, violations: Vec<(Violation, u32)>) {
        self.violations.extend(violations);
    }

    pub(super) fn add(&mut self, source: &str, lines: &Lines, found: Findings) {
        self.documents += 1;
        self.undeployable_documents += usize::from(!found.undeployable.is_empty());
        for mut notice in lines.notices().iter().cloned().chain(found.notices) {
            // A notice at the same path would only repeat the reason.
            if found
                .undeployable
                .iter()
                .all(|reason| reason.path != notice.path)
            {
                let line = lines.of(&notice.path);
                notice.path = lines.written_path(&notice.path);
                self.notices
                    .push((source.to_owned(), notices::from_model(notice, line)));
            }
        }
        let located = |mut violation: Violation| {
            let line = lines.of(&violation.path);
            violation.path = lines.written_path(&violation.path);
            (violation.in_source(source), line)
        };
        self.violations
            .extend(found.violations.into_iter().map(located));
        self.undeployable
            .extend(found.undeployable.into_iter().map(located));
    }

    /// Fails for any violation or blocker, and if `is_strict` for any warning.
    pub(super) fn outcome(&self, is_strict: bool) -> Result<(), Failure> {
        if !self.violations.is_empty() {
            let errors = count(self.violations.len(), "error");
            Err(Failure::failed(format!("{errors} found")))
        } else if !self.undeployable.is_empty() {
            let documents = count(self.undeployable_documents, "document");
            Err(Failure::failed(format!("{documents} cannot be deployed")))
        } else if is_strict && !self.notices.is_empty() {
            Err(Failure::failed("--strict allows no warnings"))
        } else {
            Ok(())
        }
    }

    pub(super) fn print(&self) -> Result<(), Failure> {
        for (source, notice) in &self.notices {
            let prefix = format!("{}: warning: ", notices::location(source, notice.line));
            output::note(&notices::text(&prefix, notice));
        }
        for (reason, line) in &self.undeployable {
            let prefix = format!(
                "{}: cannot be deployed",
                notices::location(&reason.source, *line)
            );
            output::note(&format!(
                "{} [{}]",
                reason.clone().in_source(prefix),
                NoticeCode::Undeployable
            ));
        }
        for line in self.violation_lines() {
            output::line(&line)?;
        }
        if self.violations.is_empty() {
            output::line(&self.summary())?;
        }
        Ok(())
    }

    pub(super) fn violation_lines(&self) -> Vec<String> {
        let lines = self.violations.iter().map(|(violation, line)| {
            let location = notices::location(&violation.source, *line);
            violation.clone().in_source(location).to_string()
        });
        lines.collect()
    }

    fn summary(&self) -> String {
        let findings = match (self.undeployable_documents, self.notices.len()) {
            (0, 0) => "no problems found".to_owned(),
            (0, warnings) => count(warnings, "warning"),
            (blocked, 0) => format!("{blocked} of which cannot be deployed"),
            (blocked, warnings) => format!(
                "{blocked} of which cannot be deployed, {}",
                count(warnings, "warning")
            ),
        };
        format!("{}, {findings}", count(self.documents, "document"))
    }

    pub(super) fn value(&self) -> Value {
        let violation = |(one, line): &(Violation, u32)| {
            json!({
                "source": one.source,
                "path": one.path,
                "value": one.value,
                "expected": one.expected,
                "line": (*line > 0).then_some(*line),
            })
        };
        let undeployable = self.undeployable.iter().map(|one| Undeployable {
            violation: violation(one),
            code: NoticeCode::Undeployable.as_str(),
            remedy: NoticeCode::Undeployable.remedy(),
        });
        let notices = self.notices.iter().map(|(source, one)| FileNotice {
            notice: notices::value(one),
            source,
        });
        json!({
            "documents": self.documents,
            "violations": self.violations.iter().map(violation).collect::<Value>(),
            "undeployable": undeployable.collect::<Vec<_>>(),
            "notices": notices.collect::<Vec<_>>(),
        })
    }
}

fn count(number: usize, noun: &str) -> String {
    format!("{number} {noun}{}", if number == 1 { "" } else { "s" })
}
