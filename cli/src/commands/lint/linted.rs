//! Parses files, and checks their documents.

use tidegate_check::{edition::changed_defaults, parse_file};
use tidegate_model::{
    Notice, SourceDocument, Violation,
    document::{Lines, resolve_references},
};
use tidegate_proto::admin::v1::SourceDocument as Source;

use super::{document, relations::Relations, report::Report, test_suite};
use crate::{args::Format, failure::Failure, output};

/// The documents of all readable files, in order, and the findings.
pub(crate) struct Linted {
    /// Each with its file.
    pub(crate) documents: Vec<(String, SourceDocument)>,
    /// The lines of each document.
    pub(crate) lines: Vec<Lines>,
    /// What keeps each document from being deployed.
    pub(crate) undeployable: Vec<Vec<Violation>>,
    /// Whether no document is missing because of its errors.
    pub(crate) are_all_read: bool,
    report: Report,
}

impl Linted {
    pub(crate) fn of(sources: &[Source]) -> Self {
        Self::listing(sources, changed_defaults)
    }

    /// Also reports what `changes` finds in each document.
    pub(super) fn listing(sources: &[Source], changes: fn(&SourceDocument) -> Vec<Notice>) -> Self {
        let mut report = Report::default();
        let (mut documents, mut lines) = (Vec::new(), Vec::new());
        let mut are_all_read = true;
        for source in sources {
            let file = parse_file(&source.name, &source.content);
            are_all_read &= file.violations.is_empty();
            report.add_unreadable(file.violations);
            for (document, own) in file.documents {
                documents.push((source.name.clone(), document));
                lines.push(own);
            }
        }
        resolve_references(&mut documents);
        let mut relations = Relations::of(&documents);
        let mut undeployable = Vec::new();
        for ((source, document), lines) in documents.iter().zip(&lines) {
            let mut found = test_suite::check(document, &documents, are_all_read)
                .unwrap_or_else(|| document::check(document));
            found.notices.extend(changes(document));
            if found.violations.is_empty() {
                relations.check(source, document, &mut found);
            }
            undeployable.push(found.undeployable.clone());
            report.add(source, lines, found);
        }
        Self {
            documents,
            lines,
            undeployable,
            are_all_read,
            report,
        }
    }

    /// Prints the findings. Fails for any violation, and if `is_strict` for any other finding.
    pub(super) fn print(&self, format: Format, is_strict: bool) -> Result<(), Failure> {
        match format {
            Format::Json | Format::Yaml => output::one(format, &self.report.value())?,
            Format::Table | Format::Wide => self.report.print()?,
        }
        self.report.outcome(is_strict)
    }

    /// Returns each violation with its file and line.
    pub(crate) fn violation_lines(&self) -> Vec<String> {
        self.report.violation_lines()
    }

    /// Prints the findings and fails, but only if there is a violation.
    pub(crate) fn require_valid(&self, format: Format) -> Result<(), Failure> {
        if self.violation_lines().is_empty() {
            return Ok(());
        }
        self.print(format, false)
    }
}
