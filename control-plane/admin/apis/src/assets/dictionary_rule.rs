//! Warns of a write after which an expression reads a dictionary or an entry that is not deployed.

use std::collections::BTreeMap;

use tidegate_check::dictionary_reads;
use tidegate_control_admin_core::{
    AdminError, CheckRule, PendingWrite, asset_kinds::asset_kind, write::Notices,
};
use tidegate_model::{
    Asset, Kind, Notice, NoticeCode, asset::DictionarySource, lenient::Lenient as _,
    outline::DeployedObject,
};
use tidegate_state::{AssetKind, EnvironmentId, Op, derived::DerivedIndex as _};

use super::{
    dictionary_index::{Dictionaries, Names},
    stored::{parse, parse_definition},
};

/// Stands for APIs among the kinds of assets.
pub const API: AssetKind = AssetKind::Unspecified;

/// Tells the author of the expression. A change of the dictionary has an impact on its readers instead.
pub struct DictionaryReads;

/// What a write does to a definition.
#[derive(Clone, Copy)]
pub enum Change<'a> {
    Draft(&'a [u8]),
    Deployment { object: &'a [u8], is_dynamic: bool },
    Removal,
}

pub type Changes<'a> = BTreeMap<(AssetKind, &'a str), Change<'a>>;

impl CheckRule for DictionaryReads {
    fn check(&self, write: &PendingWrite<'_>, notices: &mut Notices) -> Result<(), AdminError> {
        for (environment, changes) in changes(&write.prepared.ops) {
            let before = Dictionaries::of(write.state, environment)?;
            let after = changed_dictionaries(&before, &changes)?;
            for (&(kind, id), &change) in &changes {
                if kind == AssetKind::Dictionary {
                    continue;
                }
                let kind = if kind == API {
                    Kind::Api
                } else {
                    asset_kind(kind)
                };
                for notice in missing(environment, change, &after)? {
                    notices.add(kind, id, notice);
                }
            }
        }
        Ok(())
    }
}

/// The drafts of a write that deploys nothing are judged as if it deployed them all.
pub fn changes(ops: &[Op]) -> BTreeMap<&EnvironmentId, Changes<'_>> {
    let deploys = ops
        .iter()
        .any(|op| matches!(op, Op::Deploy(_) | Op::DeployAsset(_)));
    changes_of(ops.iter(), !deploys)
}

/// Returns the last change of each definition, by environment.
pub fn changes_of<'a>(
    ops: impl Iterator<Item = &'a Op>,
    includes_drafts: bool,
) -> BTreeMap<&'a EnvironmentId, Changes<'a>> {
    let mut all = BTreeMap::<_, Changes<'_>>::new();
    for op in ops {
        let (environment, kind, id, change) = match op {
            Op::PutApi(op) if includes_drafts => (
                &op.environment,
                API,
                op.record.id.as_str(),
                Change::Draft(&op.record.document),
            ),
            Op::PutAsset(op) if includes_drafts => (
                &op.environment,
                op.record.kind(),
                &*op.record.id,
                Change::Draft(&op.record.document),
            ),
            Op::Deploy(op) => (
                &op.environment,
                API,
                op.api_id.as_str(),
                Change::Deployment {
                    object: &op.object,
                    is_dynamic: false,
                },
            ),
            Op::DeployAsset(op) => (
                &op.environment,
                op.kind(),
                &*op.id,
                Change::Deployment {
                    object: &op.object,
                    is_dynamic: op.has_dynamic_values,
                },
            ),
            Op::DeleteApi(op) => (&op.environment, API, op.id.as_str(), Change::Removal),
            Op::DeleteAsset(op) => (&op.environment, op.kind(), &*op.id, Change::Removal),
            Op::WithdrawAsset(op) => (&op.environment, op.kind(), &*op.id, Change::Removal),
            _ => continue,
        };
        all.entry(environment)
            .or_default()
            .insert((kind, id), change);
    }
    all
}

pub(crate) fn changed_dictionaries(
    before: &Dictionaries,
    changes: &Changes<'_>,
) -> Result<Dictionaries, AdminError> {
    let mut after = before.clone();
    for (&(kind, id), &change) in changes {
        let names = match change {
            _ if kind != AssetKind::Dictionary => continue,
            Change::Removal => None,
            Change::Deployment { object, is_dynamic } => {
                Some(Names::of_object(&parse(object)?, is_dynamic))
            }
            Change::Draft(document) => {
                let Asset::Dictionary(draft) =
                    parse_definition(tidegate_model::AssetKind::Dictionary, &parse(document)?)?
                else {
                    continue;
                };
                Some(Names {
                    key: draft.key().to_owned(),
                    entries: match draft.source {
                        DictionarySource::Manual(entries) => Some(
                            entries
                                .iter()
                                .map(|(name, value)| Names::entry(name, value))
                                .collect(),
                        ),
                        DictionarySource::Dynamic(_) => None,
                    },
                })
            }
        };
        after.set(id, names);
    }
    Ok(after)
}

/// Returns the warnings about a definition with expressions.
fn missing(
    environment: &EnvironmentId,
    change: Change<'_>,
    dictionaries: &Dictionaries,
) -> Result<Vec<Notice>, AdminError> {
    let reads = match change {
        Change::Removal | Change::Draft([]) => BTreeMap::new(),
        Change::Draft(document) => dictionary_reads(&parse(document)?),
        Change::Deployment { object, .. } => {
            dictionary_reads(DeployedObject::of(&parse(object)?).definition)
        }
    };
    let missing = reads
        .into_iter()
        .filter(|(read, _)| dictionaries.lack(read));
    Ok(missing
        .map(|(read, path)| {
            let message = format!("{read} is not deployed in {environment}");
            Notice::new(NoticeCode::MissingDictionary, path, message)
        })
        .collect::<Vec<_>>())
}
