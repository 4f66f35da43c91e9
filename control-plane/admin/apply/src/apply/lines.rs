//! Gives notices and violations their paths and lines in the applied files.

use std::collections::BTreeMap;

use tidegate_control_admin_core::render;
use tidegate_model::{
    Edition, Violation,
    document::{Lines, SourceDocument},
};
use tidegate_proto::admin::v1::ApplyResponse;

/// The lines of documents, by file, kind and name. A position would not do, because batches reorder documents.
#[derive(Debug, Default)]
pub(crate) struct DocumentLines(BTreeMap<(String, String), BTreeMap<String, Lines>>);

impl DocumentLines {
    pub(super) fn add(&mut self, file: &str, document: &SourceDocument, lines: Lines) {
        let (kind, name) = document.kind_and_name();
        let by_name = self
            .0
            .entry((file.to_owned(), kind.to_owned()))
            .or_default();
        by_name.insert(name.to_owned(), lines);
    }

    /// Returns the file of a document and, if it is known, its line.
    pub(super) fn location(&self, file: &str, document: &SourceDocument) -> String {
        let (kind, name) = document.kind_and_name();
        let by_name = self.0.get(&(file.to_owned(), kind.to_owned()));
        match by_name.and_then(|all| all.get(name)) {
            Some(lines) => format!("{file}:{}", lines.of("")),
            None => file.to_owned(),
        }
    }

    /// Gives a violation its file and, in `tidegate/v2`, its line and written path.
    pub(super) fn locate_violation(
        &self,
        file: &str,
        document: &SourceDocument,
        violation: &mut Violation,
    ) {
        let (kind, name) = document.kind_and_name();
        let by_name = self.0.get(&(file.to_owned(), kind.to_owned()));
        match by_name.and_then(|all| all.get(name)) {
            Some(lines) if document.edition() == Edition::V2 => {
                violation.source = format!("{file}:{}", lines.of(&violation.path));
                violation.path = lines.written_path(&violation.path);
            }
            _ => file.clone_into(&mut violation.source),
        }
    }

    /// Also adds the notices about the spelling of each document.
    pub(crate) fn locate(&self, response: &mut ApplyResponse) {
        for result in &mut response.results {
            let by_name = self.0.get(&(result.source.clone(), result.kind.clone()));
            // The organisation gets a name if its document has none.
            if let Some(lines) =
                by_name.and_then(|all| all.get(&result.name).or_else(|| all.get("")))
            {
                result
                    .notices
                    .extend(lines.notices().iter().map(render::notice));
                for notice in &mut result.notices {
                    notice.line = lines.of(&notice.path);
                    notice.path = lines.written_path(&notice.path);
                }
            }
        }
    }
}
