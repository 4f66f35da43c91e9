//! Stores groups. The memo says whether Gravitee mapped the group in the last run.

use serde_json::{Value, json};
use tidegate_control_admin_core::{AdminError, resource::plain::Plain};
use tidegate_control_admin_identity::users;
use tidegate_migration_item::{Body, Item, RoleRef};
use tidegate_model::access::USER;

use super::documents;
use crate::importer::{Context, Importer};

const KIND: Plain = Plain(&users::Groups);

/// The memberships of a group are the grants of users, APIs and applications.
pub(crate) struct Groups;

impl Importer for Groups {
    fn local_id(&self, item: &Item) -> String {
        item.name.to_lowercase()
    }

    fn observe(&self, cx: &mut Context<'_>, id: &str) -> Result<Option<Value>, AdminError> {
        documents::observe(cx, KIND, id)
    }

    fn put(&self, cx: &mut Context<'_>, item: &Item, _step: u32) -> Result<(), AdminError> {
        let Body::Group(body) = &item.body else {
            return Err(AdminError::field("body", "a group"));
        };
        let id = cx
            .resolve(&item.key)?
            .unwrap_or_else(|| self.local_id(item));
        let role = match &body.api_role {
            Some(RoleRef::BuiltIn(name)) => Some(name.clone()),
            Some(RoleRef::Custom(key)) => cx.resolve(key)?,
            None => None,
        };
        if body.api_role.is_some() && role.is_none() {
            cx.needs_work(
                "default-role",
                "apiRole",
                "its API role has not moved or was deleted here; move that first",
            );
        }
        let mut spec =
            json!({"description": body.description, "apiRole": role.as_deref().unwrap_or(USER)});
        cx.memo = body.requires_mapping.into();
        if body.requires_mapping {
            require_mapping(&mut spec);
        }
        documents::put(cx, KIND, &id, spec)
    }

    fn restrict(&self, cx: &mut Context<'_>, id: &str, item: &Item) -> Result<(), AdminError> {
        let is_mapped = matches!(&item.body, Body::Group(body) if body.requires_mapping);
        // Only a new mapping counts, so that an operator can turn the setting off.
        let is_new = is_mapped && cx.memo.as_bool() != Some(true);
        cx.memo = is_mapped.into();
        if is_new && let Some(mut spec) = documents::observe(cx, KIND, id)? {
            require_mapping(&mut spec);
            documents::store(cx, KIND, id, spec)?;
        }
        Ok(())
    }

    fn close(&self, _cx: &mut Context<'_>, _id: &str) -> Result<(), AdminError> {
        Ok(())
    }

    fn remove(&self, _cx: &mut Context<'_>, _id: &str) -> Result<(), AdminError> {
        Ok(())
    }
}

fn require_mapping(spec: &mut Value) {
    if let Value::Object(fields) = spec {
        fields.insert("requiresMapping".to_owned(), true.into());
    }
}
