//! Documents of the kinds that [`resource::apply()`] prepares: applications, assets and plain
//! kinds.

use tidegate_model::{
    Violation,
    document::{Manifest, PlainDocument},
};
use tidegate_state::StateReader;

use super::{batch::Batch, dry_run, request::ParsedApply};
use crate::{
    AdminError, PreparedWrite,
    resource::{self, Applied, Declarative, Kind as _, Request, plain::Plain, plain_kinds},
};

/// A valid document of a plain kind that is not prepared yet.
pub(super) struct Pending {
    index: usize,
    source: String,
    kind: Plain,
    document: PlainDocument,
}

impl ParsedApply {
    /// Prepares the document at `index` on `state`.
    fn apply<K: Declarative>(
        &self,
        state: &dyn StateReader,
        write: &mut PreparedWrite,
        index: usize,
        kind: K,
        document: &K::Document,
    ) -> Result<Applied<K>, AdminError> {
        let request = Request {
            state,
            environment: &self.environment,
            annotation: &self.annotation,
            deploys: self.deploy,
            is_dry_run: self.dry_run,
            managed_by: &self.managed_by,
            key: &self.key,
        };
        let seed = format!("{}/{index}", self.seed);
        resource::apply(request, write, kind, document, &seed)
    }
}

impl Batch<'_> {
    /// Prepares one document. Returns `None` after recording its violations.
    pub(super) fn add_resource<K: Declarative>(
        &mut self,
        index: usize,
        source: &str,
        kind: K,
        document: &K::Document,
    ) -> Result<Option<Applied<K>>, AdminError> {
        let (parsed, write) = (self.parsed, &mut self.write);
        let applied = parsed.apply(self.state, write, index, kind, document);
        self.record(index, source, kind, applied)
    }

    /// Validates a manifest of a plain kind, and keeps it for [`Batch::add_plain`].
    pub(super) fn add_manifest(&mut self, index: usize, source: &str, manifest: &Manifest) {
        let Some(kind) = plain_kinds().find(|kind| kind.manifest_kind() == manifest.kind) else {
            self.violations.push(manifest.unsupported());
            return;
        };
        match kind.0.definition().read(manifest) {
            Ok(document) => self.pending.push(Pending {
                index,
                source: source.to_owned(),
                kind,
                document,
            }),
            Err(violations) => self.violations.extend(violations),
        }
    }

    /// Stores and prunes plain kinds. `stored` is the state before the request.
    ///
    /// Each step is prepared on the state that the earlier ones leave, so hooks see the other
    /// resources of the request.
    pub(super) fn add_plain(&mut self, stored: &dyn StateReader) -> Result<(), AdminError> {
        let parsed = self.parsed;
        let pending = std::mem::take(&mut self.pending);
        let prunes = parsed.prunable.is_some() && plain_kinds().next().is_some();
        if (pending.is_empty() && !prunes) || !self.violations.is_empty() {
            return Ok(());
        }
        let mut after = dry_run::after(stored, &self.write)?;
        for kind in plain_kinds() {
            for next in pending
                .iter()
                .filter(|next| next.kind.name() == kind.name())
            {
                let mut write = PreparedWrite::default();
                let applied = parsed.apply(&after, &mut write, next.index, kind, &next.document);
                if self
                    .record(next.index, &next.source, kind, applied)?
                    .is_some()
                {
                    dry_run::merge(&mut after, &mut self.write, write)?;
                }
            }
        }
        for kind in plain_kinds().rev() {
            for resource in self.undescribed(&after, kind)? {
                let write = self.prune(&after, kind, &resource)?;
                dry_run::merge(&mut after, &mut self.write, write)?;
            }
        }
        Ok(())
    }

    /// Records the result of a document, or its violations.
    fn record<K: Declarative>(
        &mut self,
        index: usize,
        source: &str,
        kind: K,
        applied: Result<Applied<K>, AdminError>,
    ) -> Result<Option<Applied<K>>, AdminError> {
        let violations = match applied {
            Ok(applied) => {
                let is_first = self
                    .described
                    .insert((kind.name(), applied.result.id.clone()));
                if is_first || K::ALLOWS_DUPLICATES {
                    self.bytes += applied.bytes;
                    self.push(index, source, applied.result.clone(), applied.deploys);
                    return Ok(Some(applied));
                }
                let expected = "a resource that no other document of the request describes";
                vec![Violation::new("name", &applied.result.name, expected)]
            }
            Err(AdminError::Invalid(violations)) => violations,
            Err(error) => return Err(error),
        };
        let located = violations.into_iter().map(|found| found.in_source(source));
        self.violations.extend(located);
        Ok(None)
    }
}
