//! Translates the categories of the portal.

use std::collections::BTreeMap;

use serde_json::Value;
use tidegate_migration_item::{Body, CategoryBody, Item, ItemKey, ItemKind};
use tidegate_model::category::parse_key;

use super::json::list_mut;
use crate::{names::Names, output::Output, source::Category};

/// The IDs of the categories that lose their keys, by those keys.
pub(super) struct Categories(BTreeMap<String, String>);

impl Categories {
    pub(super) fn translate(categories: &[Category], names: &mut Names, out: &mut Output) -> Self {
        let mut ids = BTreeMap::new();
        for category in categories {
            let key = ItemKey::new(ItemKind::Category, &category.id);
            let name = names.assign(&key, &category.name, out);
            let body = CategoryBody {
                // Keys are made from names, so the holder of the name has the key too.
                key: parse_key(&category.key).filter(|_| name == category.name),
                description: category.description.clone(),
                order: category.order,
                hidden: category.is_hidden,
            };
            if body.key.is_none() {
                ids.insert(category.key.clone(), category.id.clone());
            }
            out.items.push(Item {
                key,
                name,
                needs: Vec::new(),
                grants: Vec::new(),
                body: Body::Category(body),
            });
        }
        Self(ids)
    }

    /// Maps the categories that a draft lists.
    pub(super) fn map(&self, draft: &mut Value) {
        for entry in list_mut(draft, "categories") {
            if let Some(id) = entry.as_str().and_then(|key| self.0.get(key)) {
                *entry = Value::from(id.as_str());
            }
        }
    }
}
