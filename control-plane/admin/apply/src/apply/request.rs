//! Parses the files and options of an apply request.

use std::sync::Arc;

use tidegate_check::edition::parse_for_level;
use tidegate_control_admin_apis::deployments::StrategyChoice;
use tidegate_control_admin_core::{
    AdminError, registry::Registry, resource::DeploymentAnnotation, sealed_values::SealedValues,
};
use tidegate_control_rights::Target;
use tidegate_model::{
    Violation,
    document::{SourceDocument, resolve_references, without_tests},
};
use tidegate_proto::admin::v1::{ApplyMode, ApplyRequest};
use tidegate_sealing::SealingKey;
use tidegate_state::{ApiId, EnvironmentId};

use super::{import, lines::DocumentLines, prune, resources::has_own_step};
use crate::domains::RestrictedDomains;

/// Maximum number of files per request.
const FILES_MAX: usize = DOCUMENTS_MAX + DECLARED_MAX;
/// Maximum number of documents per request, across all files.
const DOCUMENTS_MAX: usize = 10_000;
/// Maximum number of those that are applied in one transaction.
const ATOMIC_DOCUMENTS_MAX: usize = 500;
/// Maximum number of users, member lists and media files besides those.
const DECLARED_MAX: usize = 4000;

/// What is prepared of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Extent {
    /// Everything, within the limits of one transaction.
    Atomic,
    /// Everything, without those limits: for a dry run, or when the documents are stored already.
    Unlimited,
    /// Only the deletion of APIs, of which one transaction takes a limited number.
    PrunedApis,
}

/// What a request does only if its caller has asked for it.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Consent {
    /// Whether documents may describe the applications of other owners.
    pub adopts: bool,
    /// Whether unchanged applications need no adoption, because a dry run has checked them with all their subscriptions.
    pub keeps_unchanged: bool,
    /// Whether a promotion closes plans that have subscribers.
    pub closes_plans: bool,
}

/// What becomes of a change that opens an API, or locks its clients out.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum BreakingChanges {
    Allowed,
    RejectedInV2,
    /// Like `RejectedInV2`, and no other format may open access.
    RejectedInV2OrIfOpening,
    /// A step of a request that is judged as a whole.
    CheckedBefore,
}

impl BreakingChanges {
    pub(super) fn are_rejected_in_v2(self) -> bool {
        matches!(self, Self::RejectedInV2 | Self::RejectedInV2OrIfOpening)
    }
}

/// How a diff differs from a dry run.
#[derive(Clone, Copy, Debug)]
pub struct DiffOptions {
    /// Whether APIs and assets are compared with what edges run.
    pub is_live: bool,
    /// Whether the right to read is enough. The write then has no operations.
    pub is_read_only: bool,
}

/// A parsed apply request.
#[derive(Clone, Debug)]
pub struct ParsedApply {
    pub environment: EnvironmentId,
    pub(super) registry: Registry,
    /// Source name and document.
    pub(super) documents: Vec<(String, SourceDocument)>,
    pub(crate) lines: Arc<DocumentLines>,
    pub(super) extent: Extent,
    pub(super) deploy: bool,
    pub(super) strategy: StrategyChoice,
    /// Whether content that a gate has rolled back is deployed too.
    pub(super) is_forced: bool,
    pub(super) if_match: String,
    pub(super) annotation: DeploymentAnnotation,
    pub(crate) dry_run: bool,
    pub diff: Option<DiffOptions>,
    pub(super) breaking: BreakingChanges,
    pub(super) mode: ApplyMode,
    /// Manager of the described resources; may be empty.
    pub(super) managed_by: String,
    /// API whose encrypted properties the documents may also contain; may be empty.
    pub(super) copied_from: String,
    /// Resources that may be deleted if no document describes them.
    pub(super) prunable: Option<Vec<String>>,
    /// APIs that a later step prunes. They are deleted now if a document takes their name or path.
    pub(super) replaceable: Vec<ApiId>,
    /// Seed for generated IDs.
    pub(super) seed: String,
    /// Key that seals properties.
    pub(super) key: Arc<SealingKey>,
    /// The API in another environment that the only document is a copy of.
    pub promoted_from: Option<Target>,
    pub(crate) consent: Consent,
}

/// Parses all files for a cluster at the feature `level`; violations of all files are reported together.
pub fn parse(
    registry: Registry,
    environment: EnvironmentId,
    key: SealingKey,
    request: &ApplyRequest,
    seed: String,
    level: u32,
) -> Result<ParsedApply, AdminError> {
    if request.documents.len() > FILES_MAX {
        return Err(AdminError::field(
            "documents",
            &format!("at most {FILES_MAX} files"),
        ));
    }
    let annotation = DeploymentAnnotation::parse(&request.label, &request.message)?;
    let prunable = prune::requested(request)?;
    let (documents, lines) = parse_files(request, level)?;
    check_counts(&documents)?;
    let apis = documents
        .iter()
        .filter(|(_, one)| matches!(one, SourceDocument::Api(_)))
        .count();
    if !request.if_match.is_empty() && apis != 1 {
        return Err(AdminError::field(
            "if_match",
            "an etag only when exactly one API is applied",
        ));
    }
    Ok(ParsedApply {
        registry,
        environment,
        documents,
        lines: Arc::new(lines),
        extent: if request.batch {
            Extent::Unlimited
        } else {
            Extent::Atomic
        },
        deploy: request.deploy,
        strategy: StrategyChoice::default_unless(request.skip_rollout),
        is_forced: request.force,
        if_match: request.if_match.clone(),
        annotation,
        dry_run: request.dry_run,
        diff: None,
        breaking: if request.allow_breaking {
            BreakingChanges::Allowed
        } else if request.rejects_opening {
            BreakingChanges::RejectedInV2OrIfOpening
        } else {
            BreakingChanges::RejectedInV2
        },
        mode: request.mode(),
        managed_by: request.managed_by.clone(),
        copied_from: request.copied_from.clone(),
        prunable,
        replaceable: Vec::new(),
        seed,
        key: Arc::new(key),
        promoted_from: None,
        consent: Consent {
            adopts: request.adopt,
            keeps_unchanged: false,
            closes_plans: false,
        },
    })
}

/// Documents, each with the name of its file.
type Documents = Vec<(String, SourceDocument)>;

fn parse_files(
    request: &ApplyRequest,
    level: u32,
) -> Result<(Documents, DocumentLines), AdminError> {
    let import = import::requested(request)?;
    let mut documents = Vec::new();
    let mut lines = DocumentLines::default();
    let mut violations = Vec::new();
    for (index, file) in request.documents.iter().enumerate() {
        let name = if file.name.is_empty() {
            format!("documents[{index}]")
        } else {
            file.name.chars().take(256).collect()
        };
        let rest = import
            .is_none()
            .then(|| without_tests(&file.content))
            .flatten();
        let content = rest.as_ref().map_or(&file.content[..], String::as_bytes);
        let parsed = match import {
            Some((options, edition)) => {
                import::documents(&name, &file.content, options, edition, level)
            }
            None if rest.as_deref() == Some("") => continue,
            None => parse_for_level(&name, content, level).map(|found| {
                let found = found.into_iter().map(|(document, own)| {
                    lines.add(&name, &document, own);
                    document
                });
                found.collect()
            }),
        };
        match parsed {
            Ok(found) => documents.extend(found.into_iter().map(|one| (name.clone(), one))),
            Err(found) => violations.extend(found),
        }
    }
    if !violations.is_empty() {
        return Err(AdminError::Invalid(violations));
    }
    resolve_references(&mut documents);
    Ok((documents, lines))
}

fn declared_count(documents: &[(String, SourceDocument)]) -> usize {
    let is_declared = |one: &SourceDocument| matches!(one, SourceDocument::Manifest(manifest) if has_own_step(manifest));
    documents.iter().filter(|(_, one)| is_declared(one)).count()
}

fn check_counts(documents: &[(String, SourceDocument)]) -> Result<(), AdminError> {
    let declared = declared_count(documents);
    let others = documents.len() - declared;
    if documents.is_empty() || others > DOCUMENTS_MAX {
        return Err(AdminError::field(
            "documents",
            &format!("1 to {DOCUMENTS_MAX} documents, not {others}"),
        ));
    }
    if declared > DECLARED_MAX {
        let expected =
            format!("at most {DECLARED_MAX} of the kinds User, Members and Media, not {declared}");
        return Err(AdminError::field("documents", &expected));
    }
    Ok(())
}

impl ParsedApply {
    pub(super) fn is_read_only(&self) -> bool {
        self.diff.is_some_and(|diff| diff.is_read_only)
    }

    pub(super) fn sealed_values(&self) -> SealedValues {
        if self.is_read_only() {
            SealedValues::Hidden
        } else {
            SealedValues::Compared
        }
    }

    /// Returns whether it is applied in one transaction.
    pub(crate) fn is_atomic(&self) -> bool {
        self.extent == Extent::Atomic
            && self.documents.len() - declared_count(&self.documents) <= ATOMIC_DOCUMENTS_MAX
    }

    /// Restricts API listeners to the configured domains.
    pub fn restricted(mut self, domains: &RestrictedDomains) -> Result<Self, AdminError> {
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
            Err(AdminError::Invalid(violations))
        }
    }
}
