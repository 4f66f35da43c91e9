//! Splits a request that is too large for one transaction.

use std::collections::BTreeMap;

use serde_json::Value;
use tidegate_control_admin_core::{registry::Registry, resource::ResourceType as _};
use tidegate_model::{
    access::{MEMBERS, USER_MANIFEST},
    document::{Manifest, SourceDocument},
};
use tidegate_proto::admin::v1::ApplyMode;
use tidegate_state::ApiId;

use super::{
    nesting::{Nested, parents_first},
    request::{BreakingChanges, Extent, ParsedApply},
};

/// Documents per transaction. It leaves operations for the pages, members and notifications of each.
const BATCH_DOCUMENTS: usize = 100;
/// Bytes of documents per transaction, which has each as a draft, a deployment and an audit record.
const BATCH_BYTES: usize = tidegate_state::TXN_BYTES_MAX / 8;
/// Entries of [`STORED_LISTS`] per transaction.
const BATCH_ENTRIES: usize = 500;
/// The lists in a document whose entries need operations of their own.
const STORED_LISTS: [&str; 4] = ["pages", "apiMedia", "members", "groups"];

/// One part of a large request.
pub(crate) enum Step {
    /// Stores some of the documents.
    Store(ParsedApply),
    /// Deletes some of the APIs that no document describes. It is repeated until it deletes none.
    PruneApis(ParsedApply),
    /// Deletes the other resources that no document describes. Its other results repeat those of other steps.
    Prune(ParsedApply),
}

/// The order in which one transaction prepares documents. A number is a position in the registry.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    Global(usize),
    Users,
    Assets,
    ApisAndApplications,
    Subscriptions,
    Media,
    Plain(usize),
    Members,
}

impl ParsedApply {
    /// Lets the documents of a step take the names and paths of the APIs that the whole request prunes.
    pub(crate) fn replacing(self, replaceable: Vec<ApiId>) -> Self {
        Self {
            replaceable,
            ..self
        }
    }

    /// Returns the dry run of the whole request, and the steps that apply it unless it is a dry run itself. No document
    /// refers to one of a later step.
    pub(crate) fn split(mut self) -> (Self, Vec<Step>) {
        self.extent = Extent::Unlimited;
        if self.dry_run {
            return (self, Vec::new());
        }
        // The dry run judges the result. A state between two steps may be breaking although the result is not.
        let breaking = self.breaking;
        if breaking.are_rejected_in_v2() {
            self.breaking = BreakingChanges::CheckedBefore;
        }
        let whole = self.clone();
        self.consent.keeps_unchanged = true;
        let prune = |extent| {
            let step = || Self {
                extent,
                deploy: false,
                mode: ApplyMode::default(),
                if_match: String::new(),
                ..whole.clone()
            };
            whole.prunable.is_some().then(step)
        };
        let mut steps = Vec::new();
        let documents = ordered(self.registry, std::mem::take(&mut self.documents));
        for (number, batch) in batches(documents).into_iter().enumerate() {
            steps.push(Step::Store(Self {
                extent: Extent::Atomic,
                documents: batch,
                prunable: None,
                seed: format!("{}/batch-{number}", self.seed),
                ..self.clone()
            }));
        }
        // Pruned APIs may use other pruned resources.
        steps.extend(prune(Extent::PrunedApis).map(Step::PruneApis));
        steps.extend(prune(Extent::Unlimited).map(Step::Prune));
        (
            Self {
                dry_run: true,
                breaking,
                ..whole
            },
            steps,
        )
    }
}

/// Divides documents in their order. One that exceeds a limit by itself gets its own batch.
fn batches(documents: Vec<(String, SourceDocument)>) -> Vec<Vec<(String, SourceDocument)>> {
    let mut batches: Vec<Vec<_>> = Vec::new();
    let (mut bytes, mut entries) = (0, 0);
    for document in documents {
        let (own_bytes, own_entries) = size(&document.1);
        bytes += own_bytes;
        entries += own_entries;
        let fits = bytes <= BATCH_BYTES && entries <= BATCH_ENTRIES;
        match batches.last_mut() {
            Some(batch) if fits && batch.len() < BATCH_DOCUMENTS => batch.push(document),
            _ => {
                (bytes, entries) = (own_bytes, own_entries);
                batches.push(vec![document]);
            }
        }
    }
    batches
}

/// Returns the bytes of a document, and its entries in [`STORED_LISTS`]. Kinds that are always small count as empty.
fn size(document: &SourceDocument) -> (usize, usize) {
    let measure = |content: &Value| {
        let lists = STORED_LISTS
            .iter()
            .filter_map(|name| content.get(*name)?.as_array());
        (
            content.to_string().len(),
            lists.map(Vec::len).sum::<usize>(),
        )
    };
    match document {
        SourceDocument::Api(api) => measure(&api.canonical),
        SourceDocument::Asset(asset) => measure(&asset.canonical),
        SourceDocument::Manifest(manifest) => measure(&manifest.spec().unwrap_or_default()),
        SourceDocument::Application(_)
        | SourceDocument::Resource(_)
        | SourceDocument::Subscription(_)
        | SourceDocument::LeftOut { .. }
        | SourceDocument::Unsupported { .. } => (0, 0),
    }
}

fn ordered(
    registry: Registry,
    documents: Vec<(String, SourceDocument)>,
) -> Vec<(String, SourceDocument)> {
    let mut stages = BTreeMap::<(Stage, Vec<u64>), Vec<_>>::new();
    for item in documents {
        let stage = stage(registry, &item.1);
        let mut order = Vec::new();
        let mut nested = Nested {
            item,
            id: None,
            name: String::new(),
            parent: None,
        };
        // The dry run reports a manifest that is invalid.
        if let (
            Stage::Global(position) | Stage::Plain(position),
            SourceDocument::Manifest(manifest),
        ) = (stage, &nested.item.1)
            && let Some(kind) = registry.plain().nth(position)
            && let Ok(document) = kind.0.definition().read(manifest)
        {
            order = kind.0.order(&document.canonical);
            nested.parent = kind.0.parent(&document.canonical).map(str::to_owned);
            (nested.id, nested.name) = (document.id, document.name);
        }
        stages.entry((stage, order)).or_default().push(nested);
    }
    stages.into_values().flat_map(parents_first).collect()
}

fn stage(registry: Registry, document: &SourceDocument) -> Stage {
    match document {
        SourceDocument::Manifest(manifest) => manifest_stage(registry, manifest),
        SourceDocument::Asset(_) => Stage::Assets,
        SourceDocument::Subscription(_) => Stage::Subscriptions,
        SourceDocument::Api(_)
        | SourceDocument::Application(_)
        | SourceDocument::Resource(_)
        | SourceDocument::LeftOut { .. }
        | SourceDocument::Unsupported { .. } => Stage::ApisAndApplications,
    }
}

fn manifest_stage(registry: Registry, manifest: &Manifest) -> Stage {
    let mut kinds = registry.plain().enumerate();
    match kinds.find(|(_, kind)| kind.manifest_kind() == manifest.kind) {
        Some((position, kind)) if kind.is_global() => Stage::Global(position),
        Some((position, _)) => Stage::Plain(position),
        None if manifest.kind == USER_MANIFEST.manifest_kind() => Stage::Users,
        None if manifest.kind == MEMBERS.manifest_kind() => Stage::Members,
        None => Stage::Media,
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;
    use tidegate_model::document::parse_source;

    use super::*;

    #[test]
    fn a_batch_is_limited_by_documents_bytes_and_entries() {
        for (spec, count, expected) in [
            (json!({}), 101, [100, 1]),
            (
                json!({"description": "x".repeat(BATCH_BYTES / 3)}),
                4,
                [2, 2],
            ),
            (json!({"pages": vec![json!({"name": "p"}); 200]}), 3, [2, 1]),
            (
                json!({"members": vec![json!({"sourceId": "m"}); 501]}),
                2,
                [1, 1],
            ),
        ] {
            let api = json!({"apiVersion": "tidegate/v1", "kind": "Api", "metadata": {"name": "a"}, "spec": spec});
            let document = parse_source("a", api.to_string().as_bytes())
                .unwrap()
                .remove(0);
            let found = batches(vec![(String::new(), document); count]);
            assert_eq!(found.iter().map(Vec::len).collect::<Vec<_>>(), expected);
        }
    }
}
