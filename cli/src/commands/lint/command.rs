//! Reads and checks the files, and decides the exit code.

use tidegate_model::document::{parse_with_lines, resolve_references};

use super::{document, relations::Relations, report::Report};
use crate::{
    args::{Format, LintArgs},
    commands::sources,
    failure::Failure,
    output,
};

/// Checks every file and reports all findings; conflicts with stored APIs need a cluster.
pub(in crate::commands) fn run(format: Format, args: &LintArgs) -> Result<(), Failure> {
    let mut report = Report::default();
    let (mut documents, mut lines) = (Vec::new(), Vec::new());
    for source in sources::read_all(&args.files)? {
        match parse_with_lines(&source.name, &source.content) {
            Err(violations) => report.add_unreadable(violations),
            Ok(found) => {
                for (document, own) in found {
                    documents.push((source.name.clone(), document));
                    lines.push(own);
                }
            }
        }
    }
    resolve_references(&mut documents);
    let mut relations = Relations::of(&documents);
    for ((source, document), lines) in documents.iter().zip(&lines) {
        let mut found = document::check(document);
        if found.violations.is_empty() {
            relations.check(source, document, &mut found);
        }
        report.add(source, lines, found);
    }
    match format {
        Format::Json | Format::Yaml => output::one(format, &report.value())?,
        Format::Table | Format::Wide => report.print()?,
    }
    report.outcome(args.strict)
}
