//! Prepares the write that `apply` makes for one document of any kind.

use tidegate_model::{Notice, NoticeCode};
use tidegate_proto::admin::v1::{ApplyResult, apply_result::Outcome};
use tidegate_state::{NamedRecord as _, Op, Resource};

use super::{
    Declarative, Header, Prepared, Record, Request, ResourceType, declarative::DeployOutcome, put,
    require_revision,
};
use crate::{
    AdminError, PreparedWrite, authorization::require_readable, diff::masked_diff,
    error::EditConflict, render::notice as render_notice,
};

/// Outcome of applying a document.
pub struct Applied<K: Declarative> {
    pub result: ApplyResult,
    pub prepared: Prepared<K>,
    pub deploys: DeployOutcome,
    /// Total size of the draft and the published object.
    pub bytes: usize,
}

/// Adds to a decision that a document is stored, unless nothing changes, and deployed if that is requested.
///
/// Fails with [`AdminError::Invalid`] if the document is wrong.
pub fn apply<K: Declarative>(
    request: Request<'_>,
    write: &mut PreparedWrite,
    kind: K,
    document: &K::Document,
    seed: &str,
) -> Result<Applied<K>, AdminError> {
    let (environment, header) = (request.environment, K::header(document));
    let stored = readable_target(request, kind, header)?;
    let old = stored.as_ref().map(|stored| &stored.value);
    let before = old.map_or(Ok(None), |old| kind.canonical(old))?;
    let mut prepared = kind.prepare(request, document, old, before.as_ref(), seed)?;
    let unchanged = stored.as_ref().filter(|stored| match &before {
        Some(_) => before == prepared.canonical,
        None => stored.value == prepared.record,
    });
    if unchanged.is_none() {
        prepared.notices.extend(check_etag(kind, header, old)?);
    }
    let (deploys, deployment) = kind.deploy(request, document, old, &prepared)?;
    let record = &prepared.record;
    match unchanged {
        None => put(
            request.state,
            write,
            environment,
            kind,
            stored.as_ref(),
            record,
        )?,
        Some(stored) if !deployment.is_empty() => {
            require_revision(write, environment, kind, stored)
        }
        Some(_) => {}
    }
    let published = match deployment.first() {
        Some(Op::DeployAsset(op)) => op.object.len(),
        _ => 0,
    };
    write.ops.extend(deployment);
    let outcome = match (old, unchanged) {
        (None, _) => Outcome::Created,
        (Some(_), Some(_)) => Outcome::Unchanged,
        (Some(_), None) => Outcome::Updated,
    };
    let diff = match &prepared.canonical {
        Some(after) if request.is_dry_run => masked_diff(
            kind.kind(),
            &before.unwrap_or_default(),
            after,
            "stored",
            header.name,
        ),
        _ => String::new(),
    };
    Ok(Applied {
        result: ApplyResult {
            kind: kind.manifest_kind().to_owned(),
            id: record.id().to_owned(),
            name: record.name().to_owned(),
            outcome: outcome.into(),
            // Equal documents may differ in field order, so take the etag from the stored one.
            etag: kind.etag(unchanged.map_or(record, |stored| &stored.value)),
            notices: prepared.notices.iter().map(render_notice).collect(),
            diff,
            ..ApplyResult::default()
        },
        bytes: kind.document(record).map_or(0, |json| json.len()) + published,
        prepared,
        deploys,
    })
}

/// Finds the resource that a document describes, which the caller must be able to read.
fn readable_target<K: Declarative>(
    request: Request<'_>,
    kind: K,
    header: Header<'_>,
) -> Result<Option<Resource<Record<K>>>, AdminError> {
    let stored = kind.target(request, header)?;
    if let Some(stored) = &stored {
        // Otherwise an outcome, a diff or an etag would reveal it. The operations are checked later.
        require_readable(
            request.state,
            request.principal,
            request.environment,
            kind.kind(),
            (stored.value.id(), header.name),
        )?;
    }
    Ok(stored)
}

/// Rejects a write that would overwrite changes which the document's author has not seen.
fn check_etag<K: ResourceType>(
    kind: K,
    header: Header<'_>,
    stored: Option<&Record<K>>,
) -> Result<Option<Notice>, AdminError> {
    let Some(expected) = header.etag else {
        return Ok(None);
    };
    let Some(stored) = stored else {
        let message = format!(
            "the document has an etag, but the {} does not exist",
            kind.name()
        );
        return Ok(Some(Notice::new(
            NoticeCode::StaleEtag,
            "metadata.etag",
            message,
        )));
    };
    let current = kind.etag(stored);
    if expected == current {
        return Ok(None);
    }
    Err(AdminError::Conflict(Box::new(EditConflict {
        resource: format!("{} {:?}", kind.name(), header.name),
        current,
        expected_etag: expected.to_owned(),
        changes: Vec::new(),
    })))
}
