//! Stores categories. They give no access.

use serde_json::{Value, json};
use tidegate_control_admin_apis::categories::CATEGORIES;
use tidegate_control_admin_core::{
    AdminError, PreparedWrite,
    definition::set_fields,
    resource::{self, ResourceType as _, plain::Plain},
};
use tidegate_control_admin_portal::categories::Categories as CategoryHooks;
use tidegate_migration_item::{Body, Item};
use tidegate_model::Kind;
use tidegate_state::Collection as _;

use super::documents;
use crate::importer::{Context, Importer};

const KIND: Plain = Plain(&CategoryHooks);

pub(crate) struct Categories;

impl Importer for Categories {
    fn local_id(&self, item: &Item) -> String {
        item.key.id.clone()
    }

    fn observe(&self, cx: &mut Context<'_>, id: &str) -> Result<Option<Value>, AdminError> {
        let Some(stored) = CATEGORIES.get(&cx.after, cx.environment, id)? else {
            return Ok(None);
        };
        resource::require_revision(&mut cx.write, cx.environment, KIND, &stored);
        KIND.canonical(&stored.value)
    }

    fn put(&self, cx: &mut Context<'_>, item: &Item, _step: u32) -> Result<(), AdminError> {
        let Body::Category(body) = &item.body else {
            return Err(documents::wrong_body());
        };
        let mut document = json!({"id": item.key.id, "name": item.name});
        set_fields(&mut document, body);
        documents::store(cx, Kind::Category, &document).map(drop)
    }

    fn restrict(&self, _cx: &mut Context<'_>, _id: &str, _item: &Item) -> Result<(), AdminError> {
        Ok(())
    }

    fn close(&self, _cx: &mut Context<'_>, _id: &str) -> Result<(), AdminError> {
        Ok(())
    }

    fn remove(&self, cx: &mut Context<'_>, id: &str) -> Result<(), AdminError> {
        let mut write = PreparedWrite::default();
        if let Some(stored) = CATEGORIES.get(&cx.after, cx.environment, id)? {
            resource::delete(&cx.after, &mut write, cx.environment, KIND, &stored)?;
        }
        cx.merge(write)
    }
}
