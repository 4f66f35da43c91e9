//! The kind `Environment`: the settings of an environment. Applying it creates the environment.

use serde_json::{Value, json};
use tidegate_control_access::{ENVIRONMENTS, decode};
use tidegate_control_auth::random_hex;
use tidegate_model::{
    Violation,
    access::{ENVIRONMENT, reviewers},
    document::PlainKind,
};
use tidegate_state::{Collection as _, DocumentRecord, StateReader, level, query};

use super::{create, delete};
use crate::{
    AdminError, PreparedWrite,
    resource::{check_level, plain::PlainHooks},
};

pub(crate) struct Environments;

impl PlainHooks for Environments {
    fn definition(&self) -> &'static PlainKind {
        &ENVIRONMENT
    }

    fn level(&self) -> u32 {
        ENVIRONMENTS.level
    }

    fn is_global(&self) -> bool {
        true
    }

    fn id_of(&self, name: &str) -> Result<Option<String>, Violation> {
        create::check_id("name", name).map(|()| Some(name.to_owned()))
    }

    /// The environments with default settings.
    fn implicit(&self, state: &dyn StateReader) -> Result<Vec<(String, Value)>, AdminError> {
        let mut found = Vec::new();
        for id in create::ids(state)? {
            if ENVIRONMENTS.get(state, "", &id)?.is_none() {
                found.push((id.clone(), json!({"name": id})));
            }
        }
        Ok(found)
    }

    fn on_put(
        &self,
        state: &dyn StateReader,
        write: &mut PreparedWrite,
        _environment: &str,
        _before: Option<&DocumentRecord>,
        record: &DocumentRecord,
    ) -> Result<(), AdminError> {
        if !reviewers(&decode(record)?).is_empty() {
            check_level(state, "a list of reviewers", level::OWNERSHIP)?;
        }
        let settings: Value = decode(record)?;
        if ["allowFailures", "allowClientErrors"]
            .iter()
            .any(|field| settings["rollout"].get(field).is_some())
        {
            check_level(
                state,
                "allowing failures or client errors",
                level::OWNERSHIP,
            )?;
        }
        if query::environment(state, &record.id)?.is_none() {
            let created = create::prepare(state, &record.id, random_hex::<32>()?.into())?;
            write.preconditions.extend(created.preconditions);
            write.ops.extend(created.ops);
        }
        Ok(())
    }

    fn on_delete(
        &self,
        state: &dyn StateReader,
        write: &mut PreparedWrite,
        _environment: &str,
        record: &DocumentRecord,
    ) -> Result<(), AdminError> {
        self.delete_implicit(state, write, &record.id).map(drop)
    }

    fn delete_implicit(
        &self,
        state: &dyn StateReader,
        write: &mut PreparedWrite,
        id: &str,
    ) -> Result<bool, AdminError> {
        delete::prepare(state, write, id).map(|()| true)
    }
}
