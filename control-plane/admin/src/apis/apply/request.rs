//! Parses the files and options of an apply request.

use tidegate_model::{
    Violation,
    document::{SourceDocument, parse_source, resolve_references},
};
use tidegate_proto::admin::v1::{ApplyMode, ApplyRequest};
use tidegate_sealing::SealingKey;

use super::prune;
use crate::{
    Fault,
    apis::{deploy::Remarks, domains::RestrictedDomains},
};

/// Files of one request.
const FILES_MAX: usize = 1000;
/// Documents of one request, all files together.
const DOCUMENTS_MAX: usize = 500;

/// A request whose files were parsed.
#[derive(Debug)]
pub(in crate::apis) struct Parsed {
    pub environment: String,
    /// Source name and document.
    pub(super) documents: Vec<(String, SourceDocument)>,
    pub(super) deploy: bool,
    pub(super) if_match: String,
    pub(super) remarks: Remarks,
    pub(super) dry_run: bool,
    pub(super) mode: ApplyMode,
    /// Who manages what the documents describe; may be empty.
    pub(super) managed_by: String,
    /// Whose encrypted properties the documents may hold beside their own; may be empty.
    pub(super) copied_from: String,
    /// What may be deleted because no document describes it.
    pub(super) prunable: Option<Vec<String>>,
    /// Seed of the ids that are made.
    pub(super) seed: String,
    /// Seals properties.
    pub(super) key: SealingKey,
}

/// Parses all files; violations of all files are reported together.
pub(in crate::apis) fn parse(
    environment: String,
    key: SealingKey,
    request: &ApplyRequest,
    seed: String,
) -> Result<Parsed, Fault> {
    if request.documents.len() > FILES_MAX {
        return Err(Fault::field(
            "documents",
            &format!("at most {FILES_MAX} files"),
        ));
    }
    let remarks = Remarks::parse(&request.label, &request.message)?;
    let prunable = prune::requested(request)?;
    let mut documents = Vec::new();
    let mut violations = Vec::new();
    for (index, file) in request.documents.iter().enumerate() {
        let name = if file.name.is_empty() {
            format!("documents[{index}]")
        } else {
            file.name.chars().take(256).collect()
        };
        match parse_source(&name, &file.content) {
            Ok(found) => documents.extend(found.into_iter().map(|one| (name.clone(), one))),
            Err(found) => violations.extend(found),
        }
    }
    if !violations.is_empty() {
        return Err(Fault::Invalid(violations));
    }
    resolve_references(&mut documents);
    if documents.is_empty() || documents.len() > DOCUMENTS_MAX {
        return Err(Fault::field(
            "documents",
            &format!("1 to {DOCUMENTS_MAX} documents, not {}", documents.len()),
        ));
    }
    let apis = documents
        .iter()
        .filter(|(_, one)| matches!(one, SourceDocument::Api(_)))
        .count();
    if !request.if_match.is_empty() && apis != 1 {
        return Err(Fault::field(
            "if_match",
            "an etag only when exactly one API is applied",
        ));
    }
    Ok(Parsed {
        environment,
        documents,
        deploy: request.deploy,
        if_match: request.if_match.clone(),
        remarks,
        dry_run: request.dry_run,
        mode: request.mode(),
        managed_by: request.managed_by.clone(),
        copied_from: request.copied_from.clone(),
        prunable,
        seed,
        key,
    })
}

impl Parsed {
    /// Holds the listeners of APIs to the domains of this installation.
    pub(in crate::apis) fn restricted(
        mut self,
        domains: &RestrictedDomains,
    ) -> Result<Self, Fault> {
        let mut violations = Vec::new();
        for (source, document) in &mut self.documents {
            let SourceDocument::Api(api) = document else {
                continue;
            };
            let (found, notices) = domains.apply(&mut api.canonical);
            api.notices.extend(notices);
            violations.extend(found.into_iter().map(|violation| Violation {
                source: source.clone(),
                ..violation
            }));
        }
        if violations.is_empty() {
            Ok(self)
        } else {
            Err(Fault::Invalid(violations))
        }
    }
}
