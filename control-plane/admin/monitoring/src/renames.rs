//! The filters of notifiers and dashboards follow the rename of an API or application. All other kinds store IDs.

use std::collections::BTreeMap;

use serde_json::Value;
use tidegate_control_admin_core::{
    AdminError, ChangeRule, PendingWrite, lookup, paging, resource::api_owned, write::Notices,
};
use tidegate_control_rights::{decode, encode};
use tidegate_model::{Kind, Notice, NoticeCode};
use tidegate_state::{
    ApiId, Applications, Collection as _, DocumentRecord, EnvironmentId, Op, StateReader, query,
};

/// The write rule that replaces old names in filters, so that a later holder of such a name is not selected.
pub struct FollowRenames;

impl ChangeRule for FollowRenames {
    fn change(
        &self,
        write: &mut PendingWrite<'_>,
        notices: &mut Notices,
    ) -> Result<(), AdminError> {
        let mut renames = BTreeMap::<_, Vec<_>>::new();
        for op in write.changes().iter() {
            if let Some((environment, rename)) = Rename::of(write.state, op)? {
                renames
                    .entry(environment.to_owned())
                    .or_default()
                    .push(rename);
            }
        }
        for (environment, renames) in &renames {
            follow(write, environment, Kind::Notifier, renames, notices)?;
            follow(write, environment, Kind::Dashboard, renames, notices)?;
        }
        Ok(())
    }
}

struct Rename {
    kind: Kind,
    id: String,
    old: String,
    new: String,
}

impl Rename {
    fn of<'a>(
        state: &dyn StateReader,
        op: &'a Op,
    ) -> Result<Option<(&'a EnvironmentId, Self)>, AdminError> {
        let (kind, environment, id, new) = match op {
            Op::PutApi(op) => (
                Kind::Api,
                &op.environment,
                op.record.id.as_str(),
                &op.record.name,
            ),
            Op::PutApplication(op) => (
                Kind::Application,
                &op.environment,
                op.record.id.as_str(),
                &op.record.name,
            ),
            _ => return Ok(None),
        };
        let name_of = |id: &str| {
            Ok::<_, AdminError>(match kind {
                Kind::Api => query::api(state, environment, &ApiId::unchecked(id))?
                    .map(|stored| stored.value.name),
                _ => Applications
                    .get(state, environment, id)?
                    .map(|stored| stored.value.name),
            })
        };
        let Some(old) = name_of(id)?.filter(|old| old != new) else {
            return Ok(None);
        };
        // A text that is both an ID and a name means the ID.
        if name_of(&old)?.is_some() {
            return Ok(None);
        }
        let new = name_of(new)?.map_or(new.as_str(), |_| id).to_owned();
        Ok(Some((
            environment,
            Self {
                kind,
                id: id.to_owned(),
                old,
                new,
            },
        )))
    }
}

/// Adds to a write the documents of `kind` that have an old name.
fn follow(
    write: &mut PendingWrite<'_>,
    environment: &EnvironmentId,
    kind: Kind,
    renames: &[Rename],
    notices: &mut Notices,
) -> Result<(), AdminError> {
    let (documents, mut all) = (lookup::documents(kind), Vec::new());
    paging::for_each(
        |after| documents.list(write.state, environment, after, query::PAGE_MAX),
        |stored| all.push(stored),
    )?;
    for stored in all {
        let mut document: Value = decode(&stored.value)?;
        let found = replace_names(&mut document, renames);
        let own = (environment, documents.kind, &stored.value.id);
        let changes_it = |op: &Op| match op {
            Op::PutDocument(op) => (&op.environment, op.kind.as_str(), &op.record.id) == own,
            Op::DeleteDocument(op) => (&op.environment, op.kind.as_str(), &op.id) == own,
            Op::DeleteApi(op) => {
                op.environment == *environment && api_owned::api(&document) == Some(op.id.as_str())
            }
            _ => false,
        };
        if found.is_empty() || write.prepared.ops.iter().any(changes_it) {
            continue;
        }
        for rename in found {
            let message = format!(
                "the {}s that named {:?} now have the new name",
                kind.name(),
                rename.old
            );
            let notice = Notice::new(NoticeCode::ReferencesStale, "name", message);
            notices.add(rename.kind, &rename.id, notice);
        }
        let unchanged = documents.precondition(environment, &stored.value.id, stored.revision);
        write.prepared.preconditions.push(unchanged);
        let record = DocumentRecord {
            document: encode(&document).into(),
            ..stored.value
        };
        // A notifier is suspended when its actor loses access, so that must remain its author.
        let op = documents.put_op_keeping_actor(environment, record);
        write.prepared.ops.push(op);
    }
    Ok(())
}

/// Replaces the old names in a notifier or dashboard, and returns the renames that applied.
fn replace_names<'a>(object: &mut Value, renames: &'a [Rename]) -> Vec<&'a Rename> {
    let mut found = Vec::new();
    for (list, kind) in [("apis", Kind::Api), ("applications", Kind::Application)] {
        for item in items(object, list) {
            // A name may be written as a number.
            let name = item
                .as_str()
                .map_or_else(|| item.to_string(), str::to_owned);
            if let Some(rename) = renames
                .iter()
                .find(|rename| rename.kind == kind && rename.old == name)
            {
                *item = rename.new.as_str().into();
                found.push(rename);
            }
        }
    }
    if let Some(filter) = object.get_mut("filter") {
        found.extend(replace_names(filter, renames));
    }
    for widget in items(object, "widgets") {
        found.extend(replace_names(widget, renames));
    }
    found
}

fn items<'a>(object: &'a mut Value, list: &str) -> &'a mut [Value] {
    match object.get_mut(list) {
        Some(Value::Array(items)) => items,
        _ => &mut [],
    }
}
