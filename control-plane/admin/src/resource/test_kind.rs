//! Two plain kinds for tests: notebooks, and notes that are each in one notebook.

use serde_json::Value;
use tidegate_model::{Violation, document::PlainKind};
use tidegate_state::{Collection as _, DocumentRecord, StateReader, level};

use super::{
    Kind as _, find,
    plain::{Plain, PlainHooks},
    put,
};
use crate::{AdminError, PreparedWrite};

pub(crate) const NOTEBOOKS: Plain = Plain(&Notebooks);
pub(crate) const NOTES: Plain = Plain(&Notes);

pub(super) struct Notebooks;

impl PlainHooks for Notebooks {
    fn definition(&self) -> &'static PlainKind {
        &PlainKind {
            name: "notebook",
            manifest_kind: "Notebook",
            validate: |_spec| Vec::new(),
        }
    }

    fn level(&self) -> u32 {
        level::DOCUMENTS
    }

    fn on_delete(
        &self,
        state: &dyn StateReader,
        _decision: &mut PreparedWrite,
        environment: &str,
        record: &DocumentRecord,
    ) -> Result<(), AdminError> {
        let (notes, prefix) = (NOTES.collection(), format!("{}/", record.id));
        match notes
            .keys_from(state, environment, &prefix, None, 1)?
            .items
            .pop()
        {
            Some((_, id)) => Err(AdminError::precondition(
                "IN_USE",
                format!("note {id} is in it"),
            )),
            None => Ok(()),
        }
    }
}

pub(super) struct Notes;

impl PlainHooks for Notes {
    fn definition(&self) -> &'static PlainKind {
        &PlainKind {
            name: "note",
            manifest_kind: "Note",
            validate: |spec| match spec["notebook"] {
                Value::String(_) => Vec::new(),
                _ => vec![Violation::new("notebook", "", "the id of a notebook")],
            },
        }
    }

    fn level(&self) -> u32 {
        level::DOCUMENTS
    }

    fn keys(&self, canonical: &Value) -> Vec<String> {
        let text = |field| canonical[field].as_str().unwrap();
        vec![format!("{}/{}", text("notebook"), text("id"))]
    }

    fn on_put(
        &self,
        state: &dyn StateReader,
        decision: &mut PreparedWrite,
        environment: &str,
        _before: Option<&DocumentRecord>,
        record: &DocumentRecord,
    ) -> Result<(), AdminError> {
        let (id, _) = record.keys[0].split_once('/').unwrap();
        let notebook = find(state, environment, NOTEBOOKS, id)?;
        // Writing the notebook unchanged makes this write and a concurrent deletion conflict, in either order.
        put(
            state,
            decision,
            environment,
            NOTEBOOKS,
            Some(&notebook),
            &notebook.value,
        )
    }
}
