//! Keeps the dictionaries and entries without which an edge could not load a deployed API.

use serde_json::Value;
use tidegate_check::{DictionaryRead, dictionary_reads};
use tidegate_control_admin_core::{
    AdminError, CheckRule, PendingWrite, definition::plans_of, write::Notices,
};
use tidegate_control_rights::Target;
use tidegate_model::{ErrorCode, lenient::Lenient as _, outline::DeployedObject};
use tidegate_state::{
    ApiId, AssetKind, EnvironmentId, Op, RolloutSubject, derived::DerivedIndex as _,
};

use super::{
    dependents::readers,
    dictionary_index::{Dictionaries, visible_name},
    dictionary_rule::{changed_dictionaries, changes_of},
    stored::{object, parse, running_hashes},
};

/// The fields of an API, and of a plan, that an edge evaluates when it loads the API.
const LOADED_FIELDS: [&str; 3] = ["endpointGroups", "resources", "security"];

/// Rejects the removal. Running edges would keep the API, and the next one that starts would not serve it.
pub struct DictionariesInUse;

impl CheckRule for DictionariesInUse {
    fn check(&self, write: &PendingWrite<'_>, _notices: &mut Notices) -> Result<(), AdminError> {
        for (environment, changes) in changes_of(write.prepared.ops.iter(), false) {
            if changes
                .keys()
                .all(|(kind, _)| *kind != AssetKind::Dictionary)
            {
                continue;
            }
            // No team's API may keep an administrator from withdrawing a value.
            let rights = write
                .principal
                .rights(&Target::in_environment(environment))?;
            if write.prepared.impact.has_consent && rights.is_admin() {
                continue;
            }
            let before = Dictionaries::of(write.state, environment)?;
            let after = changed_dictionaries(&before, &changes)?;
            let is_lost = |read: &DictionaryRead| after.lack(read) && !before.lack(read);
            for api in readers(write.state, environment, &is_lost)? {
                let objects = objects_after(write, environment, &api)?;
                let lost = objects.iter().flat_map(loaded_reads).find(is_lost);
                let Some(read) = lost else { continue };
                let reader = visible_name(write, environment, &api)?;
                let message = format!(
                    "{read} is in use: {reader} cannot run without it; an administrator can remove it with \
                     `apply --deploy --allow-breaking`"
                );
                return Err(AdminError::precondition(ErrorCode::AssetInUse, message));
            }
        }
        Ok(())
    }
}

/// Returns the objects of an API that edges run after the write.
fn objects_after(
    write: &PendingWrite<'_>,
    environment: &EnvironmentId,
    api: &ApiId,
) -> Result<Vec<Value>, AdminError> {
    let mut objects = Vec::new();
    for hash in running_hashes(write.state, environment, &RolloutSubject::api(api))? {
        objects.push(object(write.state, &hash)?);
    }
    for op in &write.prepared.ops {
        match op {
            Op::Deploy(op) if op.api_id == *api && op.is_candidate => {
                objects.push(parse(&op.object)?)
            }
            Op::Deploy(op) if op.api_id == *api => objects = vec![parse(&op.object)?],
            Op::DeleteApi(op) if op.id == *api => objects.clear(),
            _ => {}
        }
    }
    Ok(objects)
}

fn loaded_reads(object: &Value) -> Vec<DictionaryRead> {
    let definition = DeployedObject::of(object).definition;
    let owners = plans_of(definition).iter().chain([definition]);
    let fields = owners.flat_map(|owner| LOADED_FIELDS.map(|name| owner.get(name)));
    fields
        .flatten()
        .flat_map(|field| dictionary_reads(field).into_keys())
        .collect()
}
