//! Stores groups.

use serde_json::{Value, json};
use tidegate_control_admin_core::{AdminError, resource::plain::Plain};
use tidegate_control_admin_identity::users;
use tidegate_migration_item::{Body, Item, RoleRef};
use tidegate_model::access::USER;

use super::documents;
use crate::importer::{Context, Importer};

const KIND: Plain = Plain(&users::Groups);

/// A group has nothing to withdraw: its memberships are the grants of users, APIs and applications.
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
        let spec =
            json!({"description": body.description, "apiRole": role.as_deref().unwrap_or(USER)});
        documents::put(cx, KIND, &id, spec)
    }

    fn restrict(&self, _cx: &mut Context<'_>, _id: &str, _item: &Item) -> Result<(), AdminError> {
        Ok(())
    }

    fn close(&self, _cx: &mut Context<'_>, _id: &str) -> Result<(), AdminError> {
        Ok(())
    }

    fn remove(&self, _cx: &mut Context<'_>, _id: &str) -> Result<(), AdminError> {
        Ok(())
    }
}
