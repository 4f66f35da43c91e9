//! Stores the pages and files that were taken out of definitions.

use serde_json::{Value, json};
use tidegate_control_admin_core::{
    AdminError, PreparedWrite, dry_run,
    resource::{ResourceType as _, plain::Plain},
};
use tidegate_control_admin_portal::{media, pages::Pages};
use tidegate_control_score::PAGES;
use tidegate_model::{
    ErrorCode,
    access::Action,
    document::PlainDocument,
    page::{Page, free_name},
};
use tidegate_proto::admin::v1::{ApplyResult, apply_result::Outcome};
use tidegate_state::{Collection as _, Op, Overlay, StateReader};

use super::{
    super::{batch::Batch, request::Extent},
    files::File,
    take::{Contents, MEDIA_FIELD, PAGES_FIELD},
};

/// Maximum number of operations of a request with its pages and files. A transaction has room for 4,096; the rest is
/// for pruning and notifications.
const OPS_MAX: usize = 3584;
/// The operations that are set aside for each document: its draft, owner and review, or those of a page manifest.
const OPS_PER_DOCUMENT: usize = 4;

type After<'s> = Overlay<&'s dyn StateReader>;

impl Batch<'_> {
    /// Adds the contents of all definitions to the write, and their changes to the results of their APIs. Records the
    /// entries that are rejected. Returns the IDs of the pages that the definitions describe.
    pub(in crate::apply) fn store_contents(
        &mut self,
        after: &mut After<'_>,
    ) -> Result<Vec<String>, AdminError> {
        let mut described = Vec::new();
        // Without the drafts, which differ between attempts.
        let others = self
            .write
            .ops
            .iter()
            .filter(|op| !matches!(op, Op::PutApi(_)));
        let reserved = others.count() + OPS_PER_DOCUMENT * self.parsed.documents.len();
        self.content_ops_left = match self.parsed.extent {
            Extent::Unlimited => usize::MAX,
            Extent::Atomic | Extent::PrunedApis => OPS_MAX.saturating_sub(reserved),
        };
        self.results.sort_by_key(|(index, _)| *index);
        for contents in std::mem::take(&mut self.contents) {
            let rejected = self.newly_rejected.len();
            for file in &contents.files {
                let stored = self.store_file(after, &contents, file);
                self.tolerate((contents.index, MEDIA_FIELD, file.position), stored)?;
            }
            // Without one of the files, the pages would differ.
            if self.newly_rejected.len() == rejected {
                for (position, page) in &contents.pages {
                    let stored = self.store_page(after, &contents, page);
                    self.tolerate((contents.index, PAGES_FIELD, *position), stored)?;
                }
            }
            described.extend(contents.described);
        }
        Ok(described)
    }

    fn tolerate(
        &mut self,
        entry: (usize, &'static str, usize),
        stored: Result<(), AdminError>,
    ) -> Result<(), AdminError> {
        let cause = match stored {
            Err(AdminError::Invalid(violations)) => violations
                .first()
                .map(ToString::to_string)
                .unwrap_or_default(),
            Err(error @ (AdminError::FailedPrecondition { .. } | AdminError::Exists { .. })) => {
                error.to_string()
            }
            other => return other,
        };
        self.newly_rejected.insert(entry, cause);
        Ok(())
    }

    fn store_file(
        &mut self,
        after: &mut After<'_>,
        contents: &Contents,
        file: &File,
    ) -> Result<(), AdminError> {
        let (environment, api) = (&self.parsed.environment, Some(contents.api.as_str()));
        if media::find(after, environment, api, &file.hash)?.is_some() {
            return Ok(());
        }
        let mut write = PreparedWrite::default();
        let stored = media::put(
            after,
            &mut write,
            environment,
            api,
            &file.name,
            file.content.clone(),
        )?;
        self.merge_change(
            after,
            contents,
            write,
            Action::Create,
            &format!("file {:?}", stored.name),
        )
    }

    fn store_page(
        &mut self,
        after: &mut After<'_>,
        contents: &Contents,
        page: &Page,
    ) -> Result<(), AdminError> {
        let (environment, kind) = (&self.parsed.environment, Plain(&Pages));
        let stored = PAGES.get(after, environment, &page.id)?;
        let before = stored
            .map(|stored| kind.canonical(&stored.value))
            .transpose()?
            .flatten();
        let mut canonical = json!(page);
        let name = match before.as_ref().and_then(Value::as_object) {
            Some(fields) => {
                // The metadata of its manifest.
                for (field, value) in fields.iter().filter(|(field, _)| field.starts_with("x-")) {
                    canonical[field] = value.clone();
                }
                page.name.clone()
            }
            None => {
                let (prefix, title) = page.name.rsplit_once('/').unwrap_or(("", &page.name));
                free_name(prefix, title, |name| {
                    PAGES
                        .by_name(after, environment, name)
                        .map(|other| other.is_none())
                })?
            }
        };
        canonical["name"] = json!(name);
        let document = PlainDocument {
            canonical,
            id: Some(page.id.clone()),
            name,
            etag: None,
        };
        let mut write = PreparedWrite::default();
        let applied = self.parsed.apply(
            (after, self.principal),
            &mut write,
            contents.index,
            kind,
            &document,
        )?;
        if !write.ops.is_empty() {
            let action = if before.is_some() {
                Action::Update
            } else {
                Action::Create
            };
            self.merge_change(
                after,
                contents,
                write,
                action,
                &format!("page {:?}", document.name),
            )?;
        }
        self.report_page(contents, &applied.result, before.is_some());
        Ok(())
    }

    /// Adds the notices of a page to the result of its API, and its diff if the page existed.
    fn report_page(&mut self, contents: &Contents, page: &ApplyResult, existed: bool) {
        for (_, result) in results_of(&mut self.results, contents.index) {
            result.notices.extend(page.notices.iter().cloned());
            if existed {
                result.diff += &page.diff;
            }
        }
    }

    /// Adds a write, and reports it as a change of the API.
    fn merge_change(
        &mut self,
        after: &mut After<'_>,
        contents: &Contents,
        write: PreparedWrite,
        action: Action,
        what: &str,
    ) -> Result<(), AdminError> {
        if self.content_ops_left == 0 {
            let message = "the request has too many changes: apply it again, or in smaller parts";
            return Err(AdminError::precondition(ErrorCode::Limit, message));
        }
        let ops = write.ops.len().max(write.preconditions.len());
        self.content_ops_left = self.content_ops_left.saturating_sub(ops);
        let sizes = write.ops.iter().map(|op| match op {
            Op::PutDocument(op) => op.record.document.len(),
            _ => 0,
        });
        self.bytes += sizes.sum::<usize>();
        dry_run::merge(after, &mut self.write, write)?;
        for (_, result) in results_of(&mut self.results, contents.index) {
            if result.outcome() == Outcome::Unchanged {
                result.set_outcome(Outcome::Updated);
            }
            if self.parsed.dry_run {
                let verb = if action == Action::Create {
                    "added"
                } else {
                    "changed"
                };
                result.diff += &format!("# the {what} is {verb}\n");
            }
        }
        Ok(())
    }
}

/// Returns those of one document, from results in the order of their documents.
fn results_of(results: &mut [(usize, ApplyResult)], index: usize) -> &mut [(usize, ApplyResult)] {
    let start = results.partition_point(|(other, _)| *other < index);
    let end = results.partition_point(|(other, _)| *other <= index);
    &mut results[start..end]
}
