//! The dictionaries of a configuration as expressions read them. Unchanged ones are not converted again.

use std::{collections::HashMap, sync::Arc};

use ahash::RandomState;
use tidegate_expression::{Value, ValueMap};
use tidegate_model::DictionaryObject;

#[derive(Debug, Clone, Default)]
pub(super) struct Dictionaries {
    objects: Vec<(Arc<DictionaryObject>, Value)>,
    pub(super) values: Arc<ValueMap>,
}

impl Dictionaries {
    pub(super) fn read(objects: &[Arc<DictionaryObject>], previous: Option<&Self>) -> Self {
        let existing = previous.map_or(&[][..], |previous| &previous.objects);
        let is_unchanged = existing.len() == objects.len()
            && existing
                .iter()
                .zip(objects)
                .all(|((existing, _), object)| Arc::ptr_eq(existing, object));
        if let Some(previous) = previous.filter(|_| is_unchanged) {
            return Self {
                objects: previous.objects.clone(),
                values: Arc::clone(&previous.values),
            };
        }
        let by_id: HashMap<&str, &(Arc<DictionaryObject>, Value), RandomState> = existing
            .iter()
            .map(|existing| (existing.0.id.as_str(), existing))
            .collect();
        let mut values = ValueMap::new();
        let mut read = Vec::with_capacity(objects.len());
        for object in objects {
            let entries = match by_id.get(object.id.as_str()) {
                Some((existing, entries)) if Arc::ptr_eq(existing, object) => entries.clone(),
                Some(_) | None => entries_of(object),
            };
            values.insert(object.key.as_str(), entries.clone());
            read.push((Arc::clone(object), entries));
        }
        Self {
            objects: read,
            values: Arc::new(values),
        }
    }
}

fn entries_of(dictionary: &DictionaryObject) -> Value {
    let entries = dictionary.entries.iter();
    let entries: ValueMap = entries
        .map(|(key, value)| (key.as_str(), value.as_str()))
        .collect();
    Value::from(entries)
}
